/** Files of running hosts that the lab does not write. */
import type { Reader, RunningHost } from '../../../renderers/renderer.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { matches } from './pattern.ts'
import type { FoundHost } from './running-host.ts'
import { whyPrivate } from './secrets/secretive.ts'

export interface LeftFile {
  readonly host: string
  readonly path: string
  /** Why it cannot come into the lab; null where nobody asked for that. */
  readonly why: string | null
}

/** The host with those of its files that nobody writes, and that the reader may take: without secrets. */
export function leftOn(host: RunningHost, { paths, plain = [] }: Reader, rendering: Rendering): RunningHost {
  const written = writtenOn(host.name, rendering)
  const isAsked = (path: string) => paths.some((pattern) => matches(pattern, path))
  const left = Object.entries(host.files).filter(
    ([path, file]) => !written.has(path) && isAsked(path) && whyPrivate(file, isPlain(path, plain)) === null,
  )
  return { ...host, files: Object.fromEntries(left) }
}

function isPlain(path: string, plain: readonly string[]): boolean {
  return plain.some((pattern) => matches(pattern, path))
}

/** What stays on the host alone, by path. `told`: files whose content the lab has in another way. `plain`: patterns of those that hold no secret. */
export function leftAlone(
  host: FoundHost,
  rendering: Rendering,
  told: ReadonlySet<string>,
  plain: readonly string[],
): readonly LeftFile[] {
  const written = writtenOn(host.name, rendering)
  const files = Object.entries(host.files)
    .filter(([path]) => !written.has(path) && !told.has(path))
    .map(([path, file]) => ({ path, why: whyPrivate(file, isPlain(path, plain)) }))
  return [...files, ...host.unread]
    .map(({ path, why }) => ({ host: host.name, path, why }))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/** The boot guard (boot-guard.sh), which every deployment installs. */
const guardUnits = ['/etc/systemd/system/quorate-guard.service', '/etc/systemd/system/quorate-guard-early.service']

/** With the copies that are laid by themselves, and quorate's own. */
function writtenOn(host: string, rendering: Rendering): ReadonlySet<string> {
  const files = (rendering.hosts[host]?.parts ?? []).flatMap((part) => part.files)
  return new Set([
    ...guardUnits,
    ...files.flatMap(({ path, copy }) => (copy === undefined ? [path] : [path, copy.path])),
  ])
}
