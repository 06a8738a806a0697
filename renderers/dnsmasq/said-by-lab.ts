/**
 * Whether an option is none that somebody can write himself: what the lab says of it is in dnsmasq.conf already. Without additions of quorate's that is only
 * another port, for clients ask at port 53.
 */
export function saidByLab(line: string, additions: boolean): boolean {
  return additions ? /^(?:port|interface|domain)(?:=|$)/.test(line) : /^port=(?!53$)/.test(line)
}
