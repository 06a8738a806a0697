import type { Text } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import file from './hosts.njk'
import type { HostsSettings } from './settings.ts'

type Lines = HostsSettings['lines']

/** Of the same lines. */
interface Names {
  readonly text: Text
  /** By name. */
  readonly ips: ReadonlyMap<string, readonly string[]>
}

const known = new WeakMap<Lines, Names>()

/** The file's text, and the addresses that it has for each name. Nearly all hosts have the same, and it names them all: it is made once. */
export function namesIn(lines: Lines): Names {
  const before = known.get(lines)
  if (before !== undefined) return before
  const ips = new Map<string, string[]>()
  for (const { ip, names } of lines) {
    for (const name of names) {
      const there = ips.get(name)
      if (there === undefined) ips.set(name, [ip])
      else there.push(ip)
    }
  }
  const made = { text: template(file, { lines }), ips }
  known.set(lines, made)
  return made
}
