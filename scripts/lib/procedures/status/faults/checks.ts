/** Lists what `status` and `drift` expect to work. Pure. */
import type { BackendQuery, GuestEndpoint, Probe, ProxyBackend, Renderer } from '../../../../../renderers/renderer.ts'
import { isStorageOnNode } from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { Application } from '../../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../../renderers/shared/model/part.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { listRenderedGroups } from '../../../bundle/list-groups.ts'
import type { HostConfigBundle, LabRendering } from '../../../bundle/rendering.ts'
import type { CheckedItem } from '../../../definition/accepted-faults.ts'
import { findBackendQuery } from '../../../deploy/health/backends.ts'
import { listPartProbes, type PartProbe } from '../../../deploy/health/probes.ts'
import { listBackupStorages, listLabStorages } from '../../../deploy/health/storages.ts'
import { isContainerProbe } from '../../../hosts/container-problems.ts'
import { isFileOfUnit, listLabUnits } from '../../../hosts/state/boot-units.ts'
import { isProbedGuestGroup } from '../../../rollout/groups.ts'

export type Check = ProbeCheck | ContainerCheck | EndpointCheck | UnitCheck | BackendCheck | StorageCheck

export interface ProbeCheck extends CheckedItem, PartProbe {
  readonly kind: 'probe'
}

/** One service of an application. All of them share the command that lists their problems. */
export interface ContainerCheck extends CheckedItem {
  readonly kind: 'container'
  readonly detail: string
  readonly application: Application
  readonly health: Probe
}

/** A probe of services/groups.yaml, which the guest's node runs. */
export interface EndpointCheck extends CheckedItem {
  readonly kind: 'probe'
  readonly endpoint: GuestEndpoint
}

export interface UnitCheck extends CheckedItem {
  readonly kind: 'unit'
}

export interface BackendCheck extends CheckedItem {
  readonly kind: 'backend'
  readonly query: BackendQuery
  readonly backend: ProxyBackend
}

export interface StorageCheck extends CheckedItem {
  readonly kind: 'storage'
}

/** To run the checks, pass the host's manifest, because a command of the lab must not run before it is deployed. */
export function listHostChecks(bundle: HostConfigBundle, renderers: readonly Renderer[]): readonly Check[] {
  const { host } = bundle
  const backends = listBackendChecks(bundle, renderers)
  // A proxy's group probes the backends that have "needed: true" once more.
  const isOfBackend = ({ part, probe }: PartProbe) =>
    probe.peers !== undefined && backends.some(({ name }) => name === part)
  const probes = listPartProbes(bundle).filter((each) => !isOfBackend(each) && !isContainerProbe(each.probe))

  return [
    ...listEnabledUnits(bundle).map((name): UnitCheck => ({ kind: 'unit', host, name })),
    ...listContainerChecks(bundle),
    ...probes.map((each): ProbeCheck => ({
      ...each,
      kind: 'probe',
      host,
      name: each.part,
      detail: nameProbe(each, probes),
    })),
    ...backends,
    ...listStoragesOfNode(bundle).map((name): StorageCheck => ({ kind: 'storage', host, name })),
  ]
}

/** No host stores these probes, and their command is quorate's own. */
export function listEndpointChecks(rendering: LabRendering): readonly EndpointCheck[] {
  const groups = listRenderedGroups(rendering).filter(isProbedGuestGroup)
  return groups.flatMap(({ id, members }) =>
    members.flatMap(({ host, endpoint }) =>
      endpoint === undefined ? [] : { kind: 'probe', host, name: id, endpoint },
    ),
  )
}

/** Numbers a title that its part repeats, so that an entry of `acceptWarnings` covers only one probe. */
function nameProbe(own: PartProbe, all: readonly PartProbe[]): string {
  const { title } = own.probe
  const index = all.filter(({ part, probe }) => part === own.part && probe.title === title).indexOf(own)
  return index === 0 ? title : `${title}:${index + 1}`
}

function listContainerChecks({ host, parts }: HostConfigBundle): readonly ContainerCheck[] {
  const checks: ContainerCheck[] = []
  for (const { id, application, probe } of parts) {
    const health = probe.find(isContainerProbe)
    if (application === undefined || health === undefined) continue
    for (const { name } of application.services)
      checks.push({ kind: 'container', host, name: id, detail: name, application, health })
  }
  return checks
}

function listBackendChecks(bundle: HostConfigBundle, renderers: readonly Renderer[]): readonly BackendCheck[] {
  const checks: BackendCheck[] = []
  for (const renderer of renderers) {
    const query = findBackendQuery(renderer, bundle)
    if (query === null) continue
    for (const backend of query.backends)
      checks.push({ kind: 'backend', host: bundle.host, name: renderer.service, detail: backend.name, query, backend })
  }
  return checks
}

/** Includes the user's own services that an enabled timer, socket or path unit starts, because only those can fail. */
function listEnabledUnits(bundle: HostConfigBundle): readonly string[] {
  const units = [...listLabUnits(bundle)].filter(([, intent]) => intent !== 'started' && intent !== 'disabled')
  const names = units.map(([unit]) => unit).filter((unit) => !unit.includes('@.'))

  const ownFiles = bundle.parts.filter(({ id }) => isCustomPart(id)).flatMap(({ files }) => files)
  const triggered = names.map((unit) => unit.replace(/\.(?:timer|socket|path)$/, '.service'))
  return unique([...names, ...triggered.filter((unit) => ownFiles.some(({ path }) => isFileOfUnit(path, unit)))])
}

function listStoragesOfNode(bundle: HostConfigBundle): readonly string[] {
  const unused = listLabStorages(bundle).filter((each) => !isStorageOnNode(each, bundle.host))
  return listBackupStorages(bundle).filter((id) => !unused.some((each) => each.id === id))
}

/** The check has not passed. */
export interface FailedCheck {
  readonly check: Check
  /** "unknown" if it could not be read. */
  readonly state: 'down' | 'unknown'
  readonly reason: string
  /** Set if another attempt is not worth its time, because the command has already timed out twice. */
  readonly isFinal?: boolean
  /** For a unit: how often systemd has restarted it. */
  readonly restarts?: number
}
