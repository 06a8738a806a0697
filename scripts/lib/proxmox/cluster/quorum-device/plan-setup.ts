/** Decides from the nodes' facts what a run must do to set up the quorum device. Pure. */
import type { QuorumDevice } from '../../../../../renderers/renderer.ts'
import { type HostSelection, isHostSelectedByOnlyOption } from '../../../hosts/host-selection.ts'
import type { LabFacts } from '../../../hosts/state/facts.ts'

export interface QuorumDeviceSetup {
  readonly device: QuorumDevice
  /** The nodes that need certificates. */
  readonly uncertified: readonly string[]
  /** A node whose certificates can be copied, or null if none has any. */
  readonly source: string | null
  /** Whether quorate has already deployed the cluster without a device. */
  readonly isAddition: boolean
}

const isCertificate = (path: string) => path.startsWith('/etc/corosync/qdevice/net/nssdb/')

/** Returns null if there is nothing to do, or if the run does not include every node of the cluster. */
export function planQuorumDeviceSetup(facts: LabFacts, request: HostSelection): QuorumDeviceSetup | null {
  const device = request.target.quorumDevice
  if (device === undefined) return null
  const nodes = device.nodes.flatMap((node) => (isHostSelectedByOnlyOption(request, node) && facts.get(node)) || [])
  if (nodes.length < device.nodes.length) return null
  const groups = nodes.flatMap(({ manifest }) => manifest?.groups.filter(({ id }) => id === device.service) ?? [])
  const withoutDevice = groups.filter(({ members }) => members.every(({ host }) => host !== ''))
  const isAddition = withoutDevice.filter(({ members }) => members.length === nodes.length).length === nodes.length
  const uncertified = nodes.filter(({ missing }) => missing.some(isCertificate)).map(({ host }) => host)
  const source = device.nodes.find((node) => !uncertified.includes(node)) ?? null
  // If nodes join or leave in the same change, the administrator adds the device afterwards.
  if (withoutDevice.length > 0 && !isAddition) return null
  const isNewWithoutTls = device.tls === 'off' && nodes.every(({ manifest }) => !manifest?.services[device.service])
  return uncertified.length > 0 || isAddition || isNewWithoutTls ? { device, uncertified, source, isAddition } : null
}

/** Returns the facts as they will be after the setup, so that missing certificates do not stop the run. */
export function assumeQuorumDeviceSetUp(facts: LabFacts, request: HostSelection): LabFacts {
  if (planQuorumDeviceSetup(facts, request) === null) return facts
  return new Map(
    [...facts].map(([host, fact]) => [host, { ...fact, missing: fact.missing.filter((path) => !isCertificate(path)) }]),
  )
}
