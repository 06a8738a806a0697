/** The virtual routers that running hosts play (keepalived.conf(5)). */
import { sectionsIn, statementsIn, type Statement } from '../shared/formats/braces.ts'
import type { RunningHost, Spot } from '../renderer.ts'
import { path } from './settings.ts'

export interface RunningInstance {
  readonly host: string
  /** As the lab can call it. */
  readonly router: string
  /** As keepalived calls it. */
  readonly called: string
  readonly statements: readonly Statement[]
  /** Virtual addresses, without prefix. */
  readonly addresses: readonly string[]
  readonly interface: string
  readonly at: Spot
}

/** In the order of the hosts. The instance for IPv6 of a router that has one for IPv4 is that router's. */
export function instancesOn(hosts: readonly RunningHost[]): readonly RunningInstance[] {
  return hosts.flatMap(({ name: host, files }) => {
    const sections = sectionsIn(statementsOf(files[path]?.text), 'vrrp_instance')
    const names = sections.map(({ text }) => labelOf(text))
    return sections.map(({ line, body }, index): RunningInstance => {
      const name = names[index] ?? ''
      const base = name.replace(/_6$/, '')
      const virtual = ['virtual_ipaddress', 'virtual_ipaddress_excluded'].flatMap((key) => sectionsIn(body, key))
      return {
        host,
        called: sections[index]?.text.split(' ')[1] ?? name,
        router: base !== name && names.includes(base) ? base : name,
        statements: body,
        addresses: virtual.flatMap((section) => section.body.map(({ text }) => text.split(/[ /]/)[0] ?? '')),
        interface: argumentOf(body, 'interface')?.text ?? '',
        at: { host, path, line },
      }
    })
  })
}

export function statementsOf(text = ''): readonly Statement[] {
  return statementsIn(text, /[#!]/)
}

/** What stands behind a word; undefined where the word does not. */
export function argumentOf(statements: readonly Statement[], word: string) {
  const found = statements.find(({ text, body }) => body === null && text.split(' ')[0] === word)
  return found === undefined ? undefined : { text: found.text.slice(word.length + 1), line: found.line }
}

function labelOf(text: string): string {
  const name = (text.split(' ')[1] ?? '').toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return /^[a-z]/.test(name) ? name.slice(0, 31) : `router-${name}`.slice(0, 31)
}
