/**
 * A program for `runTwinProgram`. A librados client writes and reads while a firewall is added, both of Ceph's networks
 * are restarted, and all nodes are updated and rebooted. The stalls that it prints are the figures in docs/reference/figures.md.
 */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { realCephPool } from '../ceph/cluster.ts'
import { realCephServiceEdit } from '../ceph/lab-edits.ts'
import { startOperatedCeph } from '../ceph/operated-ceph.ts'
import { sampleArchiveScript } from './sample-package.ts'

/**
 * Returns a shell script that packs installed Ceph packages again with a higher revision, and adds them to the archive
 * of `sampleArchiveScript`. Installing them replaces the programs of the running daemons, as a real update does.
 */
const publishCephUpdateScript = (packages: readonly string[]) => String.raw`cd /srv/archive
for name in ${packages.join(' ')}; do
  mkdir -p $name/DEBIAN
  dpkg -L $name | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -x -C $name
  dpkg -s $name | sed -E '/^(Status|Conffiles):|^ \//d; s/^Version: .*/&+update/' >$name/DEBIAN/control
  for file in conffiles postinst prerm postrm; do
    test ! -e /var/lib/dpkg/info/$name.$file || cp /var/lib/dpkg/info/$name.$file $name/DEBIAN/$file
  done
  dpkg-deb -Znone --build $name $name.deb
  {
    echo
    dpkg-deb -f $name.deb
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n' $name.deb $(stat -c %s $name.deb) $(sha256sum <$name.deb | cut -d' ' -f1)
  } >>dists/local/pve-sample/binary-$(dpkg --print-architecture)/Packages
done`

/** Ceph marks a silent OSD down after about 25 s. A longer stall means that too few replicas were left. */
const maxStallSeconds = 30

const ceph = await startOperatedCeph()
const { change, nodes, onAllNodes, quorate, sh, twin } = ceph
const client = await ceph.startClient()

async function assertShortStall(title: string, action: () => Promise<unknown>) {
  const seconds = await client.measureLongestStall(action)
  process.stderr.write(`longest stall, ${title}: ${seconds.toFixed(1)} s\n`)
  assert.ok(seconds < maxStallSeconds, `${title} stalled the client for ${seconds} s`)
}

async function deployNodeByNode(edit: LabEdit) {
  const { exit, failure, events } = await change([edit])
  assert.is(exit, 0, JSON.stringify(failure))
  for (const node of nodes) assert.match(events, new RegExp(`Ceph can spare ${node}(?!, pve)`))
}

assert.is((await change([realCephServiceEdit])).exit, 0)
await assertShortStall('firewall', () => deployNodeByNode(['services/firewall.yaml', null, 'hosts: [nodes]\n']))
for (const rules of await onAllNodes('nft list ruleset')) assert.match(rules, '6800-7568')

await assertShortStall('public network moved to a bridge', () =>
  deployNodeByNode(['networks.yaml', '[10.9.0.0/24]\n', '[10.9.0.0/24]\n  bridge: vmbr1\n']),
)
for (const address of await onAllNodes('ip -br address show vmbr1')) assert.match(address, '10.9.0.1')

const vpnProcesses = () => onAllNodes('pgrep -x tincd')
const vpnBefore = await vpnProcesses()
await assertShortStall('VPN of the cluster network restarted', () =>
  deployNodeByNode(['networks.yaml', 'mtu: 1400', 'mtu: 1380']),
)
for (const [index, pid] of (await vpnProcesses()).entries()) assert.is.not(pid, vpnBefore[index])

await ceph.playGuests()
await onAllNodes(`${sampleArchiveScript()}; apt-get update; apt-get install -y quorate-sample`)
await onAllNodes(sampleArchiveScript({ version: '2.0', after: 'touch /run/reboot-required' }))
await onAllNodes(publishCephUpdateScript(['ceph-mon', 'ceph-mgr', 'ceph-osd', 'ceph-mds']))
const flagsWhileOff: Record<string, readonly string[]> = {}
const reboots = nodes.map(async (node) => {
  await ceph.waitUntilOff(node)
  const others = nodes.filter((other) => other !== node)
  assert.ok(others.every((other) => twin.machine(other).isOn))
  flagsWhileOff[node] = await ceph.listNoout(others[0])
  await twin.powerOn(node)
})
await assertShortStall('update and reboot', async () => assert.is((await quorate('upkeep --apply')).exit, 0))
for (const version of await onAllNodes("dpkg-query -W -f '${Version}' ceph-osd")) assert.match(version, /\+update$/)
assert.equal(flagsWhileOff, { pve1: ['osd.0', 'osd.1'], pve2: ['osd.2', 'osd.3'], pve3: ['osd.4', 'osd.5'] })
await Promise.all(reboots)
assert.equal(await onAllNodes("dpkg-query -W -f '${Version}' quorate-sample"), ['2.0', '2.0', '2.0'])
assert.equal(await ceph.listNoout(), [])
await ceph.waitUntilClean()

// One object is removed on purpose, to show that the client notices a lost write.
await sh('pve1', `rados -p ${realCephPool} rm object7`)
const { written, lost } = await client.stop()
process.stderr.write(`${written} objects written\n`)
assert.equal(lost, [7])
await ceph.pass()
