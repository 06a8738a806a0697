import type { FileContent } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import file from './hosts.njk'
import type { EtcHostsSettings } from './settings.ts'

type HostsLines = EtcHostsSettings['lines']

interface RenderedHostsFile {
  readonly text: FileContent
  /** The addresses of each host name. */
  readonly ips: ReadonlyMap<string, readonly string[]>
}

const cache = new WeakMap<HostsLines, RenderedHostsFile>()

/**
 * Returns the text of /etc/hosts and the addresses of each name in it. Cached, because the file lists every host and is
 * the same on nearly all of them.
 */
export function renderEtcHostsFile(lines: HostsLines): RenderedHostsFile {
  const cached = cache.get(lines)
  if (cached !== undefined) return cached
  const ips = new Map<string, string[]>()
  for (const { ip, names } of lines) {
    for (const name of names) {
      const existing = ips.get(name)
      if (existing === undefined) ips.set(name, [ip])
      else existing.push(ip)
    }
  }
  const rendered = { text: template(file, { lines }), ips }
  cache.set(lines, rendered)
  return rendered
}
