/** A cluster is lost, and comes back from git and its backups by the commands of docs/repair/lost-node-or-lab.md. */
import * as assert from 'uvu/assert'
import { assertIdle, cloneAgain, listBackupChecksums, typeRebuildSteps } from './harness/lost-lab.ts'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('rebuild of three nodes')
let user: LabUser
let nodes: ProxmoxNodes

const proxmox = `version: 9
datacenter: { bandwidth: 200 }
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, mountpoint: true, content: [backup] }
`
const haproxy = `hosts: [pve2]
frontends: { web: { listen: [{ network: lan, port: 80 }], backend: wiki } }
backends: { wiki: { network: lan, port: 3000, needed: true, servers: { wiki: {} } } }
`
const container = (vmid: number, node: string, keys: object) =>
  JSON.stringify({ type: 'lxc', vmid, node, addresses: { lan: `192.0.2.${vmid}` }, backup: 'daily', ...keys })
const notes = [
  ['pve1', 110, '/srv/note'],
  ['pve2', 120, '/data/note'],
  ['pve3', 130, '/root/note'],
] as const

async function assertNotes(): Promise<void> {
  for (const [node, vmid, path] of notes)
    assert.is(await nodes.until(node, `pct exec ${vmid} -- cat ${path}`, 240), `written in ${vmid}`)
  assert.is(await nodes.until('pve2', 'curl -fsS 192.0.2.12/note', 60), 'written in 110')
}

test('three containers are backed up; one was created by hand, and one has a second volume', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    'services/proxmox.yaml': proxmox,
    'services/corosync.yaml': 'cluster: bed\nlinks: [lan]\n',
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit()
  await user.quorate('deploy --apply --adopt')
  const options =
    '--rootfs local-zfs:1 --unprivileged 1 --features nesting=1 --onboot 1 --net0 name=eth0,bridge=vmbr0,ip=192.0.2.130/24'
  await nodes.sh('pve3', `pct create 130 ${templateVolume} --hostname old.example.com ${options}; pct start 130`)
  const web = webServerService('wiki', '192.0.2.110')
  user.commit({
    'services/proxmox.yaml': `${proxmox}backups: { storage: safe }\npools: { apps: { guests: [wiki, old] } }\n`,
    'services/custom.yaml': web.service,
    ...web.files,
    'guests/wiki.yaml': container(110, 'pve1', { after: ['db'], create: { disk: '1GiB' } }),
    'guests/db.yaml': container(120, 'pve2', { create: { disk: '1GiB', mounts: { '/data': { disk: '1GiB' } } } }),
    'guests/old.yaml': container(130, 'pve3', { memory: '1GiB', create: { features: ['nesting'] } }),
  })
  assert.not.match((await user.deploy()).output, 'reboot')
  // HAProxy is preinstalled, and its backend must be running.
  user.commit({ 'services/haproxy.yaml': haproxy })
  await user.deploy('--adopt')
  for (const [node, vmid, path] of notes)
    await nodes.sh(
      node,
      `echo 'echo written in ${vmid} >${path}' | pct enter ${vmid}; vzdump ${vmid} --storage safe --mode stop --compress zstd`,
    )
  assert.match((await user.quorate('status')).output, 'every guest has a recent backup outside the lab')
})

test('on new nodes and from a fresh clone, one rebuild brings every guest back', async () => {
  const backups = await listBackupChecksums(nodes)
  await nodes.reinstall(nodes.names)
  cloneAgain(user)
  await typeRebuildSteps(/^[3-6]\./, user, nodes)
  await assertNotes()
  assert.match(
    await nodes.sh('pve2', 'pct config 120'),
    /^mp0: local-zfs:subvol-120-disk-1,mp=\/data,backup=1,size=1G$/m,
  )
  assert.match(
    await nodes.sh('pve1', 'cat /etc/pve/jobs.cfg /etc/pve/user.cfg'),
    /vmid 110,120,130[^]*^pool:apps:.*110/m,
  )
  assert.is(await listBackupChecksums(nodes), backups)
  assert.is(await nodes.sh('pve1', 'ls /mnt/rehearsal/dump/*.protected | wc -l'), '3')
  await assertIdle(user)
})

test('the guests start after a power cut, and a second rebuild restores nothing', async () => {
  await Promise.all(nodes.names.map((node) => nodes.twin.powerOff(node)))
  await Promise.all(nodes.names.map((node) => nodes.twin.powerOn(node)))
  await assertNotes()
  assert.not.match((await user.quorate('rebuild --off-for-good --apply')).output, 'restoring')
  await assertIdle(user)
})

test.after(() => nodes.twin.close())
test.run()
