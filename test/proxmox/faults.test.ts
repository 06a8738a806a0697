/** What `status` and `drift` report as not working, with a real HAProxy on one node and a real container behind it. */
import * as assert from 'uvu/assert'
import type { LabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('faults')
const web = webServerService('site', '192.0.2.110')
let user: LabUser
let nodes: ProxmoxNodes

const files = {
  'guests/site.yaml':
    'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs }\n',
  'services/proxmox.yaml': JSON.stringify({
    version: 9,
    storage: { safe: { dir: '/mnt/nas', shared: true, mountpoint: true, content: ['backup'] } },
    backups: { storage: 'safe' },
  }),
  'services/haproxy.yaml': JSON.stringify({
    hosts: ['nodes'],
    frontends: { web: { listen: [{ network: 'lan', port: 80 }], backend: 'site' } },
    backends: { site: { network: 'lan', port: 3000, servers: { site: {} } } },
  }),
  'services/custom.yaml': web.service,
  ...web.files,
}

const dropIn = '/etc/systemd/system/web.service.d/broken.conf'
const mountShare = 'mkdir -p /mnt/nas; mount --bind /mnt/rehearsal /mnt/nas'
const allFaults = [
  'backend-down haproxy:site',
  'storage-offline safe',
  'unit-failed site:web.service',
  'probe-failed site:custom.web:it answers',
]

const inGuest = (script: string) => nodes.sh('pve1', `pct exec 110 -- sh -ec '${script}'`)
const expectStatus = (status: number) =>
  nodes.until('pve1', `curl -s -m 10 -o /dev/null -w '%{http_code}' http://192.0.2.11/ | grep -x ${status}`, 60)

async function listFaults(command: string, exit: number): Promise<readonly string[]> {
  const { faults = [] } = JSON.parse((await user.quorate(`${command} --json`, exit)).stdout) as LabDriftStatus
  return faults.map(({ rule, subject }) => `${rule} ${subject}`)
}

test('a lab that works has no fault', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, lanLab(1))
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await nodes.sh('pve1', mountShare)

  user.commit(files)
  await user.deploy('--adopt')
  await expectStatus(200)
  assert.equal([await listFaults('status', 0), await listFaults('drift', 0)], [[], []])
})

test('a daemon that keeps crashing and a lost share are four faults', async () => {
  await inGuest(
    `mkdir -p $(dirname ${dropIn}); printf "[Service]\\nExecStartPre=/bin/false\\nRestartSec=3\\n" >${dropIn}`,
  )
  await inGuest('systemctl daemon-reload; systemctl restart --no-block web.service')
  await nodes.sh('pve1', 'umount -l /mnt/nas')
  await expectStatus(503)

  const { stdout } = await user.quorate('status')
  assert.match(stdout, 'web.service on site keeps failing, and systemd keeps restarting it')
  assert.match(stdout, 'has no working server (site at 192.0.2.110:3000: connection refused')
  assert.match(stdout, 'the backup storage "safe" is offline on pve1')
  assert.match(stdout, 'a probe of custom.web on site fails: expected "it answers"')
  assert.equal(await listFaults('drift', 1), allFaults)
})

test('they are still reported after a reboot of the node, at which the daemon fails', async () => {
  await inGuest(`echo Restart=no >>${dropIn}; sync`)
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pct exec 110 -- sh -c "systemctl is-failed web.service && systemctl is-active ssh"', 180)

  assert.match((await user.quorate('status')).stdout, 'web.service on site has failed (exit-code)')
  assert.equal(await listFaults('drift', 1), allFaults)
})

test("the report's advice repairs the site, and its entry exempts the storage", async () => {
  const { stdout } = await user.quorate('status')
  await inGuest(`rm ${dropIn}; systemctl daemon-reload; ${/and run "(systemctl .*)"/.exec(stdout)?.[1] ?? 'false'}`)
  await expectStatus(200)
  assert.equal(await listFaults('drift', 1), ['storage-offline safe'])

  const entry = /\{ rule: storage-offline.*\}/.exec(stdout)?.[0] ?? ''
  user.commit({ 'lab.yaml': `${lanLab(1)['lab.yaml']}acceptWarnings: [${entry}]\n` })
  assert.not.match((await user.quorate('check')).stdout, 'acceptance-unused')
  assert.equal(await listFaults('drift', 0), [])
})

test('with the share, nothing needs an exemption', async () => {
  await nodes.sh('pve1', mountShare)
  user.shell('git revert --no-edit HEAD')
  assert.equal([await listFaults('status', 0), await listFaults('drift', 0)], [[], []])
})

test.after(() => nodes.twin.close())
test.run()
