/** Parses the dnsmasq configuration of running hosts (dnsmasq(8)). */
import type { RunningHost, HostFileLocation } from '../renderer.ts'
import { dnsmasqConfPath as conf } from './settings.ts'

export interface DnsmasqOption {
  /** The option name without leading hyphens, for example "dhcp-range". */
  readonly key: string
  readonly value: string
  readonly at: HostFileLocation
}

/** Returns a host's options in order, from dnsmasq.conf and from the files in /etc/dnsmasq.d that Debian also reads. */
export function readDnsmasqOptions({ name: host, files }: RunningHost): readonly DnsmasqOption[] {
  const includedPaths = Object.keys(files).filter((path) =>
    /^\/etc\/dnsmasq\.d\/(?!.*\.dpkg-(?:dist|old|new)$)/.test(path),
  )
  return [conf, ...includedPaths.toSorted()].flatMap((path) =>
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
