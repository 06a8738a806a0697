/** Determines from the text of an nftables file how it treats new connections to a TCP port of the host (nft(8)). */

/**
 * Searches the input chains for a rule that blocks the port, or for a drop policy with no rule that accepts it. Returns
 * null unless the port is certainly blocked.
 */
export function findNftRuleBlockingPort(text: string, port: number): string | null {
  for (const rules of inputChains(text.replaceAll(/#.*$/gm, ''))) {
    if (rules.some(hasExternalReference)) continue
    for (const rule of rules) {
      if (mayAccept(rule, port)) break
      if (alwaysDrops(rule, port)) return rule
    }
    const policy = rules.find((rule) => /\bpolicy drop$/.test(rule))
    if (policy !== undefined && !rules.some((rule) => mayAccept(rule, port))) return 'policy drop'
  }
  return null
}

/** Whether the ruleset filters incoming traffic at all. */
export function hasNftInputHook(text: string): boolean {
  return /\bhook\s+input\b/.test(text.replaceAll(/#.*$/gm, ''))
}

/** Returns the statements of each filter chain on the input hook, with white space normalized. */
function inputChains(text: string): readonly (readonly string[])[] {
  const chains = [...text.matchAll(/\bchain\s+\S+\s*\{/g)].map((match) =>
    readBlockBody(text, match.index + match[0].length),
  )
  return chains.map(splitStatements).filter((rules) => rules.some((rule) => /^type filter hook input\b/.test(rule)))
}

/** Returns the text from `start` up to the matching closing brace. */
function readBlockBody(text: string, start: number): string {
  let depth = 1
  for (let index = start; index < text.length; index += 1) {
    if (text[index] === '{') depth += 1
    if (text[index] === '}') depth -= 1
    if (depth === 0) return text.slice(start, index)
  }
  return text.slice(start)
}

function splitStatements(body: string): readonly string[] {
  const oneLineSets = body.replaceAll(/\{[^{}]*\}/g, (set) => set.replaceAll('\n', ' '))
  return oneLineSets
    .split(/[;\n]/)
    .map((statement) => statement.trim().replaceAll(/\s+/g, ' '))
    .filter((statement) => statement !== '')
}

/** The outcome is unknown if a rule refers to other chains, maps, variables or files. */
function hasExternalReference(rule: string): boolean {
  return /\b(?:jump|goto|vmap|include)\b|\$/.test(rule)
}

/**
 * True for any accept rule, unless it clearly applies to other traffic: established connections, loopback, ICMP or
 * other ports.
 */
function mayAccept(rule: string, port: number): boolean {
  if (!/\baccept\b/.test(rule) || /\bpolicy\b/.test(rule)) return false
  if (/\bct state\b/.test(rule) && !/\bnew\b/.test(rule)) return false
  if (/\biif(?:name)? "?lo"?\b/.test(rule) || /\b(?:icmp|icmpv6|ipv6-icmp|udp|vrrp|igmp)\b/.test(rule)) return false
  const isListed = listsPort(rule, port)
  return isListed === null || isListed !== /\bdport !=/.test(rule)
}

/** Whether the rule drops or rejects the port with no other condition. */
function alwaysDrops(rule: string, port: number): boolean {
  const unconditionalDropPattern =
    /^tcp dport (?:\{[^}]*\}|[\w-]+)(?: counter)?(?: log(?: prefix "[^"]*")?)? (?:drop|reject(?: with .*)?)$/
  return unconditionalDropPattern.test(rule) && listsPort(rule, port) === true
}

/** Whether the rule lists this destination port, or null if it lists none. */
function listsPort(rule: string, port: number): boolean | null {
  const [, set, single] = /\bdport (?:!= ?)?(?:\{([^}]*)\}|([\w-]+))/.exec(rule) ?? []
  const ranges = (set ?? single)?.split(',').map((part) => part.trim().replace(/^ssh$/, '22').split('-'))
  return ranges?.some(([low = '', high = low]) => port >= Number(low) && port <= Number(high)) ?? null
}
