/** Finds the line on a host that caused a validation error in the imported lab. */
import type { ImportReader, RunningHost, HostFileLocation } from '../../../renderers/renderer.ts'
import { matchesPathGlob } from './path-glob.ts'

/**
 * Searches the host files that a service was imported from. Returns the first line that contains a quoted word, an IP
 * address or the refused number from `message`, or else the first file.
 */
export function findHostFileLineForImportError(
  message: string,
  hosts: readonly RunningHost[],
  { paths }: Pick<ImportReader, 'paths'>,
): HostFileLocation {
  const words = [...message.matchAll(/"([^"\s]{2,})"|(\d+(?:\.\d+){3}|^\d{3,})/g)].flatMap(([, quoted, ip]) => [
    quoted ?? ip ?? '',
  ])
  const files = hosts.flatMap(({ name: host, files: all }) =>
    Object.entries(all)
      .filter(([path]) => paths.some((pattern) => matchesPathGlob(pattern, path)))
      .map(([path, { text }]) => ({ host, path, lines: text.split('\n') })),
  )
  for (const word of words.flatMap((one) => one.split('-')))
    for (const { host, path, lines } of files) {
      const line = word.length < 2 ? -1 : lines.findIndex((one) => !/^\s*#/.test(one) && one.includes(word))
      if (line >= 0) return { host, path, line: line + 1 }
    }
  const [first] = files
  return { host: first?.host ?? hosts[0]?.name ?? '', path: first?.path ?? '/etc', line: 0 }
}
