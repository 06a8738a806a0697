/**
 * In-memory hosts of the demo lab that respond to upkeep's commands, to test its ordering and saved state. Tests with
 * real hosts are in test/twin/machines/inside/upkeep.ts.
 */
import type { RollingUpdateRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { runRollingHostUpdate } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { instantClock } from '../labs/fake-cluster.ts'

export const upkeepDemoLab = await renderVariant()
export const sundayNightMs = Date.parse('2026-01-04T03:00:00Z')
export class SimulatedKillError extends Error {}
type Versions = Record<string, string>
const none = (): Versions => ({})

export function createFakeUpkeepHosts(archive: Versions) {
  const clock = instantClock(20_000, sundayNightMs)
  const hosts = Object.fromEntries(
    Object.keys(upkeepDemoLab.lab.hosts).map((name) => [
      name,
      {
        note: '{}',
        boot: 0,
        kernel: '1',
        way: 'kexec',
        isPinned: false,
        boots: true,
        /** Extra output, by verb. */
        says: none(),
        has: none(),
        kept: none(),
      },
    ]),
  )
  /** 110 is managed by HA, 111 has a replica on pve2, and 112 is stopped. */
  const guests = [101, 102, 110, 111, 112].map((vmid) => ({
    vmid,
    type: 'lxc',
    node: vmid === 102 ? 'pve2' : 'pve1',
    status: vmid === 112 ? 'stopped' : 'running',
    hastate: vmid === 110 ? 'started' : '',
  }))
  const replica = { id: '111-0', guest: 111, target: 'pve2', last_sync: 1, fail_count: 0 }
  const state = {
    bwlimit: 'migration=50000',
    writesLeft: Infinity,
    done: [] as string[],
    pinnedPorts: [] as string[],
    jobs: [replica],
  }

  const script = (name: string, [verb, arg]: readonly string[]): string => {
    const host = hosts[name]!
    const newest = host.has['linux-image-2'] === undefined ? '1' : '2'
    if (verb === 'look')
      return `pin ${host.isPinned ? 'quorate' : 'nobody'} proxmox\nboot ${host.boot}\nkernel ${host.kernel} ${newest} ${host.way}\nnote ${host.note}\ntime ${clock.now() / 1000}`
    const offered = name.startsWith('pve') ? archive : {}
    if (verb === 'note') host.note = arg!
    if (verb === 'fetch' || verb === 'forget') host.kept = verb === 'fetch' ? { ...offered } : {}
    if (verb === 'keep_kernel') host.isPinned = false
    if (verb === 'pin' && arg === undefined) host.isPinned = true
    if (verb === 'pin' && arg !== undefined) state.pinnedPorts.push(`${name} ${arg}`)
    if (verb === 'install' && arg === undefined && newest === '1' && 'linux-image-2' in host.kept && !host.isPinned)
      throw new Error('an untried kernel became the default')
    if (verb === 'install') Object.assign(host.has, arg === undefined ? host.kept : { [arg]: host.kept[arg] })
    if (verb === 'restart') {
      if (guests.some(({ node, status }) => node === name && status === 'running'))
        throw new Error('restarted under its guests')
      Object.assign(host, { boot: host.boot + 1, isPinned: true, kernel: host.boots ? arg : host.kernel })
    }
    if (verb === 'install' || verb === 'restart') state.done.push(`${name} ${verb} ${arg ?? 'all'}`)
    const due = Object.entries(verb === 'pending_now' ? offered : host.kept).filter(([key, to]) => host.has[key] !== to)
    return due
      .map(([key, to]) =>
        to === 'gone'
          ? `Remv ${key} [1]`
          : `Inst ${key} [1] (${to} Debian${key === 'tinc' ? '-Security' : ''}:13/stable [all])`,
      )
      .join('\n')
  }
  const proxmox = (args: readonly string[]): unknown => {
    const [, verb, path = '', to] = args
    for (const guest of guests) {
      if (verb === 'crm-command' && guest.vmid === 110) guest.node = to === 'enable' ? 'pve3' : 'pve1'
      if (verb === 'migrate' && path === String(guest.vmid)) guest.node = to!
      if (verb === 'create' && args.at(-1)?.includes(String(guest.vmid)) === true)
        guest.status = path.endsWith('stopall') ? 'stopped' : 'running'
    }
    if (verb === 'migrate') state.done.push(args.join(' '))
    if (path.endsWith('/replication')) return path === '/nodes/pve1/replication' ? state.jobs : []
    if (path.endsWith('/tasks')) return []
    if (path.endsWith('/storage')) return ['vms', 'tank'].map((storage) => ({ storage, active: 1, avail: 2 ** 40 }))
    return path === '/cluster/resources' ? guests : { bwlimit: state.bwlimit, memory: { total: 2 ** 34, used: 0 } }
  }
  const respond = (host: string, args: readonly string[]) => {
    if (args.includes('storage.cfg')) return `\n==> ${args.slice(4).join('\n\n==> ')}\n`
    if (args[1] === 'status') return `status: ${guests.find(({ vmid }) => String(vmid) === args[2])?.status}`
    if (args[0] !== 'program') return args[0] === 'sh' ? script(host, args.slice(4)) : JSON.stringify(proxmox(args))
    if (args[1] !== undefined) state.done.push(`${host} program ${(hosts[host]!.has['program'] = args[1])}`)
    return hosts[host]!.has['program'] ?? '1'
  }
  const ask = (host: string, args: readonly string[]) => {
    const more = hosts[host]?.says[args[4] ?? '']
    const stdout = `${respond(host, args)}${more === undefined ? '' : `\n${more}`}`
    return Promise.resolve({ exit: more?.startsWith('E: ') === true ? 100 : 0, stdout, stderr: '' })
  }
  const run = (more: Partial<RollingUpdateRequest> = {}) =>
    runRollingHostUpdate({
      lab: upkeepDemoLab.lab,
      target: upkeepDemoLab.rendering,
      clock,
      programs: [],
      apply: true,
      only: [],
      without: [],
      acceptOutage: [],
      deployerHosts: [],
      fresh: false,
      unattended: false,
      postponeRestarts: false,
      powerSwitchTried: false,
      backupFirst: false,
      reportProgress: () => {},
      commands: {
        query: ask,
        run: (host, args) => ((state.writesLeft -= 1) < 0 ? Promise.reject(new SimulatedKillError()) : ask(host, args)),
      },
      findUnitObstacles: () => Promise.resolve([]),
      checkGroupHealth: (_groups, lost) => {
        const isDown = (name: string) =>
          hosts[name]?.has['tinc'] === 'bad' ||
          guests.some(({ vmid, status }) => vmid === upkeepDemoLab.lab.hosts[name]?.guest?.vmid && status !== 'running')
        return Promise.resolve(Object.keys(hosts).find((name) => isDown(name) && !lost.includes(name)) ?? null)
      },
      ...more,
    })
  return { hosts, guests, state, clock, archive, run, commands: { query: ask } }
}
