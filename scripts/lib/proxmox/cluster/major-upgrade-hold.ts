/** Keeps a run from writing HA files during a major upgrade of Proxmox VE, because 8 reads groups and 9 reads rules. Pure. */
import type { HostConfigBundle, LabRendering, PartManifest } from '../../bundle/rendering.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import {
  haGroupsPath,
  haRulesPath,
  hasConvertedHaFiles,
  isHaFile,
  isHaPart,
} from '../../hosts/state/converted-ha-groups.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'

export interface MajorUpgradeHold {
  readonly kind: 'major-upgrade'
  /** The reason and the next step, by node. Empty if nothing is held. */
  readonly reasons: ReadonlyMap<string, string>
  /** By node, the HA files that it keeps. */
  readonly deployed: ReadonlyMap<string, PartManifest | undefined>
}

export interface HaFileHold extends Pick<MajorUpgradeHold, 'reasons'> {
  /** Has the deployed HA files in place of the lab's. */
  readonly target: LabRendering
  /** Without drift in those files, because no run could repair it now. */
  readonly facts: LabFacts
}

/** The lab and the facts as a deployment would see them, for a command that only compares. */
export function holdHaFiles(target: LabRendering, facts: LabFacts): HaFileHold {
  const hold = findMajorUpgradeHold(target, facts, [])
  return { target: withholdHaFiles(target, hold), facts: excuseHeldHaFiles(facts, hold), reasons: hold.reasons }
}

/** `absent` are the hosts that the run continues without. Their version is unknown. */
export function findMajorUpgradeHold(
  target: LabRendering,
  facts: LabFacts,
  absent: readonly string[],
): MajorUpgradeHold {
  const nodes = [...facts.values()].filter(({ pveVersion }) => pveVersion !== undefined)
  const reasons = new Map<string, string>()
  for (const cluster of Map.groupBy(nodes, pmxcfsInstanceId).values()) {
    const reason = findHoldReason(target, cluster, absent)
    if (reason !== null) for (const { host } of cluster) reasons.set(host, `HA files are left alone, because ${reason}`)
  }
  const deployed = new Map(reasons.keys().map((host) => [host, findHaPart(facts.get(host)?.manifest)]))
  return { kind: 'major-upgrade', reasons, deployed }
}

export function withholdHaFiles(target: LabRendering, { deployed }: MajorUpgradeHold): LabRendering {
  if (deployed.size === 0) return target
  const hosts = mapValues(target.hosts, (bundle, host) =>
    deployed.has(host) ? keepDeployedHaPart(bundle, deployed.get(host)) : bundle,
  )
  return { ...target, hosts }
}

export function excuseHeldHaFiles(facts: LabFacts, { reasons }: MajorUpgradeHold): LabFacts {
  if (reasons.size === 0) return facts
  return new Map([...facts].map(([host, fact]) => [host, reasons.has(host) ? excuseHaDrift(fact) : fact]))
}

/** What `status` and `drift` say about a node's HA files. */
export function describeHeldHaFiles({ reasons }: HaFileHold, fact: HostFacts): readonly string[] {
  const reason = reasons.get(fact.host)
  if (reason !== undefined) return [reason]
  if (!hasConvertedHaFiles(fact)) return []
  return ['Proxmox VE has converted the HA groups to rules; run "quorate deploy --apply" to take them over']
}

function findHoldReason(target: LabRendering, cluster: readonly HostFacts[], absent: readonly string[]): string | null {
  const bundles = cluster.flatMap(({ host }) => target.hosts[host] ?? [])
  if (![...bundles, ...cluster.map(({ manifest }) => manifest)].some((bundle) => findHaPart(bundle))) return null
  const old = cluster.filter(({ pveVersion }) => pveVersion === 8).map(({ host }) => host)
  const upgraded = cluster.filter(({ pveVersion }) => pveVersion === 9).map(({ host }) => host)
  const isInLab = (path: string) => bundles.some((bundle) => findBundleFile(bundle, path) !== null)
  if (old.length > 0 && upgraded.length > 0)
    return `Proxmox VE is at version 8 on ${old.join(', ')} and at 9 on ${upgraded.join(', ')}; upgrade the remaining nodes (see quorate's docs/operate/updates.md)`
  if (upgraded.length > 0 && cluster.some(({ hasHaGroups }) => hasHaGroups === true))
    return 'Proxmox VE 9 has not converted the HA groups to rules yet; it does so about a minute after all nodes run 9, are online and are out of maintenance'
  if (upgraded.length > 0 && isInLab(haGroupsPath))
    return 'the nodes run Proxmox VE 9 and the lab says 8; set "version: 9" in services/proxmox.yaml'
  if (old.length > 0 && isInLab(haRulesPath))
    return 'the nodes run Proxmox VE 8 and the lab says 9; upgrade them (see quorate\'s docs/operate/updates.md), or set "version: 8" in services/proxmox.yaml'
  // A cluster on 9 without groups has finished its upgrade, or never had one, unless the lab says otherwise.
  const unknown = absent.filter((host) => {
    const bundle = target.hosts[host]
    const isMember = cluster.some(({ pve }) => pve?.nodes.includes(host) === true)
    return isMember && bundle !== undefined && bundle.leaves !== true && (old.length > 0 || bundle.debian === 12)
  })
  if (unknown.length === 0 || cluster.every((fact) => isHaUpToDate(target.hosts[fact.host], fact))) return null
  return `${unknown.join(', ')} may run another version of Proxmox VE; deploy again when all nodes are back`
}

function findHaPart(bundle: HostConfigBundle | null | undefined): PartManifest | undefined {
  return bundle?.parts.find(isHaPart)
}

function isHaUpToDate(bundle: HostConfigBundle | undefined, { manifest, managed }: HostFacts): boolean {
  const hashes = (part: PartManifest | undefined) => part?.files.map(({ renderHash }) => renderHash).join()
  const isDeployed = hashes(findHaPart(bundle)) === hashes(findHaPart(manifest))
  return isDeployed && managed.every((file) => !isHaFile(file) || file.intact === 'yes')
}

/** A node that leaves the lab or loses the service writes no HA file anyway. */
function keepDeployedHaPart(bundle: HostConfigBundle, deployed: PartManifest | undefined): HostConfigBundle {
  const isKept = deployed !== undefined && bundle.leaves !== true && Object.hasOwn(bundle.services, deployed.service)
  const parts = [...bundle.parts.filter((part) => !isHaPart(part)), ...(isKept ? [deployed] : [])]
  return { ...bundle, parts: parts.toSorted((a, b) => (a.id < b.id ? -1 : 1)) }
}

function excuseHaDrift(fact: HostFacts): HostFacts {
  const managed = fact.managed.map((file) =>
    isHaFile(file) && file.intact !== 'pending' ? { ...file, intact: 'yes' as const } : file,
  )
  return { ...fact, managed }
}
