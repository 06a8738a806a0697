/**
 * Symbolic links at managed paths. quorate never replaces a link and never writes through one, because another program
 * probably maintains it. A link that the file's service accepts is recorded instead of the file. Pure.
 */
import type { FileManifest } from '../../bundle/rendering.ts'
import type { Failure } from '../../failure.ts'
import { formatHostPath, type PathOnHost } from '../host-path.ts'
import type { DesiredFile } from './desired-file.ts'
import type { HostFacts } from './facts.ts'

type PathFacts = Pick<HostFacts, 'paths'> | undefined

/** Null if the path is not a link, or was not inspected. */
export function findLinkTarget(facts: PathFacts, path: string): string | null {
  const onDisk = facts?.paths[path]
  return onDisk?.kind === 'other' ? (onDisk.linkTarget ?? null) : null
}

/** Returns what the host records for such a link: "link:TARGET" in place of a hash, so that drift is still detected. */
export function findAcceptedLink(facts: PathFacts, file: FileManifest | null): DesiredFile | null {
  if (file?.acceptedLinks === undefined) return null

  const target = findLinkTarget(facts, file.path)
  if (target === null || !file.acceptedLinks.includes(target)) return null
  return { file, source: 'live', hash: `link:${target}`, serial: null }
}

export interface BlockingLink extends PathOnHost {
  readonly target: string
}

export function describeBlockingLinks(links: readonly BlockingLink[]): Omit<Failure, 'now'> {
  const found = links.map((link) => `${formatHostPath(link)} is a symbolic link to ${JSON.stringify(link.target)}`)
  const copies = links.map(({ host, path }) => `on ${host}: cp --remove-destination "$(realpath '${path}')" '${path}'`)
  return {
    code: 'path-is-link',
    where: links.map(formatHostPath).join(', '),
    what: `${found.join('; ')}; quorate does not replace links, because another program may maintain them`,
    next: `take the file's service off that host in the lab; or turn off that program, replace the link with a copy (as root ${copies.join('; ')}) or remove it if it leads to no file, and deploy again`,
  }
}
