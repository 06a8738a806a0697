/** Parses dnsmasq's configuration (dnsmasq(8)), and recognizes the options that a lab must not set. */
import type { RunningHost, HostFileLocation } from '../renderer.ts'
import { dnsmasqConfPath } from './settings.ts'

export interface DnsmasqOption {
  /** The option name without leading hyphens, for example "dhcp-range". */
  readonly key: string
  readonly value: string
  readonly at: HostFileLocation
}

/** Returns a host's options in order, from dnsmasq.conf and from the files in /etc/dnsmasq.d that Debian also reads. */
export function readOptions({ name: host, files }: RunningHost): readonly DnsmasqOption[] {
  const included = Object.keys(files).filter((path) => /^\/etc\/dnsmasq\.d\/(?!.*\.dpkg-(?:dist|old|new)$)/.test(path))
  return [dnsmasqConfPath, ...included.toSorted()].flatMap((path) =>
    nonCommentLines(files[path]?.text).map(({ text, line }) => {
      const [key = '', ...value] = text.split('=')
      return { key: key.trim(), value: value.join('=').trim(), at: { host, path, line } }
    }),
  )
}

/**
 * Returns the non-empty lines of a configuration, hosts or reservations file, without comments and with their line
 * numbers.
 */
export function nonCommentLines(text = ''): readonly { readonly text: string; readonly line: number }[] {
  return text
    .split('\n')
    .map((line, index) => ({ text: line.replace(/(?:^|\s)#.*$/, '').trim(), line: index + 1 }))
    .filter((line) => line.text !== '')
}

export function formatOption({ key, value }: DnsmasqOption): string {
  return value === '' ? key : `${key}=${value}`
}

export function optionValues(options: readonly DnsmasqOption[], key: string): readonly string[] {
  return options.filter((option) => option.key === key).map(({ value }) => value)
}

export function isInMainFile({ at }: DnsmasqOption): boolean {
  return at.path === dnsmasqConfPath
}

/** With "additions: false", quorate generates no extras, so only the port is reserved. Clients always query port 53. */
export function isReservedDnsmasqOption(line: string, additions: boolean): boolean {
  return additions ? /^(?:port|interface|domain)(?:=|$)/.test(line) : /^port=(?!53$)/.test(line)
}
