/** The guests on a share that another guest serves, and a paused VM, on two real nodes. NFS is a test double. */
import * as assert from 'uvu/assert'
import { switchOn, waitUntilOff } from './downtime/lab.ts'
import { formPair } from './harness/cluster-by-hand.ts'
import { startNfsServer } from './harness/nfs.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage, waitForPowerButton } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('storage users')
let nodes: ProxmoxNodes
let user: LabUser

const formatProxmoxFile = (sharePath = '/tank/guests') =>
  JSON.stringify({
    version: 9,
    storage: {
      files: { dir: '/srv/files', content: ['images'] },
      outside: { nfs: { server: '192.0.2.5', export: '/vms' }, content: ['images'] },
      share: { nfs: { server: '192.0.2.130', export: sharePath }, content: ['images'] },
    },
  })
const formatNas = (memory: string, create: object = {}) => tinyVm(130, { storage: 'files', ...create }, { memory })

const seenTasks = new Set<string>()

/** Returns the VMs' tasks since the last call, such as "start 120", in the order in which they began. */
async function takeTasks(): Promise<readonly string[]> {
  const logs = await Promise.all(nodes.names.map((node) => nodes.sh(node, 'cat /var/log/pve/tasks/index')))
  const pattern = /^UPID:(?:[^:]+:){3}(\w+):qm(start|shutdown|stop|reboot|resume|igrate):(\d+):\S+ \w+ (.*)$/gm
  const tasks = [...logs.join('\n').matchAll(pattern)].filter(([line]) => !seenTasks.has(line))
  for (const [line] of tasks) seenTasks.add(line)
  return tasks
    .toSorted(([, a = ''], [, b = '']) => Number.parseInt(a, 16) - Number.parseInt(b, 16))
    .map(([, , type, vmid, status = '']) => {
      const result = /^(?:OK|WARNINGS)/.test(status) ? '' : `: ${status}`
      return `${type === 'igrate' ? 'migrate' : type} ${vmid}${result}`
    })
}

const readStatus = (node: string, vmid: number) => nodes.sh(node, `qm status ${vmid} | cut -d ' ' -f 2`)

test('a pair of nodes has a NAS, and VMs on local and on shared storage', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(2), 'services/proxmox.yaml': formatProxmoxFile() })
  nodes = await bootLab(user.lab, { preinstall: false })
  await formPair(nodes)
  await user.trust(nodes)
  await uploadTinyImage(nodes)
  await startNfsServer(nodes, { server: '192.0.2.5', exports: ['/vms'] })
  await startNfsServer(nodes, { server: '192.0.2.130', exports: ['/tank/guests'], vmid: 130, bootSeconds: 8 })
  user.commit({
    'guests/nas.yaml': formatNas('128MiB'),
    'guests/db.yaml': tinyVm(120, { storage: 'files' }),
    'guests/desk.yaml': tinyVm(121, { storage: 'files' }, { node: 'pve2' }),
    'guests/web.yaml': tinyVm(122, { storage: 'outside' }, { node: 'pve2' }),
  })
  await user.quorate('deploy --apply')
})

test('a reviewed restart of the NAS stops a VM whose disk was moved there, and one that the lab does not name', async () => {
  await nodes.sh('pve1', 'qm disk move 120 scsi0 share --delete 1')
  const disk = 'share:0,import-from=local:import/tiny.raw'
  await nodes.sh('pve2', `qm create 900 --memory 64 --scsi0 ${disk} --boot order=scsi0; qm start 900`)
  await waitForPowerButton(nodes, 'pve2', 900)
  await nodes.sh('pve2', 'qm suspend 900')
  user.commit({ 'guests/nas.yaml': formatNas('192MiB') })
  const { digest } = (JSON.parse((await user.quorate('plan --json')).stdout) as { rollout: { digest: string } }).rollout
  await takeTasks()
  await user.deploy(`--reviewed ${digest}`)
  const [stops, starts] = [
    ['resume 900', 'shutdown 900', 'shutdown 120'],
    ['start 120', 'start 900'],
  ]
  assert.equal(await takeTasks(), [...stops, 'reboot 130', 'start 130', ...starts])
})

test('the share cannot be pointed elsewhere while they use it', async () => {
  user.commit({ 'services/proxmox.yaml': formatProxmoxFile('/tank/other') })
  assert.match(
    (await user.quorate('deploy', 4)).output.replaceAll(/\s+/g, ' '),
    /guest 120 on pve1 .*guest 900 on pve2/,
  )
  user.commit({ 'services/proxmox.yaml': formatProxmoxFile() })
})

test('the revert resumes the paused NAS, and leaves alone the VM whose disk has been moved back', async () => {
  await nodes.sh('pve1', 'qm disk move 120 scsi0 files; grep ^unused0:.share: /etc/pve/qemu-server/120.conf')
  await nodes.sh('pve1', 'qm suspend 130')
  user.commit({ 'guests/nas.yaml': formatNas('128MiB') })
  await takeTasks()
  await user.deploy()
  assert.equal(await takeTasks(), ['shutdown 900', 'resume 130', 'reboot 130', 'start 130', 'start 900'])
})

test('a maintenance shuts a paused VM down cleanly, and migrates a VM on shared storage live', async () => {
  await nodes.sh('pve2', 'qm stop 900; qm suspend 121')
  await nodes.until('pve1', `pvesh get /cluster/resources --output-format json | grep -q '"paused"'`, 60)
  assert.match((await user.quorate('status --json', null)).stdout, '"runState": "paused"')
  await takeTasks()
  const { stdout } = await user.quorate('maintenance start pve2 --apply')
  assert.match(stdout, /down during the maintenance: desk\n[^]*safe to power off/)
  // The target node starts the VM that receives the memory, and resumes it.
  const isOfInterest = (task: string) => !/^(?:start|resume) 122$/.test(task)
  assert.equal((await takeTasks()).filter(isOfInterest), ['migrate 122', 'resume 121', 'shutdown 121'])
  assert.equal([await readStatus('pve1', 122), await readStatus('pve2', 121)], ['running', 'stopped'])
  await user.quorate('maintenance start pve2 --apply')
  assert.equal(await takeTasks(), [])
  await user.quorate('maintenance end pve2 --apply')
  assert.equal((await takeTasks()).filter(isOfInterest), ['start 121', 'migrate 122'])
  assert.equal([await readStatus('pve2', 122), await readStatus('pve2', 121)], ['running', 'running'])
})

async function rebootFirstNode(): Promise<readonly string[]> {
  await takeTasks()
  await nodes.run('pve1', 'systemctl reboot')
  await waitUntilOff(nodes, ['pve1'])
  await switchOn(nodes, ['pve1'])
  return (await takeTasks()).filter((task) => !task.includes('120'))
}

test('a reboot of the node starts a VM before its NAS, until the lab has the lines that check prints', async () => {
  user.commit({ 'guests/photos.yaml': tinyVm(110, { storage: 'share' }) })
  await user.quorate('deploy --apply')
  const [first, , start] = await rebootFirstNode()
  assert.equal([first, start], ['shutdown 130', "start 110: storage 'share' is not online"])
  await nodes.until('pve1', 'qm start 110', 60)

  const help = (await user.quorate('check')).output.replaceAll(/\s+/g, ' ')
  const [, order, startDelay] =
    /write order: (\d+) and startDelay: (\d+) under "create" in guests\/nas/.exec(help) ?? []
  user.commit({ 'guests/nas.yaml': formatNas('128MiB', { order: Number(order), startDelay: Number(startDelay) }) })
  assert.not.match((await user.quorate('check')).output, 'start-order')
  await user.quorate('deploy --apply')
  assert.equal(await rebootFirstNode(), ['shutdown 110', 'shutdown 130', 'start 130', 'start 110'])
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
})

test.after(() => nodes.twin.close())
test.run()
