/** Adapts a rendering so that it can be deployed to simulated hosts. */
import type { HostConfigBundle, LabRendering } from '../../lib/bundle/rendering.ts'
import { usesCeph, omitGuestProbesAndDeviceChecks } from '../../lib/rehearsal/adapt-rendering.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

/** Daemons that have no complete test double. Their checks and health probes are skipped. */
const unsimulatedServices = ['haproxy', 'prometheus', 'k3s', 'ups']

/** Returns the unsimulated services that the lab's hosts run. */
export function findServicesDemoCannotSimulate(rendering: LabRendering): readonly string[] {
  const found = unsimulatedServices.filter((service) =>
    Object.values(rendering.hosts).some(({ services }) => services[service] !== undefined),
  )
  return usesCeph(rendering) ? [...found, 'ceph'] : found
}

export function stripChecksDemoCannotSimulate(original: LabRendering): LabRendering {
  const rendering = omitGuestProbesAndDeviceChecks(original)
  return { ...rendering, hosts: mapValues(rendering.hosts, stripBundleChecks) }
}

function stripBundleChecks(bundle: HostConfigBundle): HostConfigBundle {
  const parts = bundle.parts.map((part) =>
    unsimulatedServices.includes(part.service) ? { ...part, check: [], probe: [] } : part,
  )
  const groups = bundle.groups.map((group) =>
    unsimulatedServices.some((service) => group.id.startsWith(service))
      ? { ...group, agree: [], members: group.members.map((member) => ({ ...member, up: [] })) }
      : group,
  )
  return { ...bundle, parts, groups }
}
