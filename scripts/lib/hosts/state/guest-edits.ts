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

/** By VMID, the guests that still have the name in their creation record. That record outlasts a removal from the lab. */
function listCreatedNames(facts: LabFacts): ReadonlyMap<number, readonly { name: string }[]> {
  const found = new Map<number, { name: string }[]>()
  for (const { vmid, name, recordedName, recordedState } of [...facts.values()].flatMap(({ guests = [] }) => guests))
    if ((recordedState === 'made' || recordedState === 'released') && name !== null && name === recordedName)
      found.set(vmid, [{ name }])
  return found
}

/** The facts as if renamed guests had always had their new names. */
export function applyGuestRenamesToFacts(facts: LabFacts, { guests = {}, hosts }: LabRendering): LabFacts {
  const deployed = listDeployedGuests(facts)
  const created = listCreatedNames(facts)
  const deployedNames = new Set([...deployed.values()].flat().map(({ name }) => name))
  const renames = new Map<string, string>()
  for (const [host, { vmid }] of Object.entries(guests)) {
    // Another guest may have been deployed under the name of a removed one.
    const removed = created.get(vmid)?.filter(({ name }) => !deployedNames.has(name))
    for (const { name } of deployed.get(vmid) ?? removed ?? []) if (!Object.hasOwn(hosts, name)) renames.set(name, host)
  }
  for (const { host, manifest } of facts.values())
    if (manifest !== null && manifest.host !== host) renames.set(manifest.host, host)
  if (renames.size === 0) return facts
  const renamed = (fact: HostFacts): HostFacts =>
    fact.manifest === null ? fact : { ...fact, renames, manifest: renameGuestsInBundle(fact.manifest, renames) }
  return new Map([...facts].map(([host, fact]) => [host, renamed(fact)]))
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
  const reported = [...facts.values()].flatMap((fact) => fact.guests ?? [])
  const existing = reported.filter(({ node, recordedState }) => node !== null && recordedState !== 'making')
  const edits: GuestRenameOrMove[] = []
  for (const [host, guest] of Object.entries(guests)) {
    const { isMove = false, names = [] } = started.get(guest.vmid) ?? {}
    const isMoved = isMove || deployed.get(guest.vmid)?.some(({ node }) => node !== guest.node) === true
    if (!isMoved && !newNames.has(host) && names.length === 0) continue
    const fact = existing.find(({ vmid }) => vmid === guest.vmid)
    if (fact?.node == null) continue
    const needsRename = (newNames.has(host) || names.includes(fact.name ?? '')) && fact.name !== host
    const needsMove = isMoved && fact.node !== guest.node
    if (needsMove || needsRename) edits.push({ host, guest, node: fact.node, needsRename, needsMove })
  }
  return edits
}
