/** Rehearsal hosts run Debian, which lacks the daemons that some parts for Ubuntu configure. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'

const ubuntuOnlyParts = new Set(['resolver.resolved'])

export function omitUbuntuOnlyParts(rendering: LabRendering): LabRendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.filter(({ id }) => !ubuntuOnlyParts.has(id))
    return [host, parts.length === bundle.parts.length ? bundle : { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}
