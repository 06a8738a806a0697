/** A container is backed up without asking for it, and until it is destroyed. One node. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('backups by default')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
backups: { storage: safe }
`
const create = { disk: '1GiB', bindMounts: { '/music': { source: '/srv/music' } } }
const player = (keys: object = {}) => ({
  'guests/player.yaml': JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: '192.0.2.110' },
    create,
    ...keys,
  }),
})

/** The enabled jobs with their guests, as Proxmox VE reads them. */
async function listJobs(): Promise<readonly string[]> {
  const jobs = JSON.parse(await sh('pvesh get /cluster/backup --output-format json')) as Record<string, string>[]
  return jobs.filter(({ enabled }) => Number(enabled) === 1).map(({ id, vmid }) => `${id} ${vmid}`)
}

test('a new container joins the daily job', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': proxmox, ...player() })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh('mkdir -p /srv/music')
  user.commit()
  await user.deploy('--adopt')
  assert.equal(await listJobs(), ['quorate-daily 110'])
})

test('the job still has it after a reboot of the node', async () => {
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pct exec 110 -- true', 180)
  assert.equal(await listJobs(), ['quorate-daily 110'])
})

test('status names the mounts that vzdump has left out', async () => {
  await sh('pct stop 110; pct set 110 --mp5 local-zfs:1,mp=/cache; pct start 110')
  const log = await sh('vzdump 110 --storage safe --mode stop --compress zstd --bwlimit 0 2>&1')
  assert.equal(log.match(/(?<=excluding .* \(')\/\w+/g), ['/music', '/cache'])

  const { stdout } = await user.quorate('status', null)
  assert.match(stdout, 'no backup of player has the bind mount at /music (/srv/music) and the disk at /cache')
  await sh('pct stop 110; pct set 110 --delete mp5; pct set 110 --delete unused0; pct start 110')
})

test('it stays in a job while its destruction is postponed, and returns to the daily one with a revert', async () => {
  user.commit(player({ destroy: 'player' }))
  await user.quorate('deploy --apply --only pve1')
  assert.equal(await listJobs(), ['quorate-leaving-110 110'])

  user.commit(player())
  await user.deploy()
  assert.equal(await listJobs(), ['quorate-daily 110'])
})

test('it stays in a job after its final backup has failed, and leaves none behind once it is destroyed', async () => {
  await sh('echo "script: /bin/false" >>/etc/vzdump.conf')
  user.commit(player({ destroy: 'player' }))
  assert.match((await user.quorate('deploy --apply', 4)).output, 'player was not destroyed')
  assert.equal(await listJobs(), ['quorate-leaving-110 110'])

  await sh('sed -i /^script:/d /etc/vzdump.conf')
  await user.deploy()
  assert.is(await sh('ls /etc/pve/lxc; pvesh get /cluster/backup --output-format json'), '[]')
})

test.after(() => nodes.twin.close())
test.run()
