/** A container gets its disks before its packages and files, and a new reservation from dnsmasq on its real node. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { startPackageMirror, type PackageMirror } from './harness/package-mirror.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { readTestBedSettings } from './harness/settings.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('what a guest depends on')
let user: LabUser
let nodes: ProxmoxNodes
let mirror: PackageMirror | undefined

const sh = (script: string) => nodes.sh('pve1', script)
const inGuest = (script: string) => sh(`lxc-attach -n 110 -- sh -ec '${script}'`)
const readPid = () => sh('lxc-info -p -n 110')

async function assertAddress(end: number): Promise<void> {
  const lines = await nodes.until('pve1', 'lxc-attach -n 110 -- ip -4 -o address show eth0 | grep inet', 60)
  assert.equal(lines.match(/(?<=inet )\S+/g), [`192.0.2.${end}/24`])
}

/** The package curl has a file in this folder. */
const folder = '/usr/share/zsh'
const mounts = { [folder]: { disk: '1GiB' }, '/srv/empty': { disk: '1GiB' } }

const site = (end: number, create: object = { mounts }) => ({
  'guests/site.yaml': JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: { dhcp: true, address: `192.0.2.${end}`, mac: 'BC:24:11:00:00:60' } },
    create: { storage: 'local-zfs', ...create },
  }),
})

const item = { hosts: ['site'], layer: 'monitoring' }
const check = [{ title: 'the file is valid', run: ['grep', '-q', 'good', '/etc/app.conf'] }]
const app = { ...item, title: 'An application', files: ['/etc/app.conf'], check }
const appConf = (line: string) => ({ 'files/all/etc/app.conf': `${line}\n` })

test('a new container gets its reserved address', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(1),
    'lab.yaml': `${lanLab(1)['lab.yaml']}timeoutFactor: 3\n`,
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], gateway: 192.0.2.1, bridge: vmbr0 }\n',
    'services/proxmox.yaml': 'version: 9\n',
  })
  nodes = await bootLab(user.lab, { preinstall: false })
  mirror = await startPackageMirror(nodes, readTestBedSettings().archive)
  await user.trust(nodes)

  user.commit({
    'services/dnsmasq.yaml':
      'network: lan\nupstream: [192.0.2.1]\nservers: { pve1: { ranges: [192.0.2.200-192.0.2.220] } }\n',
    'services/custom.yaml': JSON.stringify({ app }),
    ...appConf('good'),
    ...site(60, {}),
  })
  await user.quorate('deploy --apply')
  await assertAddress(60)
})

test('a package and a file land on the new disk, and the files that it hides get a warning', async () => {
  await inGuest(`test ! -e /usr/bin/curl; mkdir -p ${folder}; touch ${folder}/old`)
  const tool = { ...item, title: 'A tool', packages: { curl: '/usr/bin/curl' }, files: [`${folder}/ours`] }
  user.commit({
    ...site(60),
    'services/custom.yaml': JSON.stringify({ app, tool }),
    [`files/all${folder}/ours`]: 'ours\n',
  })

  const output = (await user.deploy()).output.replaceAll(/\s+/g, ' ')
  assert.match(output, `the new mount at ${folder} in site hides the files in that folder`)
  assert.not.match(output, 'the new mount at /srv/empty')
  await inGuest(`cd ${folder}; test ! -e old; test -s ours; test -s vendor-completions/_curl`)
})

test('a rollback restores the reservation, and restarts the container again', async () => {
  user.commit({ ...site(61), ...appConf('bad') })
  assert.match((await user.quorate('deploy --apply', 3)).output, /rebooted by step \d+, and by its rollback/)
  await assertAddress(60)
})

test('a new reservation reaches the container, and a second run does not restart it', async () => {
  user.commit({ ...site(61), ...appConf('good') })
  await user.quorate('deploy --apply')
  await assertAddress(61)

  const pid = await readPid()
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
  assert.is(await readPid(), pid)
})

test('a revert restores the address, which survives a reboot together with the files', async () => {
  user.commit(site(60))
  await user.deploy()
  await assertAddress(60)

  await sh('pct reboot 110')
  await assertAddress(60)
  await nodes.until('pve1', 'ssh-keyscan 192.0.2.60 | grep ssh-ed25519', 60)
  await user.quorate('drift')
})

test('a full container refuses a file, but not its larger disk', async () => {
  // The test bed's volumes have no size limit, so only the state folder is on a full file system.
  await inGuest(`cp -a /var/lib/quorate /root/state; mount -t tmpfs -o size=8m tmpfs /var/lib/quorate
    cp -a /root/state/. /var/lib/quorate; ! cat /dev/zero >/var/lib/quorate/filler`)
  user.commit(appConf('good too'))
  assert.match((await user.quorate('deploy --apply', 4)).output, 'site has only 0 KiB free')

  user.commit({ ...appConf('good'), ...site(60, { mounts, disk: '9GiB' }) })
  await user.deploy()
  assert.match(await sh('grep ^rootfs /etc/pve/lxc/110.conf'), 'size=9G')

  await inGuest('umount /var/lib/quorate')
  user.commit(appConf('good again'))
  await user.deploy()
})

test.after(async () => {
  mirror?.close()
  await nodes.twin.close()
})
test.run()
