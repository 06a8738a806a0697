/**
 * Parses a Proxmox VE firewall file: cluster.fw, host.fw or VMID.fw (pve-firewall(8)). Lines with syntax errors are
 * skipped, as in Proxmox VE.
 */

export interface PveFirewallFile {
  readonly path: string
  /** Keys and values are in lower case. */
  readonly options: ReadonlyMap<string, string>
  readonly rules: readonly FirewallRuleLine[]
  /** Groups, aliases and IP sets are keyed by their lower-case name. */
  readonly groups: ReadonlyMap<string, readonly FirewallRuleLine[]>
  readonly aliases: ReadonlyMap<string, { readonly line: number; readonly address: string }>
  readonly ipsets: ReadonlyMap<string, { readonly line: number; readonly entries: readonly string[] }>
}

const ruleKeys = ['i', 'proto', 'dport', 'sport', 'source', 'dest', 'log', 'icmp-type'] as const
type RuleKey = (typeof ruleKeys)[number]

const logLevel = /^(?:emerg|alert|crit|err|warning|notice|info|debug|nolog)$/

/** An enabled rule. */
export interface FirewallRuleLine {
  readonly line: number
  readonly text: string
  readonly type: 'in' | 'out' | 'group'
  /** ACCEPT, DROP, REJECT, or the name of the group. */
  readonly action: string
  readonly macro: string | null
  readonly options: Readonly<Partial<Record<RuleKey, string>>>
}

export function parsePveFirewallFile(path: string, text: string): PveFirewallFile {
  const options = new Map<string, string>()
  const rules: FirewallRuleLine[] = []
  const groups = new Map<string, FirewallRuleLine[]>()
  const aliases = new Map<string, { line: number; address: string }>()
  const ipsets = new Map<string, { line: number; entries: string[] }>()
  let section = ''
  let name = ''
  for (const [index, raw] of text.split('\n').entries()) {
    const line = index + 1
    const content = raw.replace(/#.*/s, '').trim()
    const header = /^\[(options|rules|aliases|(?:group|ipset)(?=\s))\s*(\S*)\]$/.exec(content.toLowerCase())
    if (content === '') continue
    if (header !== null) {
      ;[, section = '', name = ''] = header
      if (section === 'group') groups.set(name, [])
      if (section === 'ipset') ipsets.set(name, { line, entries: [] })
    } else if (section === 'options') {
      // Match the raw line, because an option line cannot have a comment.
      const [, key, value] = /^\s*(\w+):\s*(\d+|accept|drop|reject)\s*$/.exec(raw.toLowerCase()) ?? []
      if (key !== undefined && value !== undefined) options.set(key, value.replace(/^0+(?=\d)/, ''))
    } else if (section === 'aliases') {
      const [, alias, address] = /^(\S+)\s+(\S+)$/.exec(content) ?? []
      if (alias !== undefined && address !== undefined) aliases.set(alias.toLowerCase(), { line, address })
    } else if (section === 'ipset') ipsets.get(name)?.entries.push(content)
    else if (section === 'rules') rules.push(...parseRule(line, content))
    else if (section === 'group') groups.get(name)?.push(...parseRule(line, content))
  }
  return { path, options, rules, groups, aliases, ipsets }
}

/** Returns nothing for a disabled rule ("|IN ..."), a FORWARD rule or a syntax error. */
function parseRule(line: number, text: string): readonly FirewallRuleLine[] {
  const [first = '', second = '', ...words] = text.split(/\s+/)
  const type = first.toLowerCase()
  const options: Partial<Record<RuleKey, string>> = {}
  for (let index = 0; index < words.length; index += 2) {
    const word = words[index] ?? ''
    const key = word === '-p' ? 'proto' : ruleKeys.find((known) => word === `-${known}` || word === `--${known}`)
    const value = words[index + 1]
    if (key === undefined || value === undefined || (type === 'group' && key !== 'i')) return []
    options[key] = value
  }
  const lacksProtocol = (options.dport ?? options.sport) !== undefined && options.proto === undefined
  if (lacksProtocol || !logLevel.test(options.log ?? 'nolog')) return []
  if (type === 'group') return [{ line, text, type, action: second, macro: null, options }]
  const [, plain, macro = null, inMacro] = /^(?:(ACCEPT|DROP|REJECT)|(\S+)\((ACCEPT|DROP|REJECT)\))$/.exec(second) ?? []
  const action = plain ?? inMacro
  return action === undefined || (type !== 'in' && type !== 'out') ? [] : [{ line, text, type, action, macro, options }]
}
