/** Finds in the hosts' facts the work that a command has begun and not finished. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts, LabFacts } from '../state/facts.ts'
import { collectStartedRelocations } from '../state/guest-edits.ts'
import { unique, filterValues } from '../../../../renderers/shared/collections.ts'
import {
  listHaVmids,
  parseFailedRun,
  DamagedMaintenanceError,
  maintenanceRecordPath,
  type FailedDeploymentRecord,
  type MaintenanceRecord,
} from './records.ts'
import { parseLeftOutRecord } from './left-out-record.ts'
import { isBeingCreated, isRestoreUnfinished, listGuestStates, listGuestStatesOnHost } from '../state/guest-state.ts'

export type OpenWorkKind =
  | 'shutdown'
  | 'maintenance'
  | 'update'
  | 'noout'
  | 'stopped-guests'
  | 'creation'
  | 'recovery'
  | 'relocation'
  | 'destruction'
  | 'failed-run'
  | 'application'

export interface OpenWork {
  readonly kind: OpenWorkKind
  /** The hosts that the work is about. */
  readonly hosts: readonly string[]
  /** The hosts that have reported its record. */
  readonly recordedOn: readonly string[]
  /** The guests that it may have left shut down, by their name in the lab or else by VMID. */
  readonly down: readonly string[]
  /** The VMIDs of the guests that HA may ignore until it is finished. */
  readonly ignoredByHa: readonly number[]
  readonly what: string
  /** The command that finishes it. */
  readonly command: string
  /** Set for a maintenance whose end has begun, so that its node is no longer safe to power off. */
  readonly isEnding?: true
  /** Set for a creation that its node is still working on, although the run that began it may have ended. */
  readonly isRunning?: true
}

const deployCommand = 'quorate deploy --apply'

/** In an order in which it can be finished. */
export function listOpenWork(facts: LabFacts, target: LabRendering): readonly OpenWork[] {
  return [
    ...listShutdown(facts),
    ...listMaintenance(facts, target),
    ...[...facts.values()].flatMap((fact) => listWorkOfHost(fact, facts, target)),
    ...[...facts.values()].flatMap((fact) => listCreations(fact, facts, target)),
    ...listWorkOfGuests(facts, target),
    ...listDestructions(facts),
    ...listFailedRun(facts),
    ...[...facts.values()].flatMap(listLeftOutApplications),
  ]
}

/** The maintenance of `host`, or of the node that it is down with. */
export function findMaintenanceOf(list: readonly OpenWork[], host: string): OpenWork | undefined {
  return list.find(({ kind, hosts, down }) => kind === 'maintenance' && (hosts.includes(host) || down.includes(host)))
}

/** The quoted commands that bring `host` up to date. A deployment skips it during a maintenance. */
export function formatCommandsToDeploy(list: readonly OpenWork[], host: string): string {
  const work = findMaintenanceOf(list, host)
  return work === undefined ? `"${deployCommand}"` : `"${work.command}" and then "${deployCommand}"`
}

/** Returns a remedy for each of `hosts` that is down for maintenance. */
export function adviseOnDownHosts(list: readonly OpenWork[], hosts: Iterable<string>): ReadonlyMap<string, string> {
  const remedies = new Map<string, string>()
  for (const host of hosts) {
    const work = findMaintenanceOf(list, host)
    if (work !== undefined) remedies.set(host, `${work.what}, so run "${work.command}"`)
  }
  return remedies
}

export function formatUpkeepCommand(only: readonly string[]): string {
  return only.length === 0 ? 'quorate upkeep --apply' : `quorate upkeep --only ${only.join(' ')} --apply`
}

function createEntry(kind: OpenWorkKind, hosts: readonly string[], what: string, command: string): OpenWork {
  return { kind, hosts, recordedOn: hosts, down: [], ignoredByHa: [], what, command }
}

function listHostsWhere(facts: LabFacts, matches: (fact: HostFacts) => boolean): readonly string[] {
  return [...facts.values()].filter(matches).map(({ host }) => host)
}

function listShutdown(facts: LabFacts): readonly OpenWork[] {
  const hosts = listHostsWhere(facts, ({ isShuttingDown }) => isShuttingDown === true)
  const what = `a shutdown of the lab is running or has stopped halfway on ${hosts.join(', ')}`
  return hosts.length === 0 ? [] : [createEntry('shutdown', hosts, what, 'quorate startup --apply')]
}

function listMaintenance(facts: LabFacts, target: LabRendering): readonly OpenWork[] {
  const record = findMaintenance(facts, target.hosts)
  if (record === undefined) return []
  const { node, down } = record
  const command = `quorate maintenance end ${node} --apply`
  const entry: OpenWork = {
    ...createEntry('maintenance', [node], `${node} is in maintenance`, command),
    recordedOn: listHostsWhere(facts, ({ maintenance }) => maintenance !== undefined),
    down,
    ignoredByHa: listHaVmids(record),
  }
  return [record.state === 'ending' ? { ...entry, isEnding: true } : entry]
}

/** A host with such a record has no facts. The entry is needed only if no other node has a copy. */
export function listDamagedMaintenance(inspection: {
  readonly facts: LabFacts
  readonly reachableErrors: ReadonlyMap<string, Error>
}): readonly OpenWork[] {
  const errors = [...inspection.reachableErrors]
  const hosts = errors.flatMap(([host, error]) => (error instanceof DamagedMaintenanceError ? [host] : []))
  if (hosts.length === 0 || [...inspection.facts.values()].some(({ maintenance }) => maintenance !== undefined))
    return []
  const what = `the record of a maintenance is damaged on ${hosts.join(', ')}; remove it there only if no node is in maintenance`
  return [createEntry('maintenance', hosts, what, `rm ${maintenanceRecordPath}`)]
}

function listWorkOfHost(fact: HostFacts, facts: LabFacts, target: LabRendering): readonly OpenWork[] {
  const { host, upkeepNoout } = fact
  const upkeepCommand = formatUpkeepCommand([host])
  const withGuests = (kind: 'update' | 'stopped-guests', what: string, command: string): OpenWork => {
    const { drained = [], dependants = [], ignoredByHa = [], isDamaged } = fact.recordedGuests?.[kind] ?? {}
    const staying = drained.filter((vmid) => (locateGuests(facts).get(vmid) ?? host) === host)
    const down = unique([...staying, ...dependants]).map((vmid) => nameGuest(target, vmid))
    const entry = createEntry(kind, [host], isDamaged ? `${what}, and its record is damaged` : what, command)
    return { ...entry, down, ignoredByHa }
  }
  const list: OpenWork[] = []
  if (fact.isUpkeepOpen) list.push(withGuests('update', `the update of ${host} is unfinished`, upkeepCommand))
  if (upkeepNoout !== undefined) {
    const what = `on ${host}, upkeep has set noout on ${upkeepNoout.join(', ')}, so Ceph does not rebuild their data while they are down`
    list.push(createEntry('noout', [host], what, upkeepCommand))
  }
  if (fact.hasStoppedGuests) {
    const what = `${host} has yet to start the guests that were shut down for the restart of a storage server`
    list.push(withGuests('stopped-guests', what, deployCommand))
  }
  return list
}

/** No command finishes the creation of a guest that has left the lab, but its node may still be about to start it. */
function listCreations(fact: HostFacts, facts: LabFacts, target: LabRendering): readonly OpenWork[] {
  const { host, runningCreations = [] } = fact
  const createFor = (what: string) => createEntry('creation', [host], what, deployCommand)
  const list = runningCreations.map((vmid): OpenWork => {
    return { ...createFor(`the creation of ${nameGuest(target, vmid)} is running on ${host}`), isRunning: true }
  })

  for (const { vmid, node } of listGuestStatesOnHost(fact).filter(isBeingCreated)) {
    if (node !== host) continue
    const name = nameGuest(target, vmid)
    const isRunning = [...facts.values()].some((each) => each.runningCreations?.includes(vmid))
    if (!isRunning && target.hosts[name] !== undefined)
      list.push(createFor(`the creation of ${name} on ${host} is not finished`))
  }
  return list
}

/** No command finishes the recovery of a guest that has left the lab. */
function listWorkOfGuests(facts: LabFacts, target: LabRendering): readonly OpenWork[] {
  const list: OpenWork[] = []
  for (const state of listGuestStates(facts)) {
    const isDown = isRestoreUnfinished(state)
    if (!isDown && state.kind !== 'restored') continue
    const { vmid, recovery } = state
    const name = nameGuest(target, vmid)
    if (target.hosts[name] === undefined) continue
    const entry = isDown
      ? createEntry('recovery', [name], `the restore of ${name} is not finished`, `quorate restore ${name} --apply`)
      : createEntry('recovery', [name], `${name} is restored, but not up to date`, deployCommand)
    list.push({
      ...entry,
      recordedOn: listHostsWithRecord(facts, vmid, 'recovery'),
      down: isDown ? [name] : [],
      ignoredByHa: isDown && recovery?.pausesHa === true ? [vmid] : [],
    })
  }
  for (const vmid of collectStartedRelocations(facts).keys()) {
    const name = nameGuest(target, vmid)
    list.push({
      ...createEntry('relocation', [name], `the migration or rename of ${name} is not finished`, deployCommand),
      recordedOn: listHostsWhere(facts, ({ relocations = [] }) => relocations.some((each) => each.vmid === vmid)),
    })
  }
  return list
}

/** The host is the guest's node, which a timer may tell to start the guest again. */
function listDestructions(facts: LabFacts): readonly OpenWork[] {
  return listGuestStates(facts).flatMap(({ kind, vmid, node, destruction }) => {
    if (kind !== 'destroying') return []
    const { name, wasRunning, references } = destruction.record
    const what = `the destruction of ${name} is not finished`
    return {
      ...createEntry('destruction', [node ?? destruction.recordedOn], what, deployCommand),
      recordedOn: listHostsWithRecord(facts, vmid, 'destruction'),
      down: wasRunning === true && node !== null ? [name] : [],
      ignoredByHa: references?.ha === undefined ? [] : [vmid],
    }
  })
}

function listHostsWithRecord(facts: LabFacts, vmid: number, work: 'recovery' | 'destruction'): readonly string[] {
  const hasRecord = (fact: HostFacts) =>
    listGuestStatesOnHost(fact).some((state) => state.vmid === vmid && state[work] !== undefined)
  return listHostsWhere(facts, hasRecord)
}

function listFailedRun(facts: LabFacts): readonly OpenWork[] {
  const last = findLastFailedDeployment([...facts.values()])
  const listHostsWith = (fence: number | undefined) =>
    listHostsWhere(facts, ({ failedRunRecord: text }) => text !== undefined && parseFailedRun(text)?.fence === fence)
  if (last !== null) {
    const what = `the deployment of ${last.commit.slice(0, 7)} failed, and its cause must be corrected`
    return [createEntry('failed-run', listHostsWith(last.fence), what, deployCommand)]
  }
  const damaged = listHostsWith(undefined)
  const what = `the record of a failed deployment is damaged on ${damaged.join(', ')}, and can be removed there`
  return damaged.length === 0 ? [] : [createEntry('failed-run', damaged, what, 'rm /var/lib/quorate/failed')]
}

function listLeftOutApplications({ host, leftOutRecord }: HostFacts): readonly OpenWork[] {
  const marks = parseLeftOutRecord(leftOutRecord).filter(({ failedOn }) => failedOn === undefined)
  return marks.map(({ name, what, isRetried, revert = [] }) => {
    const commits = revert.map(({ commit }) => commit.slice(0, 7)).join(', ') || 'that change'
    const state = isRetried === true ? 'is held' : 'has failed, and is left out'
    const text = `the change of ${name} on ${host} ${state} (${what}); ${isRetried === true ? 'remove that cause' : 'correct'} or revert ${commits} first`
    return createEntry('application', [host], text, deployCommand)
  })
}

function nameGuest({ guestOrder = [] }: LabRendering, vmid: number): string {
  return guestOrder.find((guest) => guest.vmid === vmid)?.name ?? String(vmid)
}

/** The node of each guest that the inspection has asked about, by VMID. */
function locateGuests(facts: ReadonlyMap<string, Pick<HostFacts, 'guests'>>): ReadonlyMap<number, string> {
  const reported = [...facts.values()].flatMap((fact) => fact.guests ?? [])
  return new Map(reported.flatMap((guest) => (guest.node === null ? [] : [[guest.vmid, guest.node]])))
}

type MaintenanceFacts = ReadonlyMap<string, Pick<HostFacts, 'maintenance'>>

/** The node's own copy comes first. */
export function listMaintenanceCopies(facts: MaintenanceFacts, node: string): readonly MaintenanceRecord[] {
  const copies = [facts.get(node), ...facts.values()].flatMap((fact) => fact?.maintenance ?? [])
  return copies.filter((copy) => copy.node === node)
}

/**
 * Returns the record of the node among `hosts` that is in maintenance. A node's own copy is written first and removed
 * last, so the other copies count only while that node does not answer.
 */
export function findMaintenance(facts: MaintenanceFacts, hosts: object): MaintenanceRecord | undefined {
  let copy: MaintenanceRecord | undefined
  for (const [host, { maintenance }] of facts) {
    if (maintenance === undefined || !Object.hasOwn(hosts, maintenance.node)) continue
    if (maintenance.node === host) return maintenance
    if (!facts.has(maintenance.node)) copy ??= maintenance
  }
  return copy
}

/** Returns the node, and the lab's guests that were stopped with it, are on it, or have yet to be created on it. */
export function listHostsDownForMaintenance(
  { node, down }: MaintenanceRecord,
  facts: ReadonlyMap<string, Pick<HostFacts, 'guests'>>,
  { hosts, guests = {} }: LabRendering,
): readonly string[] {
  const currentNodes = locateGuests(facts)
  const onNode = filterValues(guests, (guest) => (currentNodes.get(guest.vmid) ?? guest.node) === node)
  return unique([node, ...down, ...Object.keys(onNode)]).filter((host) => Object.hasOwn(hosts, host))
}

/** The record of the last failed run. Returns null if there is none, or if anything has been deployed since. */
export function findLastFailedDeployment(facts: readonly HostFacts[]): FailedDeploymentRecord | null {
  const all = facts.flatMap(({ failedRunRecord: text }) => (text === undefined ? [] : (parseFailedRun(text) ?? [])))
  const last = all.toSorted((a, b) => b.fence - a.fence)[0]
  if (last === undefined) return null
  const generations = facts.flatMap((fact) => fact.generations)
  return generations.every(({ name }) => Number(name.slice(0, name.indexOf('-'))) <= last.fence) ? last : null
}

/** Returns the VMIDs of the guests that HA may ignore until the unfinished work on any of the hosts has ended. */
export function listIgnoredHaGuests(facts: LabFacts, maintenance: MaintenanceRecord | undefined): readonly number[] {
  const records = [...facts.values()].flatMap(({ recordedGuests = {} }) => Object.values(recordedGuests))
  return [...listHaVmids(maintenance), ...records.flatMap(({ ignoredByHa }) => ignoredByHa)]
}
