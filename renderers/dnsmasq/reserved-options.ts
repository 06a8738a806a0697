/**
 * Whether users must not set this option, because quorate already writes it to dnsmasq.conf from the lab. With
 * "additions: false", only a port other than 53 is rejected, because clients always query that port.
 */
export function isReservedDnsmasqOption(line: string, additions: boolean): boolean {
  return additions ? /^(?:port|interface|domain)(?:=|$)/.test(line) : /^port=(?!53$)/.test(line)
}
