/** A test double for the demo lab's three nodes, in memory, with HA, replication and an NFS server among its guests. */
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import type { MaintenanceRequest } from '../../../scripts/lib/procedures/maintenance/request.ts'
import { runMaintenance, type MaintenanceAction } from '../../../scripts/lib/procedures/maintenance/run-maintenance.ts'
import { addLiveStorageUsers } from '../../../scripts/lib/proxmox/storage-users.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { parseMaintenanceRecord } from '../../../scripts/lib/hosts/open-work/records.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { RollingUpdateRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { runRollingHostUpdate } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { instantClock } from '../labs/fake-cluster.ts'
import { SimulatedKillError } from '../upkeep/upkeep-hosts.ts'

/** web is under HA, cache has a replica on pve2, and gpu is under HA but has a device. app and shop have disks on nas. */
const definitions = [
  { name: 'dns1', vmid: 101, node: 'pve1' },
  { name: 'dns2', vmid: 102, node: 'pve2' },
  { name: 'web', vmid: 110, node: 'pve1', hastate: 'started' },
  { name: 'cache', vmid: 111, node: 'pve1' },
  { name: 'idle', vmid: 112, node: 'pve1', status: 'stopped' },
  { name: 'gpu', vmid: 113, node: 'pve1', hastate: 'started' },
  { name: 'nas', vmid: 120, node: 'pve1' },
  { name: 'app', vmid: 130, node: 'pve3', storage: 'share' },
  { name: 'shop', vmid: 131, node: 'pve1', storage: 'share', hastate: 'started' },
]

export const maintenanceLab = await renderVariant({
  'requirements.yaml': null,
  'services/proxmox.yaml':
    'version: 9\nstorage:\n  share: { nfs: { server: 10.0.1.70, export: /tank }, content: [rootdir] }\n',
  ...Object.fromEntries(
    definitions
      .slice(2)
      .map(({ name, vmid, node, storage = 'local' }) => [
        `guests/${name}.yaml`,
        `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { services: 10.0.1.${vmid - 50} }\ncreate: { storage: ${storage} }\n`,
      ]),
  ),
})

const { hosts: bundles } = maintenanceLab.rendering
const manage = (host: string) => ({ ...bundles[host]!, parts: bundles['dns1']!.parts })
/** `upkeep` logs in only to the guests that get files. */
export const managedTarget = {
  ...maintenanceLab.rendering,
  hosts: { ...bundles, app: manage('app'), nas: manage('nas') },
}

const nodes = ['pve1', 'pve2', 'pve3']
const unreachableError = new FailureError(
  { code: 'host-unreachable', what: 'app is off', where: 'app', now: '', next: '' },
  4,
)

export function createClusterDouble() {
  const guests = definitions.map((each) => ({ type: 'lxc', status: 'running', hastate: '', maxmem: 2 ** 30, ...each }))
  const byName = (name: string) => guests.find((guest) => guest.name === name)!
  const byId = (id = '') => guests.find(({ vmid }) => id.endsWith(String(vmid)))!
  const state = {
    records: new Map<string, string>(),
    /** Such as "pve1 guests" and "pve1 keepalived.service". */
    holds: new Set<string>(),
    routers: new Set(nodes),
    haMaintenance: new Set<string>(),
  }
  const setup = {
    writesLeft: Infinity,
    ha: 'armed' as HostFacts['ha'],
    off: new Set<string>(),
    /** The memory that each node can spare. */
    spareGiB: 16,
    /** The guests that ignore a request to shut down. */
    stubborn: new Set<string>(),
    facts: {} as Record<string, Partial<HostFacts>>,
    busy: '',
    /** Of a job from pve3 to pve1. It is retried only on request. */
    replicationFailures: 0,
    /** The guests with a replica on pve2. */
    replicated: ['cache'],
    /** By their path below /etc/pve. */
    files: {} as Record<string, string>,
    needsReboot: 'pve1',
    /** The guests whose migration fails. */
    stuck: new Set<string>(),
    /** By guest, an outdated status that the cluster's list has until the first guests are shut down. */
    listedAs: {} as Record<string, string>,
  }
  const changes: string[] = []
  /** The node to which HA returns a guest. HA forgets that when it ignores the guest. */
  const fallbacks = new Map<number, string>()
  const stoppedGuests = new Map<string, string>()
  const interrupt = (name: string) => {
    if (name === 'nas' && guests.some((each) => each.storage !== undefined && each.status !== 'stopped'))
      throw new Error('nas stopped under its clients')
  }
  const move = (guest: (typeof guests)[number], to: string) => {
    if (guest.type === 'lxc' && guest.node !== to) interrupt(guest.name)
    guest.node = to
  }
  const setPower = (guest: (typeof guests)[number], status: string) => {
    const isServed = byName('nas').status === 'running'
    if (status === 'running' && guest.storage !== undefined && !isServed) throw new Error(`${guest.name} has no disk`)
    // Proxmox VE does not shut down a VM that is halted.
    if (!['running', 'stopped'].includes(guest.status)) return
    if (guest.status !== status) interrupt(guest.name)
    if (!setup.stubborn.has(guest.name)) guest.status = status
  }
  const runHaCommand = ([verb, id, action, value = '']: readonly string[]) => {
    if (verb === 'set') {
      byId(id).hastate = value
      fallbacks.delete(byId(id).vmid)
    } else state.haMaintenance[action === 'enable' ? 'add' : 'delete'](value)
    for (const guest of guests.filter(({ hastate }) => hastate === 'started')) {
      const fallback = fallbacks.get(guest.vmid)
      if (state.haMaintenance.has(guest.node)) {
        if (guest.name === 'gpu') throw new Error('HA tried to migrate a device')
        fallbacks.set(guest.vmid, guest.node)
        move(guest, 'pve3')
      } else if (fallback !== undefined && !state.haMaintenance.has(fallback)) move(guest, fallback)
    }
  }
  const runScript = (host: string, [verb = '', arg = 'guests']: readonly string[]) => {
    if (verb === 'record') state.records.set(host, arg)
    if (verb === 'forget') state.records.delete(host)
    if (/^(?:hold|release)_/.test(verb)) state.holds[verb.startsWith('hold') ? 'add' : 'delete'](`${host} ${arg}`)
    if (verb.endsWith('_unit')) state.routers[verb.startsWith('hold') ? 'delete' : 'add'](host)
    if (verb === 'note') notes.set(host, arg)
    if (verb === 'restart') reboot(host)
  }
  const [notes, boots] = [new Map<string, string>(), new Map<string, number>()]
  /** Every guest has "onboot", except the one that was stopped all along. */
  const reboot = (node: string) => {
    interrupt(node)
    if (guests.some((guest) => guest.node === node && guest.status !== 'stopped'))
      throw new Error(`${node} is not empty`)
    boots.set(node, (boots.get(node) ?? 0) + 1)
    if (nodes.includes(node) && !state.holds.has(`${node} keepalived.service`)) state.routers.add(node)
    if (state.holds.has(`${node} guests`)) return
    for (const guest of guests) if (guest.node === node && guest.name !== 'idle') guest.status = 'running'
  }
  const change = (host: string, [program, ...args]: readonly string[]) => {
    if (args[1]?.includes('stopped-guests') === true) return void stoppedGuests.set(host, args[3] ?? '')
    if (program === 'sh') return runScript(host, args.slice(3))
    if (program === 'pvesr') return void (setup.replicationFailures = 0)
    if (program === 'ha-manager') return runHaCommand(args)
    if (args[0] === 'migrate') return move(byId(args[1]), args[2]!)
    if (args[0] === 'resume') return void (byId(args[1]).status = 'running')
    if (args[0] === 'start') return setPower(byId(args[1]), 'running')
    if (host === 'pve1') setup.listedAs = {}
    const stops = args[1]!.endsWith('stopall')
    for (const guest of args.at(-1)!.split(',').map(byId)) {
      if (guest?.node !== host) continue
      // Proxmox VE passes the request on to HA, which keeps it.
      if (!['', 'ignored'].includes(guest.hastate)) guest.hastate = stops ? 'stopped' : 'started'
      setPower(guest, stops ? 'stopped' : 'running')
    }
  }
  const readFile = (path: string) => {
    if (path === 'corosync.conf') return nodes.map((node) => `name: ${node}`).join('\n')
    if (path.endsWith('/113.conf')) return 'dev0: /dev/dri/card0'
    const requests = [...state.haMaintenance].map((node) => [node, { maintenance: 1 }] as const)
    return path === 'ha/manager_status'
      ? JSON.stringify({ node_request: Object.fromEntries(requests) })
      : (setup.files[path] ?? '')
  }
  const answer = (host: string, args: readonly string[]): unknown => {
    const [program, verb, path = ''] = args
    if (path.includes('stopped-guests')) return stoppedGuests.get(host) ?? ''
    if (args[4] === 'look') {
      const boot = boots.get(host) ?? 0
      const restart = boot === 0 && host === setup.needsReboot ? 'restart a package requires it' : ''
      return `boot ${boot}\nkernel 1 1 kexec\ntime 0\nnote ${notes.get(host) ?? '{}'}\n${restart}\n${setup.busy}`
    }
    const configs = ['corosync.conf', ...Object.keys(setup.files).filter((file) => !file.startsWith('ha/'))]
    if (program === 'sh')
      return (path.includes('*.conf') ? configs : args.slice(4))
        .map((file) => `\n==> ${file}\n${readFile(file)}\n`)
        .join('')
    if (verb === 'status') return `status: ${byId(path).status}`
    if (path === '/cluster/resources')
      return guests.map((guest) => ({ ...guest, status: setup.listedAs[guest.name] ?? guest.status }))
    if (path === '/nodes/pve3/replication')
      return [{ id: '130-0', guest: 130, target: 'pve1', last_sync: 1, fail_count: setup.replicationFailures }]
    if (path.endsWith('/replication'))
      return setup.replicated
        .map(byName)
        .filter(({ node }) => node === host)
        .map(({ vmid }) => ({
          id: `${vmid}-0`,
          guest: vmid,
          target: host === 'pve1' ? 'pve2' : 'pve1',
          last_sync: 1,
          fail_count: 0,
        }))
    if (path.endsWith('/storage'))
      return [
        { storage: 'share', active: Number(byName('nas').status === 'running') },
        ...['outside', 'local'].map((storage) => ({ storage, active: 1 })),
      ]
    if (path.endsWith('/tasks')) return []
    return { bwlimit: 'migration=50000', memory: { total: (setup.spareGiB + 1) * 2 ** 30, used: 0 } }
  }
  const commands: HostCommandRunner = {
    query(host, args) {
      if (setup.off.has(host)) throw new Error(`${host} is off`)
      if (host === 'app' && byName(host).status === 'stopped') return Promise.reject(unreachableError)
      const reply = answer(host, args)
      const exit = args[0] === 'systemctl' && !state.routers.has(host) ? 3 : 0
      return Promise.resolve({ exit, stdout: typeof reply === 'string' ? reply : JSON.stringify(reply), stderr: '' })
    },
    run(host, args) {
      if ((setup.writesLeft -= 1) < 0) return Promise.reject(new SimulatedKillError())
      changes.push(`${host} ${(args[0] === 'sh' ? args.slice(4, 5) : args).join(' ')}`)
      if (args[1] === 'migrate' && setup.stuck.has(byId(args[2]).name))
        return Promise.resolve({ exit: 255, stdout: 'migration aborted', stderr: '' })
      if (args[0] === 'ha-manager' && args[1] === 'set' && (byId(args[2])?.hastate ?? '') === '')
        return Promise.resolve({
          exit: 255,
          stdout: `update resources config failed: no such resource '${args[2]}'`,
          stderr: '',
        })
      change(host, args)
      return Promise.resolve({ exit: 0, stdout: '', stderr: '' })
    },
  }
  const checkGroupHealth: MaintenanceRequest['checkGroupHealth'] = (groups, lost) => {
    const isDown = ({ id, host }: { id: string; host: string }) =>
      setup.off.has(host) ||
      (id.startsWith('keepalived') ? !state.routers.has(host) : byName(host)?.status === 'stopped' && host !== 'idle')
    const down = groups
      .flatMap(({ members }) => members)
      .find((member) => !lost.includes(member.host) && isDown(member))
    return Promise.resolve(down === undefined ? null : `${down.id} is down`)
  }
  const inspect = (host: string) => {
    const record = state.records.get(host)
    const maintenance = record === undefined ? {} : { maintenance: parseMaintenanceRecord(host, record) }
    return {
      host,
      ha: setup.ha,
      manifest: maintenanceLab.rendering.hosts[host],
      ...maintenance,
      ...setup.facts[host],
    } as HostFacts
  }
  const { lab, rendering: target } = maintenanceLab
  const request = {
    lab,
    target,
    commands,
    checkGroupHealth,
    queryHaState: () => Promise.resolve(setup.ha),
    clock: instantClock(20_000),
    reportProgress: () => {},
    apply: true,
    unattended: false,
    without: [],
    acceptOutage: [],
    deployerHosts: [],
  }
  const run = (action: MaintenanceAction, more: Partial<MaintenanceRequest> = {}) => {
    const facts = new Map(nodes.filter((node) => !setup.off.has(node)).map((node) => [node, inspect(node)]))
    return runMaintenance({ ...request, node: 'pve1', command: `maintenance ${action} pve1`, facts, ...more }, action)
  }
  const update = (more: Partial<RollingUpdateRequest> = {}) =>
    runRollingHostUpdate({
      ...request,
      target: managedTarget,
      programs: [],
      only: [setup.needsReboot],
      fresh: false,
      postponeRestarts: false,
      powerSwitchTried: false,
      backupFirst: false,
      findUnitObstacles: () => Promise.resolve([]),
      ...more,
    })
  /** Returns false if the command made no more than `writes` changes. */
  const killAfter = async (writes: number, command: () => Promise<unknown>) => {
    setup.writesLeft = writes
    const ending: unknown = await command().catch((error: unknown) => error)
    setup.writesLeft = Infinity
    if (ending instanceof Error && !(ending instanceof SimulatedKillError)) throw ending
    return ending instanceof SimulatedKillError
  }
  /** Everything that a maintenance may change. */
  const describe = () => [
    ...guests.map(({ name, node, status, hastate }) => `${name} ${status} on ${node} ${hastate}`.trim()),
    ...Object.entries(state).map(([name, items]) => `${name}: ${[...items.keys()].toSorted().join(', ')}`),
  ]
  const readLiveTarget = () => addLiveStorageUsers(commands, target, () => true)
  return { run, readLiveTarget, update, killAfter, request, describe, reboot, guests, byName, state, setup, changes }
}
