/**
 * Decides whether a guest is stopped on purpose. Every command that reaches guests asks here, passes over such a guest,
 * and counts it as down.
 */
import pLimit from 'p-limit'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { reasonOf } from '../../failure.ts'
import { isProbedGuestGroup } from '../../rollout/groups.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  adviseOnHaltedVm,
  isStopped,
  maxConcurrentPowerQueries,
  queryGuestPower,
  queryIdleGuests,
} from '../guest-power.ts'
import { describeHaError, formatHaResourceId } from '../ha-states.ts'
import { findClusterGuest, type GuestSummary } from '../guests.ts'
import { kindOf } from '../guest-kinds.ts'
import { cacheQueries, type PveQueryRunner } from '../pvesh.ts'
import { findMaintenance } from '../../hosts/open-work/list.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { findNodeWithGuestConfig } from '../../hosts/state/guest-files.ts'
import type { LabInspection } from '../../hosts/state/survey.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { createQueryRunner } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { readStoppedDependants } from './dependants.ts'
import { indexGuestStates, isRestoreUnfinished } from '../../hosts/state/guest-state.ts'
import { describeReplacedGuest, findReplacedGuests } from './identity.ts'

export interface StoppedGuest {
  readonly node: string
  readonly vmid: number
  readonly tool: 'pct' | 'qm'
}

export interface InspectionWithStoppedGuests extends LabInspection {
  /** Sorted by name. These guests are not in `unreachable`. */
  readonly stopped: ReadonlyMap<string, StoppedGuest>
}

/** Why a guest that does not answer cannot be passed over, and what to do about that. */
interface Objection {
  readonly why: string
  readonly remedy: string
}

type Verdict = StoppedGuest | Objection | null

interface InspectedLab {
  readonly commands: PveQueryRunner
  readonly facts: LabFacts
  readonly target: LabRendering
}

/**
 * A guest is stopped on purpose if its node reports it as stopped, it is not locked, HA does not want it started, and
 * quorate does not have to start it. Asks about the unreachable guests and those in `uninspected`, so it costs nothing if
 * there are none. Adds a reason and a remedy for each guest that remains unreachable.
 */
export async function findStoppedGuests(
  session: Session,
  target: LabRendering,
  inspection: LabInspection,
  uninspected: readonly string[] = [],
): Promise<InspectionWithStoppedGuests> {
  const { facts, reachableErrors } = inspection
  const unreachable = new Map(inspection.unreachable)
  const remedies = new Map<string, string>()
  const lab: InspectedLab = { commands: cacheQueries(createQueryRunner(session)), facts, target }
  const limit = pLimit(maxConcurrentPowerQueries)
  const vmids = listGuestVmids(target)
  // If something answers at a guest's address, the lab may have the wrong VMID.
  const names = unique([...unreachable.keys(), ...uninspected]).filter((name) => !reachableErrors.has(name))
  const replaced = names.length === 0 ? [] : findReplacedGuests(facts, target)
  const verdicts = await mapConcurrently(names.toSorted(), async (name) => {
    const [gone] = replaced.filter((each) => each.name === name).map(describeReplacedGuest)
    if (gone !== undefined) return [name, { why: gone.what, remedy: gone.next }] as const

    const bundle = target.hosts[name]
    const vmid = vmids.get(name)
    const node = bundle === undefined ? undefined : findNodeWithGuestConfig(facts, bundle)
    if (node === undefined || vmid === undefined) return [name, null] as const
    return [name, await limit(examineGuest, lab, name, vmid, node)] as const
  })
  const stopped = new Map<string, StoppedGuest>()
  for (const [name, verdict] of verdicts) {
    if (verdict === null) continue
    if ('node' in verdict) {
      stopped.set(name, verdict)
      unreachable.delete(name)
    } else if (unreachable.has(name)) {
      unreachable.set(name, `${unreachable.get(name)}; ${verdict.why}`)
      remedies.set(name, verdict.remedy)
    }
  }
  for (const [host, { failure }] of reachableErrors) {
    const jumpHost = [...stopped].find(([name]) => isMentioned(target, name, failure.what))
    if (jumpHost !== undefined && failure.code === 'ssh-jump-failed') remedies.set(host, adviseToStart(...jumpHost))
  }
  return { ...inspection, unreachable, remedies, stopped }
}

/** The members of probed groups that were not inspected, because quorate manages no file on them. */
export function listUninspectedGroupMembers(
  target: LabRendering,
  { facts }: LabInspection,
  without: readonly string[],
): readonly string[] {
  const groups = listRenderedGroups(target).filter(isProbedGuestGroup)
  const hosts = groups.flatMap(({ members }) => members.map(({ host }) => host))
  return hosts.filter((host) => !facts.has(host) && !without.includes(host))
}

export function adviseToStart(name: string, { node, tool, vmid }: StoppedGuest): string {
  return `start ${name} ("${tool} start ${vmid}" on ${node})`
}

/** The error of a connection through a ProxyJump names the jump host. */
function isMentioned({ hosts }: LabRendering, name: string, text: string): boolean {
  const words = new Set(text.split(/[\s,;()"]+/).map((word) => word.replace(/:$/, '')))
  return [name, ...(hosts[name]?.way.addresses ?? [])].some((word) => words.has(word))
}

/** `node` is any node of the guest's cluster. Returns null if the guest does not exist. */
async function examineGuest(lab: InspectedLab, name: string, vmid: number, node: string): Promise<Verdict> {
  const { commands, facts } = lab
  let queried = node
  try {
    const idle = await findIdleGuest(lab, vmid, node)
    if (idle !== null && !(await isWantedByHa(commands, idle)))
      return (await findOwnReasonToStart(lab, name, vmid)) ?? idle

    const guest = await findClusterGuest(commands, node, vmid)
    if (guest === undefined) return null
    const { tool } = kindOf(guest)
    if (!facts.has(guest.node))
      return {
        why: `${name} is on ${guest.node}, which does not say whether it is running`,
        remedy: `check that ${guest.node} is a node of the lab, and is powered on and reachable`,
      }
    queried = guest.node
    const power = await queryGuestPower(commands, guest)
    if (power.runState !== undefined)
      return { why: `${name} is halted on ${guest.node} (${power.runState})`, remedy: adviseOnHaltedVm(guest) }
    if (!isStopped(power))
      return {
        why: `${name} is running on ${guest.node}`,
        remedy: `check the network and sshd of ${name} on its console, and the SSH port (management.port), or shut it down ("${tool} shutdown ${vmid}" on ${guest.node})`,
      }
    const objection =
      (await findOwnReasonToStart(lab, name, vmid)) ??
      findLock(name, guest, tool) ??
      (await findHaRequest(lab, name, guest))
    return objection ?? { node: guest.node, vmid, tool }
  } catch (error) {
    const why = `${queried} cannot tell whether ${name} is stopped: ${reasonOf(error)}`
    return { why, remedy: `fix the error that ${queried} reports, or start ${name}` }
  }
}

/** Starts no program of Proxmox VE, and asks each node once. Null unless the guest is certainly stopped and unlocked. */
async function findIdleGuest(
  { commands, facts }: InspectedLab,
  vmid: number,
  via: string,
): Promise<StoppedGuest | null> {
  const node = facts.get(via)?.guests?.find((each) => each.vmid === vmid)?.node ?? via
  if (!facts.has(node)) return null

  const tool = (await queryIdleGuests(commands, node)).get(vmid)
  return tool === undefined ? null : { node, vmid, tool }
}

/** quorate has stopped these guests itself, or has yet to finish them. */
async function findOwnReasonToStart(lab: InspectedLab, name: string, vmid: number): Promise<Objection | null> {
  const { commands, facts, target } = lab
  const object = (why: string, command: string) => ({ why, remedy: `run "quorate ${command}"` })
  const all = [...facts.values()]
  const state = indexGuestStates(facts).get(vmid)
  if (state?.kind === 'creating') return object(`the creation of ${name} is not finished`, 'deploy --apply')
  if (isRestoreUnfinished(state)) return object(`the restore of ${name} is not finished`, `restore ${name}`)
  const maintenance = findMaintenance(facts, target.hosts)
  if (maintenance?.down.includes(name) === true)
    return object(`${name} is down for maintenance`, `maintenance end ${maintenance.node} --apply`)
  for (const { host } of all.filter(({ hasStoppedGuests }) => hasStoppedGuests === true))
    if ((await readStoppedDependants(commands, host)).some((each) => each.vmid === vmid))
      return object(`an earlier run has shut down ${name} for the restart of a storage server`, 'deploy --apply')
  return null
}

function findLock(name: string, { lock, node, vmid }: GuestSummary, tool: string): Objection | null {
  if (lock === '') return null
  const why = `${name} is stopped, but locked (${lock})`
  // Neither lock belongs to a task. Unlocking would leave the saved memory or the mounts behind.
  if (lock === 'suspended') return { why, remedy: `resume ${name} ("qm start ${vmid}" on ${node})` }
  if (lock === 'mounted') return { why, remedy: `run "pct unmount ${vmid}" on ${node}` }
  const unlock = `run "${tool} unlock ${vmid}" on ${node}`
  return { why, remedy: `wait until the lock of ${name} is gone or, if no task holds it, ${unlock}` }
}

/** The requested state is in resources.cfg. The cluster's list only has the state that HA has reached. */
async function isWantedByHa(commands: PveQueryRunner, { node, vmid }: Omit<StoppedGuest, 'tool'>): Promise<boolean> {
  const text = (await readPmxcfsFiles(commands, node, ['ha/resources.cfg'])).get('ha/resources.cfg') ?? ''
  const resource = parsePveSectionsById(text).get(String(vmid))
  return resource !== undefined && !['stopped', 'disabled', 'ignored'].includes(resource.value('state'))
}

async function findHaRequest(lab: InspectedLab, name: string, guest: GuestSummary): Promise<Verdict> {
  const { node } = guest
  if (!(await isWantedByHa(lab.commands, guest))) return null
  // HA accepts no other request for a guest that has failed.
  const command = `ha-manager set ${formatHaResourceId(guest)} --state ${describeHaError(guest) === null ? 'stopped' : 'disabled'}`
  return {
    why: `${name} is stopped, but HA wants it started`,
    remedy: `wait until HA has started ${name} (see "ha-manager status" on ${node}), or keep it stopped with "${command}"`,
  }
}
