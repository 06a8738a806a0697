/** What worked before a run works after it: one node with a real HAProxy, a container behind it, and a share for backups. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { startNfsServer } from './harness/nfs.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('broken services')
const web = webServerService('site', '192.0.2.110')
let user: LabUser
let nodes: ProxmoxNodes

const proxy = (port: number) => ({
  'services/haproxy.yaml': JSON.stringify({
    hosts: ['nodes'],
    frontends: { web: { listen: [{ network: 'lan', port: 80 }], backend: 'site' } },
    backends: { site: { network: 'lan', port, servers: { site: {} } } },
  }),
})

/** `exports` is by storage. */
function storages(exports: Readonly<Record<string, string>>) {
  const shares = Object.entries(exports).map(([id, path]) => [
    id,
    { nfs: { server: '192.0.2.8', export: path }, content: ['backup'] },
  ])
  const storage = {
    'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] },
    ...Object.fromEntries(shares),
  }
  return { 'services/proxmox.yaml': JSON.stringify({ version: 9, storage, backups: { storage: 'nas' } }) }
}

/** An item on both hosts that loads a packet filter, and has no probe of its own. */
const filterItem = {
  hosts: ['pve1', 'site'],
  layer: 'vpn',
  files: ['/etc/filter.nft'],
  onChange: [{ run: ['nft', '-f', '/etc/filter.nft'] }],
}
const filter = (host: string, rule = '') => ({
  [`files/${host}/etc/filter.nft`]: `table inet own\ndelete table inet own\ntable inet own {\n  chain out {\n    type filter hook output priority 0;\n    ${rule}\n  }\n}\n`,
})

const webServerOn = (port: number) => {
  const files = { ...web.files, 'services/custom.yaml': `${web.service}filter: ${JSON.stringify(filterItem)}\n` }
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [path, text.replaceAll('3000', `${port}`)]))
}

const expectPage = (text = 'hello from site') =>
  nodes.until('pve1', `curl -sf -m 10 http://192.0.2.11/ | grep -x '${text}'`, 90)

/** Deploys the change, which must be rolled back, and then its revert. */
async function assertRolledBack(files: Readonly<Record<string, string>>, cause: RegExp): Promise<void> {
  user.commit(files)
  const { output } = await user.quorate('deploy --apply', 3)
  assert.match(output.replaceAll(/\s+/g, ' '), cause)
  assert.is(await nodes.sh('pve1', 'curl -sf -m 10 http://192.0.2.11/'), 'hello from site')

  user.shell('git revert --no-edit HEAD')
  assert.not.match((await user.deploy()).output, /step \d/)
}

async function reboot(): Promise<void> {
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await expectPage()
}

test('the first deployment breaks nothing', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, lanLab(1))
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await startNfsServer(nodes, { server: '192.0.2.8', exports: ['/dumps'] })

  user.commit({
    'guests/site.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs }\n',
    ...storages({ nas: '/dumps' }),
    ...webServerOn(3000),
    ...filter('pve1'),
    ...filter('site'),
    ...proxy(3000),
  })
  await user.deploy('--adopt')
  await expectPage()
})

test('a mistyped port is rolled back', () =>
  assertRolledBack(
    proxy(300),
    /"site" of haproxy on pve1 has no working server \(site at 192.0.2.110:300: connection refused/,
  ))

test('a mistyped export is rolled back, and the share takes files again', async () => {
  await assertRolledBack(storages({ nas: '/dunps' }), /the storage "nas" is offline on pve1/)
  await nodes.sh('pve1', 'pvesm list nas && mountpoint /mnt/pve/nas && touch /mnt/pve/nas/dump/written')
})

test("a node's filter that cuts the guest off is rolled back, and then the guest's page", () =>
  assertRolledBack(
    { ...filter('pve1', 'ip daddr 192.0.2.110 reject'), 'files/site/srv/index.html': 'a new page\n' },
    /the guest site does not answer/,
  ))

test("a guest's filter that breaks only the probe of another item is rolled back", () =>
  assertRolledBack(filter('site', 'oif lo tcp dport 3000 reject'), /why custom\.web on site fails its probe/))

test('a backend that fails by chance and recovers in time causes no rollback', async () => {
  user.commit(filter('pve1', 'counter'))
  const outage = async () => {
    await nodes.until('pve1', 'timeout 60 sh -c "until grep -q counter /etc/filter.nft; do sleep 0.1; done"', 60)
    await nodes.sh('pve1', 'pct exec 110 -- systemctl stop web')
    await sleep(18_000)
    await nodes.sh('pve1', 'pct exec 110 -- systemctl start web')
    return performance.now()
  }

  const deployment = user.quorate('deploy --apply').then(() => performance.now())
  const [recoveredAt, endedAt] = await Promise.all([outage(), deployment])
  assert.ok(endedAt > recoveredAt, 'the run has waited for the backend')
  await nodes.sh('pve1', 'nft list table inet own | grep counter')
})

test('one commit moves the web server and its backend to another port', async () => {
  user.commit({ ...webServerOn(3001), ...proxy(3001) })
  await user.deploy()
  await expectPage()
})

test('a new backup storage that is offline exits with 4, and its revert deploys', async () => {
  user.commit(storages({ nas: '/dumps', attic: '/nothing' }))
  assert.match((await user.quorate('deploy --apply', 4)).output, 'the new backup storage "attic" is offline on pve1')

  user.shell('git revert --no-edit HEAD')
  await user.deploy()
})

test('after a reboot, the site and the share work, and a mistake is still rolled back', async () => {
  await reboot()
  await nodes.until('pve1', 'pvesm list nas && test -e /mnt/pve/nas/dump/written', 60)
  await assertRolledBack(proxy(3000), /"site" of haproxy on pve1 has no working server/)
})

test.after(() => nodes.twin.close())
test.run()
