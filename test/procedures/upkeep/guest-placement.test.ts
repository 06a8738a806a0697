/** upkeep with a group of guests, and with guests that cannot migrate, on in-memory hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { createGuest } from '../../deployment/labs/memory-cluster.ts'
import { createFakeUpkeepHosts } from '../maintenance/cluster-double.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { editGuestGroupLab } from '../../deployment/labs/guest-group-lab.ts'

interface ClusterSetup {
  readonly edit?: LabValues
  /** The configuration of guest 101. */
  readonly config?: string
  readonly rules?: string
  readonly hasCeph?: boolean
  readonly isHa?: boolean
  /** The processor flags of pve3. */
  readonly flags?: string
  /** HA's first attempt to migrate guest 101 fails with this. It succeeds after ten queries of the tasks. */
  readonly migrationError?: string
}

/** Guest 101 has a replica on pve2. A stopped guest responds again at the third health check after its start. */
function createCluster({
  edit = {},
  config = '',
  rules = '',
  isHa = false,
  hasCeph = false,
  flags = 'sse avx',
  migrationError,
}: ClusterSetup = {}) {
  const fake = createFakeUpkeepHosts({ 'linux-image-2': '2' })
  const { lab, rendering } = requireValidLabState(editGuestGroupLab(edit))
  const { guests, setup } = fake
  const members = [1, 2, 3].map((id) =>
    createGuest(`cp${id}`, 100 + id, `pve${id}`, { type: 'qemu', hastate: isHa && id === 1 ? 'started' : '' }),
  )
  guests.splice(0, guests.length, ...members)
  setup.replicated = hasCeph ? [] : ['cp1']
  const storages = hasCeph ? 'rbd: vms\n\tpool vms\n\nzfspool: tank\n\tpool tank\n' : ''
  const booting = new Map<number, number>()
  const isUp = ({ vmid, status }: (typeof members)[number]) => status === 'running' && (booting.get(vmid) ?? 0) <= 0
  const seen = { fewestUp: 3, calls: [] as string[] }
  let taskQueries = 0
  const call: HostCommandRunner['run'] = async (host, args) => {
    assert.match(host, /^pve/, 'logged in to a guest')
    const reply = (stdout: string) => ({ exit: 0, stdout, stderr: '' })
    if (args.includes('/proc/cpuinfo')) return reply(`model\t: 1\nflags\t: ${host === 'pve3' ? flags : 'sse avx'}\n`)
    if (args.includes('storage.cfg'))
      return reply(
        `\n==> storage.cfg\n${storages}\n==> ha/rules.cfg\n${rules}\n==> nodes/${host}/qemu-server/101.conf\n${config}\n`,
      )
    if (args[0] === 'ip') return { ...reply(''), exit: Number(args.at(-1) === 'vmbr9' && host === 'pve2') }
    const line = args.join(' ')
    if (/^(?:qm (?!status)|ha-manager)|stopall.*101/.test(line))
      seen.calls.push(line.replace(/ --(?:online|force).*/, ''))
    if (migrationError !== undefined && seen.calls.at(-1) === maintenance('enable')) {
      if (args[1] === 'crm-command') return reply('')
      if (line.includes('/tasks')) {
        if ((taskQueries += 1) === 10) members[0]!.node = 'pve2'
        return reply(JSON.stringify([{ upid: 'UPID:1', type: 'qmigrate', status: migrationError }]))
      }
    }
    if (args[1] === 'crm-command' && args[4] === 'pve1' && members[0]!.hastate === 'started')
      members[0]!.node = args[3] === 'enable' ? 'pve2' : 'pve1'
    if (line.includes('stopall')) booting.set(Number(args.at(-1)), 3)
    const result = await fake.commands.query(host, args)
    seen.fewestUp = Math.min(seen.fewestUp, members.filter(isUp).length)
    return result
  }
  const checkGroupHealth: UpkeepRequest['checkGroupHealth'] = (groups, lost) => {
    const probed = groups.flatMap((group) => group.members).filter(({ host }) => !lost.includes(host))
    const down = members.filter((each) => !isUp(each) && probed.some(({ endpoint }) => endpoint?.vmid === each.vmid))
    for (const { vmid } of down) booting.set(vmid, (booting.get(vmid) ?? 0) - 1)
    return Promise.resolve(down.map(({ vmid }) => `${vmid} is down`).join() || null)
  }
  const run = (more: Partial<UpkeepRequest> = {}) =>
    fake.run({ lab, target: rendering, commands: { query: call, run: call }, checkGroupHealth, ...more })
  return { run, members, seen, boots: () => [1, 2, 3].map((id) => fake.hosts[`pve${id}`]?.boot) }
}

test('upkeep reboots every node, and two of the three group members are up at all times', async () => {
  const { run, seen, boots } = createCluster()
  assert.is((await run()).failure, null)
  assert.equal([boots(), seen.fewestUp], [[1, 1, 1], 2])
  const ungrouped = createCluster({ edit: { 'services/groups.yaml': null } })
  await ungrouped.run()
  assert.ok(ungrouped.seen.fewestUp < 2, 'without the group, nothing waits for a guest')
})

test('no node is updated while a member is down, or while two members share a node', async () => {
  const down = createCluster()
  down.members[1]!.status = 'stopped'
  assertFailure((await down.run()).failure, 'group-unhealthy', ['102 is down'])
  const moved = createCluster()
  moved.members[1]!.node = 'pve3'
  assertFailure((await moved.run()).failure, 'upkeep-blocked', ['groups.talos would drop to 1'])
  assert.equal([...down.boots(), ...moved.boots()], [0, 0, 0, 0, 0, 0])
})

async function listCallsForFirstNode(setup: ClusterSetup): Promise<readonly string[]> {
  const { run, seen } = createCluster(setup)
  assert.is((await run({ only: ['pve1'] })).failure, null)
  return seen.calls
}

const shutDown = 'pvesh create /nodes/pve1/stopall'
const maintenance = (verb: string) => `ha-manager crm-command node-maintenance ${verb} pve1`

test('a replicated guest is shut down instead of migrated if a device or an anti-affinity rule prevents the migration', async () => {
  assert.equal(await listCallsForFirstNode({ config: 'cpu: host' }), ['qm migrate 101 pve2', 'qm migrate 101 pve1'])
  const apart = { 'services/proxmox.yaml': { antiAffinity: { talos: ['cp1', 'cp2'] } } }
  for (const setup of [{ config: 'hostpci0: 01:00' }, { config: 'usb0: mapping=stick' }, { edit: apart }])
    assert.equal(await listCallsForFirstNode(setup), [shutDown], JSON.stringify(setup))
})

test('a replicated guest is shut down if the node of its replica lacks its bridge or its storage', async () => {
  const fits = 'net0: virtio=02:00:00:00:00:01,bridge=vmbr0\nscsi0: tank:vm-101-disk-0'
  assert.equal(await listCallsForFirstNode({ config: fits }), ['qm migrate 101 pve2', 'qm migrate 101 pve1'])
  for (const config of [fits.replace('vmbr0', 'vmbr9'), fits.replace('tank', 'other')])
    assert.equal(await listCallsForFirstNode({ config }), [shutDown], config)
})

test('a guest on Ceph migrates live without a replica, to a node that has its storage and its bridge', async () => {
  const calls = (config: string) =>
    listCallsForFirstNode({ hasCeph: true, config: `scsi0: vms:vm-101-disk-0\n${config}` })
  assert.equal(await calls('ide2: none,media=cdrom'), ['qm migrate 101 pve2', 'qm migrate 101 pve1'])
  assert.equal(await calls('net0: virtio=02:00:00:00:00:01,bridge=vmbr9'), [
    'qm migrate 101 pve3',
    'qm migrate 101 pve1',
  ])
  for (const config of ['scsi1: tank:vm-101-disk-1', 'hostpci0: 01:00']) assert.equal(await calls(config), [shutDown])
})

test('an HA guest that cannot migrate safely is ignored by HA during the update, and managed again afterwards', async () => {
  const left = await listCallsForFirstNode({ isHa: true, config: 'cpu: host' })
  assert.equal(left, [maintenance('enable'), maintenance('disable')])
  const rules = 'resource-affinity: talos\n\taffinity negative\n\tresources vm:101,vm:102,vm:103\n'
  for (const setup of [
    { config: 'cpu: host', flags: 'sse' },
    { config: 'hostpci0: mapping=gpu' },
    { config: 'net0: virtio,bridge=vmbr9' },
    { rules },
  ])
    assert.equal(await listCallsForFirstNode({ isHa: true, ...setup }), [
      'ha-manager set vm:101 --state ignored',
      maintenance('enable'),
      shutDown,
      maintenance('disable'),
      'ha-manager set vm:101 --state started',
    ])
})

test('an HA guest is left to HA if only a node that HA would not choose lacks its bridge', async () => {
  const rules = 'node-affinity: near\n\tresources vm:101\n\tnodes pve1:2,pve3:1\n'
  const calls = await listCallsForFirstNode({ isHa: true, config: 'net0: virtio,bridge=vmbr9', rules })
  assert.equal(calls, [maintenance('enable'), maintenance('disable')])
})

test("a failed HA migration stops the update at once, unless it only hit a replication job's lock", async () => {
  const { run, boots } = createCluster({ isHa: true, migrationError: 'migration aborted' })
  assertFailure((await run({ only: ['pve1'] })).failure, 'guests-still-running', ['101 (migration aborted)'])
  assert.equal(boots(), [0, 0, 0])
  const migrationError = "can't lock file '/var/lock/pve-manager/pve-migrate-101' - got timeout"
  assert.equal(await listCallsForFirstNode({ isHa: true, migrationError }), [
    maintenance('enable'),
    maintenance('disable'),
  ])
})

test.run()
