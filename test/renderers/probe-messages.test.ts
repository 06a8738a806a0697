/** The message for a failed service probe shows the daemon's output instead of a regular expression. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Probe } from '../../renderers/renderer.ts'
import { corosyncRuntimeConfigProbe } from '../../renderers/corosync/transition.ts'
import { corosyncSettingsByHost } from '../../renderers/corosync/settings.ts'
import { describeProbeFailure } from '../../scripts/lib/hosts/probe-failure.ts'
import { labFolders, loadTestLab } from './lab-folder.ts'

async function probesOf(name: keyof typeof labFolders): Promise<readonly Probe[]> {
  const lab = await loadTestLab(name)
  const ofServices = renderers.flatMap((renderer) => {
    const all = renderer.settings(lab)
    const parts = Object.entries(all).flatMap(([host, mine]) => renderer.parts(host, mine))
    const members = renderer.groups(all).flatMap((group) => group.members)
    return [...parts.flatMap(({ check, probe }) => [...check, ...probe]), ...members.flatMap(({ up }) => up)]
  })
  return [
    ...ofServices,
    ...Object.values(corosyncSettingsByHost(lab)).map(({ cluster }) => corosyncRuntimeConfigProbe(cluster)),
  ]
}

const names = Object.keys(labFolders) as (keyof typeof labFolders)[]
const probes = (await Promise.all(names.map(probesOf))).flat()

test('no probe failure message shows a pattern that has lookarounds, spans lines or exceeds 80 characters', () => {
  const said = probes.flatMap(
    (probe) => describeProbeFailure(probe, { exit: probe.exit[0] ?? 0, stdout: '', stderr: '' }) ?? [],
  )
  const shown = said.flatMap((text) => /does not match \/(.*)\/$/.exec(text)?.[1] ?? [])
  assert.ok(shown.length > 0 && shown.length < said.length)
  assert.equal(
    shown.filter((pattern) => /\(\?<?[=!]|\[\^\]|\\n/.test(pattern) || pattern.length > 80),
    [],
  )
})

const link = (number: number, state: string) =>
  `LINK ID ${number} udp\n\taddr\t= 10.${number}.0.7\n\tstatus:\n\t\tnodeid:          3:\t${state}\n\t\tnodeid:          7:\tlocalhost\n`

const quorum = `Nodes:            2
Quorate:          Yes

Expected votes:   3
Total votes:      2
Quorum:           2  
Flags:            Quorate 

    Nodeid      Votes    Qdevice Name
         1          1   NA,NV,NMW pve1 (local)
         2          1    A,V,NMW pve2
`

const sockets = `LISTEN 0      4096       127.0.0.1:2380  0.0.0.0:*
LISTEN 0      4096           [::1]:2380     [::]:*
`

for (const [title, stdout, words] of [
  [/reaches all by link 0$/, link(0, 'disconnected') + link(1, 'disconnected'), 'nodeid: 3: disconnected'],
  [/reaches all by link 1$/, link(0, 'disconnected') + link(1, 'disconnected'), 'nodeid: 3: disconnected'],
  [/counts all 3 votes$/, quorum, 'Nodes: 2; Total votes: 2'],
  [/^the quorum device is alive/, quorum, '1 1 NA,NV,NMW pve1 (local)'],
  [
    /^corosync has the nodes/,
    'nodelist.node.0.name (str) = old\nnodelist.node.0.nodeid (u32) = 1\nnodelist.node.0.ring0_addr (str) = 10.0.0.9\nquorum.provider (str) = x\n',
    'old; 10.0.0.9',
  ],
  [/^etcd listens/, sockets, '127.0.0.1:2380; [::1]:2380'],
  [
    /^nobody but haproxy listens/,
    `${sockets}LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=7,fd=6))\nLISTEN 0 511 *:443 *:* users:(("haproxy",pid=8,fd=6))\n`,
    'LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=7,fd=6))',
  ],
  [
    /^no other file of sshd's/,
    'port 22\npermitrootlogin yes\nx11forwarding no\npasswordauthentication yes\nsubsystem sftp\n',
    'permitrootlogin yes; passwordauthentication yes',
  ],
  [/^chronyd on /, '^,*,ntp.other.example,2,6\n^,?,192.0.2.9,0,6\n', 'ntp.other.example; 192.0.2.9'],
  [
    /^etcd@.* has all members/,
    'a91dfedfb23e9e3, started, a, http://10.8.0.11:2380, http://10.8.0.11:2379, false\nb2, unstarted, , http://10.8.0.12:2380, , false\n',
    'started, a, http://10.8.0.11:2380; unstarted, , http://10.8.0.12:2380',
  ],
  [
    /sees all servers ready/,
    'k1   Ready      control-plane,etcd   9d   v1\nk2   NotReady   control-plane,etcd   9d   v1\nw1   Ready      <none>   9d   v1\n',
    'k1 Ready; k2 NotReady',
  ],
] as const) {
  test(`the failure message of the probe ${title.source} quotes "${words}"`, () => {
    const probe = probes.find((each) => title.test(each.title))
    assert.ok(probe)
    assert.is(
      describeProbeFailure(probe, { exit: 0, stdout, stderr: '' }),
      `expected "${probe.title}", but ${probe.run.join(' ')} printed "${words}"`,
    )
  })
}

test.run()
