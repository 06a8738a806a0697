/** Finds file contents to show on only one page. For example, /etc/hosts lists every host and exists on every host. */
import type { Lab } from '../../../renderers/renderer.ts'
import { formatTextWithPlaceholderNames } from '../bundle/text.ts'
import type { LabRendering, Sha256 } from '../bundle/rendering.ts'

/** The host page and path where a shared file's content is shown. */
export interface SharedFileDocsPageLocation {
  readonly host: string
  readonly path: string
  /** The number of hosts that have this content. */
  readonly hosts: number
}

/** Up to this many hosts, the content is shown on each host's page. */
const maxCopies = 64
/** Content up to this length takes no more space than a link. */
const minSharedChars = 1000

/** Returns the long files that many hosts share, keyed by the digest of their content. */
export function findLongFilesIdenticalOnManyHosts(
  lab: Lab,
  rendering: LabRendering,
): ReadonlyMap<Sha256, SharedFileDocsPageLocation> {
  const locations = new Map<Sha256, { readonly host: string; readonly path: string; hosts: number }>()
  for (const host of Object.keys(lab.hosts)) {
    for (const { content, path } of rendering.hosts[host]?.parts.flatMap(({ files }) => files) ?? []) {
      const location = locations.get(content)
      if (location === undefined) locations.set(content, { host, path, hosts: 1 })
      else location.hosts += 1
    }
  }
  const isLong = (content: Sha256) =>
    formatTextWithPlaceholderNames(rendering.contents[content] ?? []).length > minSharedChars
  return new Map([...locations].filter(([content, { hosts }]) => hosts > maxCopies && isLong(content)))
}
