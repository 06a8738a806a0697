/**
 * Finds guests that were renamed or assigned to another node in the lab since the last deployment, based on the nodes'
 * manifests and on the records of unfinished runs.
 */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { renameGuestsInBundle, type GuestRenames } from '../../bundle/guests/guest-renames.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { StartedRelocation } from '../client/proxmox-guests.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import { indexGuestStates, isBeingCreated, type GuestState } from './guest-state.ts'

export interface GuestRenameOrMove {
  readonly host: string
  readonly guest: GuestCreationPlan
  /** The node that the guest is currently on. */
  readonly node: string
  /** Its name in Proxmox VE is still the old one. */
  readonly needsRename: boolean
  readonly needsMove: boolean
}

interface DeployedGuest extends Pick<GuestCreationPlan, 'node' | 'tool'> {
  readonly name: string
}

/**
 * Each guest's node and name at the last deployment, by VMID. After a killed run, a guest may be recorded on two nodes.
 */
export function listDeployedGuests(facts: LabFacts): ReadonlyMap<number, readonly DeployedGuest[]> {
  const found = new Map<number, DeployedGuest[]>()
  for (const { id, files } of [...facts.values()].flatMap(({ manifest }) => manifest?.parts ?? [])) {
    const name = parseGuestPartId(id)
    const config = parseGuestConfigPath(files[0]?.path ?? '')
    if (name === null || config === null) continue
    const tool = config.type === 'lxc' ? 'pct' : 'qm'
    found.set(config.vmid, [...(found.get(config.vmid) ?? []), { node: config.node, tool, name }])
  }
  return found
}

/** The name of a guest that has left the lab, and still has the name that it had there. */
function findNameOfRemovedGuest(state: GuestState | undefined): string | undefined {
  if (state === undefined || state.kind === 'creating' || state.knownAs === null) return undefined
  return state.report?.name === state.knownAs ? state.knownAs : undefined
}

/** The facts as if renamed guests had always had their new names. */
export function applyGuestRenamesToFacts(facts: LabFacts, { guests = {}, hosts }: LabRendering): LabFacts {
  const deployed = listDeployedGuests(facts)
  const states = indexGuestStates(facts)
  const deployedNames = new Set([...deployed.values()].flat().map(({ name }) => name))
  const renames = new Map<string, string>()
  for (const [host, { vmid, existing }] of Object.entries(guests)) {
    const removed = existing === true ? findNameOfRemovedGuest(states.get(vmid)) : undefined
    // Another guest may have been deployed under the name of a removed one.
    const takenOver = removed === undefined || deployedNames.has(removed) ? [] : [{ name: removed }]
    for (const { name } of deployed.get(vmid) ?? takenOver) if (!Object.hasOwn(hosts, name)) renames.set(name, host)
  }
  for (const { host, manifest } of facts.values())
    if (manifest !== null && manifest.host !== host) renames.set(manifest.host, host)
  if (renames.size === 0) return facts
  const renamed = (fact: HostFacts): HostFacts =>
    fact.manifest === null ? fact : { ...fact, renames, manifest: renameGuestsInBundle(fact.manifest, renames) }
  return new Map([...facts].map(([host, fact]) => [host, renamed(fact)]))
}

/** A node's manifest has a group for each of its guests, with or without "create". */
export function isInDeployedLab(facts: LabFacts, name: string): boolean {
  return [...facts.values()].some(({ manifest }) => manifest?.groups.some(({ id }) => id === `guest@${name}`) === true)
}

export function collectGuestRenames(facts: LabFacts): GuestRenames {
  return [...facts.values()].find(({ renames }) => renames !== undefined)?.renames ?? new Map()
}

/** By VMID. */
export function collectStartedRelocations(facts: LabFacts): ReadonlyMap<number, StartedRelocation> {
  return new Map([...facts.values()].flatMap(({ relocations = [] }) => relocations.map((each) => [each.vmid, each])))
}

/** Ignores guests that HA or an administrator migrated, as long as their "node" in the lab is unchanged. */
export function findRenamedOrMovedGuests(facts: LabFacts, { guests = {} }: LabRendering): readonly GuestRenameOrMove[] {
  const deployed = listDeployedGuests(facts)
  const newNames = new Set(collectGuestRenames(facts).values())
  const started = collectStartedRelocations(facts)
  const states = indexGuestStates(facts)
  const edits: GuestRenameOrMove[] = []
  for (const [host, guest] of Object.entries(guests)) {
    const { isMove = false, names = [] } = started.get(guest.vmid) ?? {}
    const isMoved = isMove || deployed.get(guest.vmid)?.some(({ node }) => node !== guest.node) === true
    if (!isMoved && !newNames.has(host) && names.length === 0) continue
    const state = states.get(guest.vmid)
    const fact = state?.report
    if (fact?.node == null || isBeingCreated(state)) continue
    const needsRename = (newNames.has(host) || names.includes(fact.name ?? '')) && fact.name !== host
    const needsMove = isMoved && fact.node !== guest.node
    if (needsMove || needsRename) edits.push({ host, guest, node: fact.node, needsRename, needsMove })
  }
  return edits
}
