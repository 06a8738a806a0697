/**
 * Whether an option is forbidden in the lab because quorate generates it. With "additions: false" (no generated
 * extras), only a port other than 53 is forbidden, because clients always query port 53.
 */
export function isReservedDnsmasqOption(line: string, additions: boolean): boolean {
  return additions ? /^(?:port|interface|domain)(?:=|$)/.test(line) : /^port=(?!53$)/.test(line)
}
