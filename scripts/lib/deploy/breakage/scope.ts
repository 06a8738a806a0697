/** What a plan can affect, and what it stops on purpose. Pure. */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { formatGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { OperationDescription } from '../../hosts/operations/operation.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { collectWrittenHosts } from '../step-writes.ts'

export interface RunScope {
  /** The hosts whose files, settings or packages change, or that are interrupted. */
  readonly changed: ReadonlySet<string>
  /** The hosts that are interrupted, or on which a step runs an action. */
  readonly restarted: ReadonlySet<string>
  /** False if the run only changes applications on guests that serve no storage, route or name. */
  readonly affectsInfrastructure: boolean
  /** The guests that the lab stops or destroys. */
  readonly stopped: ReadonlySet<string>
  /** By address, the host that has it in the lab. */
  readonly hostsByAddress: ReadonlyMap<string, string>
}

export function findRunScope({ rollout, target }: RolloutState, operations: readonly OperationDescription[]): RunScope {
  const steps = rollout.waves.flat()
  const work = operations.filter(({ isRoutine }) => isRoutine !== true)
  const written = collectWrittenHosts(steps)
  const parts = new Set(steps.map(({ part }) => part))

  const rebooted = steps.flatMap(({ restarts = [] }) => restarts)
  const interrupted = [...rebooted, ...work.flatMap(({ interrupts = [] }) => interrupts)]
  const reconfigured = Object.keys(target.hosts).filter((host) => parts.has(formatGuestPartId(host)))
  const withActions = steps.flatMap(({ writes }) => writes.flatMap(({ host, acts }) => (acts.length > 0 ? host : [])))

  const providers = (target.guestOrder ?? []).filter(({ serves, role }) => serves !== undefined || role !== undefined)
  const isProvider = (host: string) =>
    target.hosts[host]?.kind !== 'guest' || providers.some(({ name }) => name === host)

  return {
    changed: new Set([...written, ...interrupted, ...reconfigured, ...work.flatMap(({ hosts }) => hosts)]),
    restarted: new Set([...interrupted, ...withActions]),
    affectsInfrastructure:
      work.length > 0 || steps.some(({ layer }) => layer !== layers.applications) || [...written].some(isProvider),
    stopped: new Set([...listGuestsStoppedByLab(target), ...Object.keys(target.guestsToDestroy ?? {})]),
    hostsByAddress: mapHostsByAddress(target),
  }
}

/** `endpoint` is an address, with or without a port. Null if the lab gives no host that address. */
export function findHostAt({ hostsByAddress }: RunScope, endpoint: string): string | null {
  const withoutPort = endpoint.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')
  return hostsByAddress.get(endpoint) ?? hostsByAddress.get(withoutPort) ?? null
}

/** Only the lab's HA state counts. A guest that is merely found stopped may have been stopped by a faulty step. */
function listGuestsStoppedByLab(target: LabRendering): readonly string[] {
  const files = Object.values(target.hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const texts = files.flatMap(({ path, entries = {} }) => (path === haResourcesPath ? Object.values(entries) : []))
  const stopped = texts
    .flatMap(parsePveSections)
    .filter(({ value }) => ['stopped', 'disabled'].includes(value('state')))

  const vmids = new Set(stopped.map(({ id }) => Number(id)))
  return [...listGuestVmids(target)].filter(([, vmid]) => vmids.has(vmid)).map(([name]) => name)
}

function mapHostsByAddress({
  hosts,
  guestOrder = [],
  guestsToDestroy = {},
}: LabRendering): ReadonlyMap<string, string> {
  const owners = [
    ...Object.entries(guestsToDestroy).map(([name, { addresses }]) => ({ name, addresses })),
    ...Object.values(hosts).map(({ host, way }) => ({ name: host, addresses: way.addresses })),
    ...guestOrder,
  ]
  return new Map(owners.flatMap(({ name, addresses }) => addresses.map((address) => [address, name] as const)))
}
