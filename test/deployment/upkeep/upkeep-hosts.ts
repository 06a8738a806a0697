/** The demo's lab as values that answer upkeep's commands: a stand-in for its order and its memory. Real hosts are in test/twin/machines/inside/upkeep.ts. */
import type { UpkeepRequest } from '../../../scripts/lib/deployment/upkeep/request.ts'
import { upkeep } from '../../../scripts/lib/deployment/upkeep/upkeep.ts'
import { variant } from '../../analysis/variant.ts'
import { hastyClock } from '../labs/stand-in-cluster.ts'

export const demo = await variant()
export const sunday = Date.parse('2026-01-04T03:00:00Z')
export class Killed extends Error {}
type Versions = Record<string, string>
const none = (): Versions => ({})

export function upkeepHosts(archive: Versions) {
  const clock = hastyClock(20_000, sunday)
  const hosts = Object.fromEntries(
    Object.keys(demo.lab.hosts).map((name) => [
      name,
      {
        note: '{}',
        boot: 0,
        kernel: '1',
        way: 'kexec',
        isPinned: false,
        boots: true,
        /** What it prints besides, by verb. */
        says: none(),
        has: none(),
        kept: none(),
      },
    ]),
  )
  /** 110 is in HA's care, 111 has a copy on pve2, and 112 is off. */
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

  const script = (name: string, [verb, word]: readonly string[]): string => {
    const host = hosts[name]!
    const newest = host.has['linux-image-2'] === undefined ? '1' : '2'
    if (verb === 'look')
      return `pin ${host.isPinned ? 'quorate' : 'nobody'} proxmox\nboot ${host.boot}\nkernel ${host.kernel} ${newest} ${host.way}\nnote ${host.note}\ntime ${clock.now() / 1000}`
    const offered = name.startsWith('pve') ? archive : {}
    if (verb === 'note') host.note = word!
    if (verb === 'fetch' || verb === 'forget') host.kept = verb === 'fetch' ? { ...offered } : {}
    if (verb === 'keep_kernel') host.isPinned = false
    if (verb === 'pin' && word === undefined) host.isPinned = true
    if (verb === 'pin' && word !== undefined) state.pinnedPorts.push(`${name} ${word}`)
    if (verb === 'install' && word === undefined && newest === '1' && 'linux-image-2' in host.kept && !host.isPinned)
      throw new Error('an untried kernel became the default')
    if (verb === 'install') Object.assign(host.has, word === undefined ? host.kept : { [word]: host.kept[word] })
    if (verb === 'restart') {
      if (guests.some(({ node, status }) => node === name && status === 'running'))
        throw new Error('restarted under its guests')
      Object.assign(host, { boot: host.boot + 1, isPinned: true, kernel: host.boots ? word : host.kernel })
    }
    if (verb === 'install' || verb === 'restart') state.done.push(`${name} ${verb} ${word ?? 'all'}`)
    const due = Object.entries(verb === 'pending_now' ? offered : host.kept).filter(([key, to]) => host.has[key] !== to)
    return due
      .map(([key, to]) =>
        to === 'gone'
          ? `Remv ${key} [1]`
          : `Inst ${key} [1] (${to} Debian${key === 'tinc' ? '-Security' : ''}:13/stable [all])`,
      )
      .join('\n')
  }
  const proxmox = (words: readonly string[]): unknown => {
    const [, verb, path = '', to] = words
    for (const guest of guests) {
      if (verb === 'crm-command' && guest.vmid === 110) guest.node = to === 'enable' ? 'pve3' : 'pve1'
      if (verb === 'migrate' && path === String(guest.vmid)) guest.node = to!
      if (verb === 'create' && words.at(-1)?.includes(String(guest.vmid)) === true)
        guest.status = path.endsWith('stopall') ? 'stopped' : 'running'
    }
    if (verb === 'migrate') state.done.push(words.join(' '))
    if (path === '/nodes/pve1/replication') return state.jobs
    return path === '/cluster/resources' ? guests : { bwlimit: state.bwlimit, memory: { total: 2 ** 34, used: 0 } }
  }
  const answer = (host: string, words: readonly string[]) => {
    if (words[0] !== 'program') return words[0] === 'sh' ? script(host, words.slice(4)) : JSON.stringify(proxmox(words))
    if (words[1] !== undefined) state.done.push(`${host} program ${(hosts[host]!.has['program'] = words[1])}`)
    return hosts[host]!.has['program'] ?? '1'
  }
  const ask = (host: string, words: readonly string[]) => {
    const more = hosts[host]?.says[words[4] ?? '']
    const stdout = `${answer(host, words)}${more === undefined ? '' : `\n${more}`}`
    return Promise.resolve({ exit: more?.startsWith('E: ') === true ? 100 : 0, stdout, stderr: '' })
  }
  const run = (more: Partial<UpkeepRequest> = {}) =>
    upkeep({
      lab: demo.lab,
      target: demo.rendering,
      clock,
      programs: [],
      apply: true,
      only: [],
      without: [],
      acceptOutage: [],
      own: [],
      fresh: false,
      unattended: false,
      postponeRestarts: false,
      powerSwitchTried: false,
      backupFirst: false,
      tell: () => {},
      commands: {
        ask,
        run: (host, words) => ((state.writesLeft -= 1) < 0 ? Promise.reject(new Killed()) : ask(host, words)),
      },
      unhealthy: (_groups, lost) => {
        const isDown = (name: string) =>
          hosts[name]?.has['tinc'] === 'bad' ||
          guests.some(({ vmid, status }) => vmid === demo.lab.hosts[name]?.guest?.vmid && status !== 'running')
        return Promise.resolve(Object.keys(hosts).find((name) => isDown(name) && !lost.includes(name)) ?? null)
      },
      ...more,
    })
  return { hosts, guests, state, clock, archive, run }
}
