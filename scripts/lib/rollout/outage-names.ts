/** The values that --accept-outage can have. Pure. */
import { unique } from '../../../renderers/shared/collections.ts'
import { formatDidYouMean } from '../../../renderers/shared/did-you-mean.ts'
import type { Group, Id } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { failed } from '../failure.ts'

/** A host's bundle, or its manifest. */
interface HostWithGroups {
  readonly host: string
  readonly groups: readonly Group[]
  readonly parts: readonly { readonly id: Id; readonly risk?: { readonly id: Id } }[]
}

/** The manual names these for every lab, and Ceph needs no file in the lab. */
const generalChecks = ['watchdog', 'ceph', 'ceph.monitors', 'ceph.data', 'ceph.managers', 'ceph.mds']
const hostChecks = ['way', 'ports', 'pve-firewall', 'address', 'guest']
/** A guest outside the lab is named by its VMID. */
const otherGuestPattern = /^guest@[1-9]\d*$/

/** The groups and risks of the hosts, and the checks that can be overridden for each of them. */
export function listOutageNames(hosts: readonly HostWithGroups[]): readonly Id[] {
  const names = new Set<Id>()
  // All bundles of a rendering share their groups, and a lab may have thousands of both.
  for (const { id, external } of new Set(hosts.flatMap(({ groups }) => groups)))
    names.add(id).add(external?.service ?? id)

  for (const { host, parts } of hosts) {
    for (const { risk } of parts) if (risk !== undefined) names.add(risk.id)
    for (const check of hostChecks) names.add(`${check}@${host}`)
  }
  return [...names]
}

/** For `upkeep` and `maintenance`, in which a host's name stands for its own services and pools. */
export function refuseUnknownDowntimeOutages(accepted: readonly Id[], { hosts }: LabRendering): void {
  const names = [...listOutageNames(Object.values(hosts)), ...Object.keys(hosts)]
  refuseUnknownOutages(accepted, names, 'no host was contacted')
}

/** Throws a FailureError (exit 2) for the first value that would have no effect. `now` describes the current state. */
export function refuseUnknownOutages(accepted: readonly Id[], names: readonly Id[], now: string): void {
  const known = unique([...names, ...generalChecks])
  const unknown = accepted.find((id) => !known.includes(id) && !otherGuestPattern.test(id))
  if (unknown === undefined) return

  const similar = known.filter((id) => id.includes('@') === unknown.includes('@'))
  const what = `"${unknown}" is not a group of the lab, nor a check that --accept-outage overrides`
  const next = formatDidYouMean(unknown, similar, 'group')
  throw failed('usage', '--accept-outage', { what, now, next, exit: 2 })
}
