/**
 * A Proxmox VE cluster in memory, with HA, replication, packages and kernels. It throws if a node reboots under a guest,
 * or if the NFS server "nas" stops under its clients. test/simulator/contract/memory.test.ts compares it with the real programs.
 */
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import type { CommandResult } from '../../../scripts/lib/hosts/probe-failure.ts'
import { instantClock } from './fake-cluster.ts'

export class SimulatedKillError extends Error {}
export const sundayNightMs = Date.parse('2026-01-04T03:00:00Z')
export type MemoryCluster = ReturnType<typeof createMemoryCluster>
type Guest = ReturnType<typeof createGuest>
type Texts = Record<string, string>

const guestDefaults = { type: 'lxc', status: 'running', hastate: '', maxmem: 2 ** 30, storage: 'local', config: '' }
export const createGuest = (name: string, vmid: number, node: string, more: Partial<typeof guestDefaults> = {}) => ({
  name,
  vmid,
  node,
  ...guestDefaults,
  ...more,
})

/** `says` is extra output by verb, `has` the installed packages, and `kept` the downloaded ones. */
function createHost() {
  const [says, has, kept]: [Texts, Texts, Texts] = [{}, {}, {}]
  return {
    note: '{}',
    stoppedGuests: '',
    boot: 0,
    kernel: '1',
    way: 'kexec',
    isPinned: false,
    boots: true,
    says,
    has,
    kept,
  }
}

const fail = (stderr: string): CommandResult => ({ exit: 255, stdout: '', stderr: `${stderr}\n` })
const notImplemented = (call: string) => fail(`${call} is not implemented by this test double`)

/** The hosts whose name starts with "pve" are the nodes. `archive` has the package versions that they are offered. */
export function createMemoryCluster(names: readonly string[], guests: Guest[], archive: Texts = {}, start = 0) {
  const clock = instantClock(20_000, start)
  const hosts = Object.fromEntries(names.map((name) => [name, createHost()]))
  const nodes = names.filter((name) => name.startsWith('pve'))
  const byName = (name: string) => guests.find((guest) => guest.name === name)!
  const byId = (id = '') => guests.find(({ vmid }) => id.replace(/^\w+:/, '') === String(vmid))
  const state = {
    records: new Map<string, string>(),
    /** Such as "pve1 guests" and "pve1 keepalived.service". */
    holds: new Set<string>(),
    routers: new Set(nodes),
    haMaintenance: new Set<string>(),
  }
  const setup = {
    writesLeft: Infinity,
    bwlimit: 'migration=50000',
    /** The memory that each node can spare. */
    spareGiB: 16,
    busy: '',
    needsReboot: '',
    off: new Set<string>(),
    /** By their path below /etc/pve. */
    files: {} as Texts,
    /** By guest, an outdated status that the cluster's list has until the first guests of pve1 are shut down. */
    listedAs: {} as Texts,
    /** These are guests. The replica of one on pve1 is on pve2, and that of any other on pve1. */
    replicated: ['cache'],
    failingReplication: new Set<string>(),
    onboot: new Set<string>(),
    /** The guests that ignore a request to shut down, and those whose migration fails. */
    stubborn: new Set<string>(),
    stuck: new Set<string>(),
    /** By node, the cloud-init volumes that a failover has left there. */
    leftovers: {} as Record<string, string[]>,
  }
  /** `changes` has every changing command, and `done` only installations, migrations and reboots. */
  const log = { changes: [] as string[], done: [] as string[], pinnedPorts: [] as string[] }
  /** The node to which HA returns a guest. HA forgets that when it ignores the guest. */
  const fallbacks = new Map<number, string>()

  const interrupt = (name: string) => {
    if (name === 'nas' && guests.some(({ storage, status }) => storage === 'share' && status !== 'stopped'))
      throw new Error('nas stopped under its clients')
  }
  const listLeftovers = (node: string, { vmid }: Guest) =>
    (setup.leftovers[node] ?? []).filter((volume) => volume.includes(`vm-${vmid}-`))
  const move = (guest: Guest, to: string) => {
    if (listLeftovers(to, guest).some((volume) => guest.config.includes(volume)))
      throw new Error(`a volume of ${guest.name} already exists on ${to}`)
    if (guest.type === 'lxc' && guest.node !== to) interrupt(guest.name)
    guest.node = to
  }
  const isServed = (storage: string) => storage !== 'share' || byName('nas')?.status === 'running'
  const setPower = (guest: Guest, status: string) => {
    if (status === 'running' && !isServed(guest.storage)) throw new Error(`${guest.name} has no disk`)
    // Proxmox VE does not shut down a VM that is halted.
    if (!['running', 'stopped'].includes(guest.status)) return
    if (guest.status !== status) interrupt(guest.name)
    if (status === 'running' || !setup.stubborn.has(guest.name)) guest.status = status
  }
  const reboot = (host: string) => {
    interrupt(host)
    if (guests.some(({ node, status }) => node === host && status !== 'stopped'))
      throw new Error(`${host} is not empty`)
    hosts[host]!.boot += 1
    if (nodes.includes(host) && !state.holds.has(`${host} keepalived.service`)) state.routers.add(host)
    if (state.holds.has(`${host} guests`)) return
    for (const guest of guests) if (guest.node === host && setup.onboot.has(guest.name)) guest.status = 'running'
  }

  const runHaManager = ([verb, id, action, value = '']: readonly string[]) => {
    if (verb !== 'set' && id !== 'node-maintenance') return notImplemented(`ha-manager ${verb}`)
    const resource = byId(id)
    if (verb === 'set' && !resource?.hastate) return fail(`update resources config failed: no such resource '${id}'`)
    if (resource !== undefined) fallbacks.delete(Object.assign(resource, { hastate: value }).vmid)
    else if (nodes.includes(value)) state.haMaintenance[action === 'enable' ? 'add' : 'delete'](value)
    else return fail(`no such cluster node '${value}'`)
    const usable = nodes.filter((node) => !state.haMaintenance.has(node))
    for (const guest of guests.filter(({ hastate }) => hastate === 'started')) {
      const fallback = fallbacks.get(guest.vmid) ?? ''
      if (!usable.includes(guest.node)) {
        if (guest.config.startsWith('dev')) throw new Error('HA tried to migrate a device')
        fallbacks.set(guest.vmid, guest.node)
        move(guest, usable.at(-1)!)
      } else if (usable.includes(fallback)) move(guest, fallback)
    }
    return ''
  }
  const runGuestTool = (host: string, args: readonly string[]) => {
    const [tool, verb = '', id, to = ''] = args
    if (!['status', 'start', 'resume', 'migrate'].includes(verb)) return notImplemented(`${tool} ${verb}`)
    const guest = byId(id)
    const file = `nodes/${host}/${tool === 'pct' ? 'lxc' : 'qemu-server'}/${id}.conf`
    if (guest?.node !== host) return fail(`Configuration file '${file}' does not exist`)
    const isRunning = guest.status !== 'stopped'
    if (verb === 'status') return `status: ${guest.status}\n`
    if (verb === 'start')
      return isRunning ? fail(`${tool === 'pct' ? 'CT' : 'VM'} ${id} already running`) : setPower(guest, 'running')
    if (verb === 'resume') return void (guest.status = 'running')
    if (setup.stuck.has(guest.name) || (tool === 'pct' && isRunning && !args.includes('--restart')))
      return fail('migration aborted')
    log.done.push(args.join(' '))
    return move(guest, to)
  }
  const callApi = (host: string, [, verb, path = '', ...options]: readonly string[]) => {
    const [, node, subject] = /^\/nodes\/(\w+)\/(\w+)$/.exec(path) ?? []
    if (path === '/cluster/options') return { bwlimit: setup.bwlimit }
    if (path === '/cluster/resources')
      return guests.map((each) => ({
        ...each,
        status: setup.listedAs[each.name] ?? each.status,
        hastate: each.hastate || undefined,
      }))
    if (subject === 'status') return { memory: { total: (setup.spareGiB + 1) * 2 ** 30, used: 0 } }
    if (subject === 'tasks') return []
    const [, holder, listed] = /^\/nodes\/(\w+)\/storage\/(local|tank)\/content$/.exec(path) ?? []
    const owner = options[0] === '--vmid' ? byId(options[1]) : undefined
    if (holder !== undefined && owner !== undefined && owner.node !== holder)
      return listLeftovers(holder, owner)
        .filter((volid) => volid.startsWith(`${listed}:`))
        .map((volid) => ({ volid, vmid: owner.vmid }))
    if (subject === 'storage')
      return ['share', 'outside', 'local', 'vms', 'tank'].map((storage) => ({
        storage,
        active: Number(isServed(storage)),
        avail: 2 ** 40,
        total: 2 ** 41,
        type: storage === 'share' ? 'nfs' : 'dir',
        content: 'images,rootdir',
        shared: Number(storage === 'share'),
      }))
    const here = guests.filter((guest) => guest.node === node)
    if (subject === 'replication') {
      const job = { target: node === 'pve1' ? 'pve2' : 'pve1', last_sync: 1 }
      return here
        .filter(({ name }) => setup.replicated.includes(name))
        .map(({ name, vmid }) => ({
          ...job,
          id: `${vmid}-0`,
          guest: vmid,
          fail_count: Number(setup.failingReplication.has(name)),
        }))
    }
    if (verb !== 'create' || (subject !== 'startall' && subject !== 'stopall')) return notImplemented(path)
    if (host === 'pve1') setup.listedAs = {}
    for (const guest of options
      .at(-1)!
      .split(',')
      .flatMap((id) => here.filter((each) => each === byId(id)))) {
      // Proxmox VE passes the request on to HA, which keeps it.
      if (!['', 'ignored'].includes(guest.hastate)) guest.hastate = subject === 'stopall' ? 'stopped' : 'started'
      setPower(guest, subject === 'stopall' ? 'stopped' : 'running')
    }
    return ''
  }

  const runMaintenanceScript = (host: string, [verb = '', arg = 'guests']: readonly string[]) => {
    if (verb === 'record') state.records.set(host, arg)
    else if (verb === 'forget') state.records.delete(host)
    else state.holds[verb.startsWith('hold') ? 'add' : 'delete'](`${host} ${arg}`)
    if (verb.endsWith('_unit')) state.routers[verb.startsWith('hold') ? 'delete' : 'add'](host)
  }
  const runUpkeepScript = (name: string, [verb, arg]: readonly string[]) => {
    const host = hosts[name]!
    const newest = host.has['linux-image-2'] === undefined ? '1' : '2'
    const restart = host.boot === 0 && name === setup.needsReboot ? 'restart a package requires it' : ''
    if (verb === 'look')
      return `pin ${host.isPinned ? 'quorate' : 'nobody'} proxmox\nboot ${host.boot}\nkernel ${host.kernel} ${newest} ${host.way}\nnote ${host.note}\ntime ${clock.now() / 1000}\n${restart}\n${setup.busy}`
    const offered = nodes.includes(name) ? archive : {}
    if (verb === 'note') host.note = arg!
    if (verb === 'fetch' || verb === 'forget') host.kept = verb === 'fetch' ? { ...offered } : {}
    if (verb === 'keep_kernel' || (verb === 'pin' && arg === undefined)) host.isPinned = verb === 'pin'
    if (verb === 'pin' && arg !== undefined) log.pinnedPorts.push(`${name} ${arg}`)
    if (verb === 'install' && arg === undefined && newest === '1' && 'linux-image-2' in host.kept && !host.isPinned)
      throw new Error('an untried kernel became the default')
    if (verb === 'install') Object.assign(host.has, arg === undefined ? host.kept : { [arg]: host.kept[arg] })
    if (verb === 'restart') {
      reboot(name)
      Object.assign(host, { isPinned: host.isPinned || arg !== host.kernel, kernel: host.boots ? arg : host.kernel })
    }
    if (verb === 'install' || verb === 'restart') log.done.push(`${name} ${verb} ${arg ?? 'all'}`)
    const due = Object.entries(verb === 'pending_now' ? offered : host.kept).filter(([key, to]) => host.has[key] !== to)
    const origin = (key: string) => `Debian${key === 'tinc' ? '-Security' : ''}:13/stable [all]`
    return due
      .map(([key, to]) => (to === 'gone' ? `Remv ${key} [1]` : `Inst ${key} [1] (${to} ${origin(key)})`))
      .join('\n')
  }
  const readFile = (path: string) => {
    if (path === 'corosync.conf') return nodes.map((node) => `name: ${node}`).join('\n')
    const requests = [...state.haMaintenance].map((node) => [node, { maintenance: 1 }] as const)
    if (path === 'ha/manager_status') return JSON.stringify({ node_request: Object.fromEntries(requests) })
    return setup.files[path] ?? byId(/(\d+)\.conf$/.exec(path)?.[1])?.config ?? ''
  }
  const runShell = (host: string, [, , script = '', , ...words]: readonly string[]) => {
    const print = (files: readonly string[]) => files.map((file) => `\n==> ${file}\n${readFile(file)}\n`).join('')
    if (script.includes('stopped-guests'))
      return script.includes('cat ') ? hosts[host]!.stoppedGuests : void (hosts[host]!.stoppedGuests = words[0] ?? '')
    if (script.includes('lxc-ls'))
      return guests
        .filter(({ node, status }) => node === host && status === 'stopped')
        .map(({ type, vmid }) => `${type === 'lxc' ? 'pct' : 'qm'} ${vmid}\n`)
        .join('')
    if (script.includes('nodes/*/lxc'))
      return print(['corosync.conf', ...Object.keys(setup.files).filter((file) => !file.startsWith('ha/'))])
    if (script.includes('==> %s')) return print(words)
    return (script.includes('hold_guests') ? runMaintenanceScript : runUpkeepScript)(host, words)
  }
  const programs: Record<string, (host: string, args: readonly string[]) => unknown> = {
    sh: runShell,
    pct: runGuestTool,
    qm: runGuestTool,
    pvesh: callApi,
    'ha-manager': (_host, args) => runHaManager(args.slice(1)),
    pvesr: (_host, [, verb, job = '']) =>
      verb === 'schedule-now'
        ? void setup.failingReplication.delete(byId(job.replace('-0', ''))!.name)
        : notImplemented(`pvesr ${verb}`),
    systemctl: (host) => (state.routers.has(host) ? '' : fail('inactive')),
    /** A program without a package. Prints its version, or installs one. */
    program(host, [, version]) {
      if (version !== undefined) log.done.push(`${host} program ${(hosts[host]!.has['program'] = version)}`)
      return hosts[host]!.has['program'] ?? '1'
    },
  }
  const commands: HostCommandRunner = {
    query(host, args) {
      if (setup.off.has(host)) throw new Error(`${host} is off`)
      const program = programs[args[0]!]
      const reply = program === undefined ? notImplemented(args[0]!) : (program(host, args) ?? '')
      if (typeof reply === 'object' && 'exit' in reply) return Promise.resolve(reply as CommandResult)
      const more = hosts[host]?.says[args[4] ?? '']
      const stdout = `${typeof reply === 'string' ? reply : JSON.stringify(reply)}${more === undefined ? '' : `\n${more}`}`
      return Promise.resolve({ exit: more?.startsWith('E: ') === true ? 100 : 0, stdout, stderr: '' })
    },
    async run(host, args) {
      if ((setup.writesLeft -= 1) < 0) throw new SimulatedKillError()
      log.changes.push(`${host} ${(args[0] === 'sh' ? args.slice(4, 5) : args).join(' ')}`)
      const { exit, stdout, stderr } = await commands.query(host, args)
      return { exit, stdout: stdout + stderr.trim(), stderr: '' }
    },
  }
  /** Everything that a maintenance may change. */
  const describe = () => [
    ...guests.map(({ name, node, status, hastate }) => `${name} ${status} on ${node} ${hastate}`.trim()),
    ...Object.entries(state).map(([name, items]) => `${name}: ${[...items.keys()].toSorted().join(', ')}`),
  ]
  return { ...log, hosts, nodes, guests, byName, state, setup, archive, clock, commands, reboot, describe }
}
