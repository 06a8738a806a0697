/** Removes the checks that need the real guests' systems or the real nodes' devices and folders. Pure. */
import type { LabRendering } from '../bundle/rendering.ts'
import { isProbedGuestGroup } from '../rollout/groups.ts'

/** The groups and their minimums stay, and their members count as up. */
export function omitGuestProbesAndDeviceChecks(original: LabRendering): LabRendering {
  const { passthrough: _passthrough, ...rendering } = original
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const groups = bundle.groups.map((group) =>
      isProbedGuestGroup(group)
        ? { ...group, soakSeconds: 0, members: group.members.map(({ endpoint: _endpoint, ...member }) => member) }
        : group,
    )
    return [host, { ...bundle, groups }] as const
  })
  const guests = Object.entries(rendering.guests ?? {}).map(
    ([name, { nodePaths: _paths, ...guest }]) => [name, guest] as const,
  )
  return {
    ...rendering,
    ...(guests.length > 0 && { guests: Object.fromEntries(guests) }),
    isRehearsal: true,
    hosts: Object.fromEntries(hosts),
  }
}
