/** Guests that a deployment has still to make: the cluster itself tells which there are. */
import type { NewGuest, PerHost } from '../../../../renderers/renderer.ts'
import type { Rendering, Way } from '../../bundle/rendering.ts'
import { refusedRun, FailureError } from '../../failure.ts'
import type { Backups } from '../cluster/backups.ts'
import type { GuestFact } from '../state/guest-facts.ts'
import type { Facts } from '../state/facts.ts'
import type { Survey } from '../state/survey.ts'

/** What is known of a guest that the lab says how to make. */
interface Known {
  readonly host: string
  readonly guest: NewGuest
  /** As a node that has it says; else as any does. Null where no node was asked. */
  readonly fact: GuestFact | null
}

export interface Asked {
  readonly target: Rendering
  /** Hosts that are left out. */
  readonly without: readonly string[]
  /** How hosts were reached until now. */
  readonly former: PerHost<Way>
  /** The newest backups of lost guests. Absent if no node was asked. */
  readonly backups?: Backups
}

/**
 * The survey, in which guests that are still to be made are no hosts that do not answer, but empty ones. Throws a FailureError (exit 4) for a guest that was
 * there and is gone, for one that is somebody else's, and for one that is neither there nor not there.
 */
export function withUnmade(seen: Survey, asked: Asked): Survey {
  const known = knownGuests(seen, asked)
  const unseen = known.filter(
    ({ host, guest, fact }) => fact === null && seen.facts.has(guest.node) && !seen.facts.has(host),
  )
  if (unseen.length > 0) throw notSeen(unseen)
  const changed = known.filter((each) => isAnother(each, seen, asked))
  if (changed.length > 0) throw another(changed, asked.former)
  const lost = known.filter((each) => isLost(each, asked.former))
  if (lost.length > 0) throw gone(lost, asked.backups ?? { newest: new Map(), silent: [] })
  const taken = known.filter(isSomebodyElses)
  if (taken.length > 0) throw takenBy(taken)
  const half = known.filter(({ fact }) => fact?.lock === 'create' && fact.note === 'making' && !fact.isMaking)
  if (half.length > 0) throw halfMade(half)
  const unmade = known.filter(({ fact }) => fact !== null && (fact.node === null || isUnfinished(fact)))
  if (unmade.length === 0) return seen
  refuseBare(unmade, asked.target)
  const names = new Set(unmade.map(({ host }) => host))
  const others = <T>(map: ReadonlyMap<string, T>) => new Map([...map].filter(([host]) => !names.has(host)))
  const facts = [...others(seen.facts), ...unmade.map(({ host }) => [host, blank(asked.target, host)] as const)]
  return {
    facts: new Map(facts.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    away: others(seen.away),
    answered: others(seen.answered),
  }
}

/** Guests that existed, and that no node has any more. */
export function lostGuests(seen: Survey, asked: Asked): PerHost<NewGuest> {
  const lost = knownGuests(seen, asked).filter((each) => isLost(each, asked.former))
  return Object.fromEntries(lost.map(({ host, guest }) => [host, guest]))
}

function knownGuests({ facts }: Survey, { target, without }: Asked): readonly Known[] {
  const said = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return Object.entries(target.guests ?? {}).flatMap(([host, guest]) => {
    if (without.includes(host)) return []
    const own = said.filter(({ vmid }) => vmid === guest.vmid)
    const fact = own.find(({ isMaking }) => isMaking) ?? own.find(({ node }) => node !== null) ?? own[0] ?? null
    return [{ host, guest, fact }]
  })
}

function isUnfinished({ note }: GuestFact): boolean {
  return note === 'making' || note === 'stopped'
}

/** Where nothing said how to make it, it had to be there. */
function isLost({ host, fact }: Known, former: PerHost<Way>): boolean {
  const was = former[host]
  const had = was !== undefined && was.guest === undefined
  return fact !== null && fact.node === null && (fact.note === 'made' || (fact.note === null && had))
}

/** It had another number, or is to turn from a container into a VM: that would be another guest, beside the old one. */
function isAnother({ host, guest, fact }: Known, seen: Survey, { former, without }: Asked): boolean {
  const was = former[host]?.guest
  const differs = was !== undefined && (was.vmid !== guest.vmid || was.tool !== guest.tool)
  const isOther = differs && (without.length > 0 || !wasNeverCreated(host, was.vmid, seen))
  return isOther || (fact?.tool != null && fact.note !== null && fact.tool !== guest.tool)
}

/** An earlier run was refused before it created the guest, so the lab may still choose another VMID for it. */
function wasNeverCreated(host: string, vmid: number, { facts }: Survey): boolean {
  const guests = [...facts.values()].flatMap((each) => each.guests ?? [])
  return !facts.has(host) && !guests.some((fact) => fact.vmid === vmid && fact.note !== null)
}

function another(changed: readonly Known[], former: PerHost<Way>): FailureError {
  const each = changed.map(({ host, guest, fact }) => {
    const was = former[host]?.guest ?? { vmid: guest.vmid, tool: fact?.tool ?? guest.tool }
    return `${host} is ${kindOf(was)}, and cannot turn into ${kindOf(guest)}`
  })
  const names = changed.map(({ host }) => host).join(', ')
  return refusedRun(
    'guest-conflict',
    each.join('; '),
    names,
    `leave its number and type as they were; or, for a new guest beside the old one, give the new one a name of its own`,
  )
}

/** What quorate made has whatever name people gave it since. */
function isSomebodyElses({ host, fact }: Known): boolean {
  if (fact === null || fact.node === null || fact.note !== null) return false
  // As an import calls it: by the first part of its name, or by its number where it has none.
  const called = fact.name?.split('.')[0]?.toLowerCase() ?? `guest-${fact.vmid}`
  return called !== host
}

/** A node says nothing of guests while its /etc/pve is not mounted. */
function notSeen(unseen: readonly Known[]): FailureError {
  const nodes = [...new Set(unseen.map(({ guest }) => guest.node))].join(', ')
  const names = unseen.map(({ host }) => host).join(', ')
  return refusedRun(
    'pmxcfs-unavailable',
    `${names} cannot be reached, and nobody can tell whether it exists: /etc/pve is not mounted on ${nodes}`,
    nodes,
    `on ${nodes}: systemctl status pve-cluster; when it runs again, deploy again`,
  )
}

function gone(lost: readonly Known[], backups: Backups): FailureError {
  const names = lost.map(({ host }) => host).join(', ')
  const ids = lost.map(({ guest }) => guest.vmid)
  const restore = lost.map(({ guest }) => restoring(guest, backups))
  return refusedRun(
    'guest-missing',
    `${lost.map(({ host, guest }) => `${host} (${kindOf(guest)})`).join(', ')} existed, and no node has ${lost.length === 1 ? 'it' : 'them'} any more: quorate does not make a guest anew and empty`,
    names,
    `${restore.join('; ')}; and deploy again; where a new and empty one is wanted, on any node: rm -f ${ids.map((id) => `/etc/pve/quorate/guests/${id}`).join(' ')}`,
  )
}

/** Without --storage, pct restores to "local", which holds no containers on an installed node. */
function restoring({ tool, vmid, node, storage }: NewGuest, { newest, silent }: Backups): string {
  const backup = newest.get(String(vmid))
  const unasked =
    silent.length === 0 ? '' : ` (these could not be asked, and may have a newer one: ${silent.join('; ')})`
  if (backup === undefined)
    return `restore its newest backup; none was found${unasked}: pvesm list STORAGE --vmid ${vmid}`
  const command = tool === 'pct' ? `pct restore ${vmid} ${backup.volume}` : `qmrestore ${backup.volume} ${vmid}`
  const target = storage === undefined ? '' : ` --storage ${storage}`
  return `restore its newest backup${unasked}: on ${backup.on ?? node}: ${command}${target} && ${tool} start ${vmid}`
}

/** Guests that a node has and that need not be created or started, whether or not they hold files of the lab. */
export function existingGuests(facts: ReadonlyMap<string, Facts>, { guests = {} }: Rendering): readonly string[] {
  const all = [...facts.values()].flatMap((each) => each.guests ?? [])
  const vmids = new Set(all.filter((fact) => fact.node !== null && !isUnfinished(fact)).map(({ vmid }) => vmid))
  return Object.entries(guests).flatMap(([host, { vmid }]) => (vmids.has(vmid) ? [host] : []))
}

function takenBy(taken: readonly Known[]): FailureError {
  const names = taken.map(({ host }) => host).join(', ')
  const each = taken.map(
    ({ host, guest, fact }) =>
      `${kindOf(guest)}, which ${host} is to be, is "${fact?.name ?? 'without a name'}" on ${fact?.node}`,
  )
  return refusedRun(
    'guest-conflict',
    each.join('; '),
    names,
    `give ${names} another number in guests/${taken[0]?.host}.yaml (quorate next vmid), or, where it is the same guest, the same name on its node`,
  )
}

function halfMade(half: readonly Known[]): FailureError {
  const names = half.map(({ host }) => host).join(', ')
  const ways = half.map(
    ({ guest: { tool, vmid }, fact }) => `on ${fact?.node}: ${tool} unlock ${vmid} && ${tool} destroy ${vmid}`,
  )
  return refusedRun(
    'guest-half-created',
    `${names} was being made when its node went down, and is half made`,
    names,
    `remove what there is, which nobody has used yet: ${ways.join('; ')}; then deploy again`,
  )
}

export function kindOf({ tool, vmid }: Pick<NewGuest, 'tool' | 'vmid'>): string {
  return `${tool === 'pct' ? 'container' : 'VM'} ${vmid}`
}

/** Nobody could install anything on a guest before it is there, and the run would break off in the middle. */
function refuseBare(unmade: readonly Known[], { hosts, packages }: Rendering): void {
  if (packages === 'install') return
  const lacking = unmade.flatMap(({ host }) => {
    const names = hosts[host]?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
    return names.length === 0 ? [] : [{ host, names: [...new Set(names)].toSorted() }]
  })
  if (lacking.length === 0) return
  throw refusedRun(
    'prerequisite-missing',
    lacking.map(({ host, names }) => `${host} is to be made, and will need ${names.join(', ')}`).join('; '),
    lacking.map(({ host }) => host).join(', '),
    'write  packages: install  in lab/lab.yaml, and deploy again',
  )
}

/** What a guest says that is not there. */
function blank({ hosts }: Rendering, host: string): Facts {
  const bundle = hosts[host]
  const paths = bundle?.parts.flatMap(({ files }) => files.map(({ path }) => path)) ?? []
  return {
    host,
    root: '/',
    clock: { uptimeSeconds: 0, boot: '' },
    fence: 0,
    lease: null,
    manifest: null,
    deployed: null,
    generations: [],
    freeKib: Infinity,
    debian: bundle?.debian === undefined ? '' : String(bundle.debian),
    interfacesNew: false,
    ha: 'none',
    canDisarm: false,
    pve: null,
    managed: [],
    paths: Object.fromEntries(paths.map((path) => [path, { kind: 'absent' }])),
    texts: {},
    missing: [],
    serials: {},
    keys: {},
    unmade: true,
  }
}
