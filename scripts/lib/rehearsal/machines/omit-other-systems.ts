/** Rehearsal hosts run Debian, even those that represent a guest with another system. Pure. */
import type { Group } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'

/** These configure daemons that Debian does not install by default. */
const ubuntuOnlyParts = new Set(['resolver.resolved'])

/** Omits the parts that need Ubuntu, and the groups that need a service of a guest with `os: other` to respond. */
export function omitWhatNeedsOtherSystems(rendering: LabRendering): LabRendering {
  if (Object.values(rendering.hosts).every(({ os }) => os === undefined)) return rendering
  const canRehearse = ({ id, members }: Group) =>
    id.startsWith('guest@') || members.every(({ host }) => rendering.hosts[host]?.os !== 'other')
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.filter(({ id }) => !ubuntuOnlyParts.has(id))
    return [host, { ...bundle, parts, groups: bundle.groups.filter(canRehearse) }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}

/** Keeps the deployment from warning that the rehearsal hosts of Ubuntu guests run Debian. */
export function declareUbuntuGuestsAsDebian(rendering: LabRendering): LabRendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const { os, ...asDebian } = bundle
    return [host, os === 'ubuntu' ? asDebian : bundle] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}
