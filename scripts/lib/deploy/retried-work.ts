/** Finds the work that a step of this run may have to correct before it can succeed. Pure. */
import type { FileChange } from '../bundle/compare.ts'
import type { LabRendering, PartManifest } from '../bundle/rendering.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import { isSelectedByOnly } from '../hosts/host-selection.ts'
import { planQuorumDeviceSetup } from '../proxmox/cluster/quorum-device.ts'
import type { DeployRequest } from '../engine/request.ts'
import { findLastFailedDeployment } from '../hosts/open-work/list.ts'
import { findRepeatedChanges } from '../engine/after-failure/failed-files.ts'
import type { HostFacts, LabFacts } from '../hosts/state/facts.ts'
import { isDpkgRequirement } from '../../../renderers/shared/model/part.ts'
import { listVmidsWhere } from '../hosts/state/guest-state.ts'

/** The parts whose files another commit has failed to deploy. The failed commit itself has no correction to wait for. */
export function listFailedParts({ commit }: DeployRequest, facts: LabFacts, changes: readonly FileChange[]): string[] {
  const record = findLastFailedDeployment([...facts.values()])
  if (record === null || record.commit === commit) return []
  return unique(findRepeatedChanges(record, changes).flatMap((repeated) => repeated.map(({ part }) => part)))
}

/** The guests that an earlier run tried to create. */
export function listUnfinishedGuests(facts: LabFacts, { guests = {} }: LabRendering): readonly string[] {
  const begun = new Set(listVmidsWhere(facts, ({ kind }) => kind === 'creating'))
  for (const { vmid, hasCreationFailed } of [...facts.values()].flatMap((fact) => fact.guests ?? []))
    if (hasCreationFailed === true) begun.add(vmid)
  return Object.keys(filterValues(guests, ({ vmid }, host) => begun.has(vmid) && facts.get(host)?.isUncreated === true))
}

/**
 * Lists the hosts whose installation is tried again after other steps if it fails, each with the parts that have to
 * wait for it. These are the hosts where it has failed before, and those whose apt configuration changes.
 */
export function findPartsAwaitingPackages(
  run: Pick<DeployRequest, 'target' | 'only'>,
  facts: LabFacts,
  changes: readonly FileChange[],
): ReadonlyMap<string, readonly string[]> {
  const { target } = run
  const aptFiles = changes.filter(isAptConfiguration)
  const aptChanges = Map.groupBy(aptFiles, ({ host }) => host)
  const unfinished = listUnfinishedGuests(facts, target)
  // The quorum device is set up before the first step, and needs the packages of its nodes.
  const urgent = planQuorumDeviceSetup(facts, run)?.device.nodes ?? []
  const waitingParts = new Map<string, readonly string[]>()
  for (const [host, fact] of facts) {
    const mayFail = fact.hasFailedInstallation === true || unfinished.includes(host) || aptChanges.has(host)
    if (!mayFail || urgent.includes(host) || !isSelectedByOnly(run, host)) continue
    const parts = target.hosts[host]?.parts ?? []
    const lacking = target.packages === 'install' ? parts.filter((part) => lacksPackages(fact, part)) : []
    if (lacking.length === 0 && fact.repositoryFiles === undefined) continue
    const names = lacking.flatMap((part) => listProvidedNames(fact, part))
    const waiting = parts
      .filter((part) => lacking.includes(part) || mentionsAny(part, names))
      .filter(({ id }) => aptChanges.get(host)?.some(({ part }) => part === id) !== true)
      .map(({ id }) => id)
    waitingParts.set(host, waiting)
  }
  return waitingParts
}

export const isAptConfiguration = ({ path }: FileChange): boolean => path.startsWith('/etc/apt/')

export function lacksPackages(fact: HostFacts, part: PartManifest): boolean {
  return listMissingPackages(fact, part).length > 0
}

function listMissingPackages({ missing, isUncreated }: HostFacts, { needs }: PartManifest): [string, string][] {
  return Object.entries(needs.packages).filter(([, path]) => isUncreated === true || missing.includes(path))
}

/** The names of the part's missing packages, of their programs, and of the units that it controls. */
function listProvidedNames(fact: HostFacts, part: PartManifest): readonly string[] {
  const units = part.files.flatMap(({ onChange }) => onChange.acts.flatMap((act) => ('unit' in act ? [act.unit] : [])))
  // Without a path, the start of the name is a guess at the program, such as "docker" for docker-ce.
  const packages = listMissingPackages(fact, part).flatMap(([name, path]) => [
    name,
    isDpkgRequirement(path) ? name.replace(/[.-].*/, '') : path.slice(path.lastIndexOf('/') + 1),
  ])
  return [...packages, ...units]
}

/** A part may use a package that only another part lists, as a site does that reloads its web server. */
function mentionsAny({ files, check, probe }: PartManifest, names: readonly string[]): boolean {
  const text = JSON.stringify([files.map(({ path, onChange }) => [path, onChange.acts]), check, probe])
  return text.split(/[^\w.@+-]+/).some((word) => names.includes(word) || names.includes(word.replace(/\.service$/, '')))
}
