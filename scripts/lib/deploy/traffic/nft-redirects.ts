/** Finds the DNAT rules in the output of `nft -j list table`, whose format is in libnftables-json(5). Pure. */
import { followNatRules, type NatConditions, type NatRedirect, type NatRule } from './nat-rules.ts'
import { parseIpOrSubnet, type PortRange } from './ranges.ts'

/** The keys that are read from the objects among nft's expressions. */
interface Expression {
  readonly payload?: { readonly protocol?: string; readonly field?: string }
  readonly meta?: { readonly key: string }
  readonly concat?: readonly Value[]
  readonly set?: readonly Value[]
  readonly range?: readonly [number, number]
  readonly prefix?: { readonly addr: string; readonly len: number }
  readonly elem?: { readonly val: Value }
  readonly map?: Lookup
  readonly jump?: { readonly target: string }
  readonly goto?: { readonly target: string }
}

type Value = string | number | Expression | MapElement
type MapElement = readonly [key: Value, value: Value]

interface Lookup {
  readonly key: Value
  readonly data: Value
}

interface Statement extends Expression {
  readonly match?: { readonly op: string; readonly left: Value; readonly right: Value }
  readonly vmap?: Lookup
  readonly dnat?: { readonly addr?: Value }
}

interface NamedSet {
  readonly name: string
  readonly elem?: readonly Value[]
}

interface TableEntry {
  readonly chain?: { readonly name: string; readonly type?: string; readonly hook?: string }
  readonly rule?: { readonly chain: string; readonly expr: readonly Statement[] }
  readonly set?: NamedSet
  readonly map?: NamedSet
}

type NamedSets = ReadonlyMap<string, readonly Value[]>

/** `output` has one table on each line. Throws a SyntaxError if a line is not JSON. */
export function parseNftRedirects(output: string): readonly NatRedirect[] {
  const tables = output.split('\n').filter((line) => line.trim() !== '')
  return tables.flatMap((line) => listRedirects((JSON.parse(line) as { nftables: TableEntry[] }).nftables))
}

function listRedirects(entries: readonly TableEntry[]): readonly NatRedirect[] {
  const named = entries.flatMap(({ set, map }) => set ?? map ?? [])
  const sets = new Map(named.map(({ name, elem = [] }) => [`@${name}`, elem]))
  const chains = entries.flatMap(({ chain }) => chain ?? [])
  const hooked = chains.filter(({ type, hook }) => type === 'nat' && hook === 'prerouting').map(({ name }) => name)
  const rules = entries.flatMap(({ rule }) => (rule === undefined ? [] : expandRule(rule.chain, rule.expr, sets)))
  return followNatRules(rules, hooked)
}

/** Returns one rule for each combination of the elements of its sets and maps. */
function expandRule(chain: string, statements: readonly Statement[], sets: NamedSets): readonly NatRule[] {
  let rules: readonly NatRule[] = [{ chain }]
  for (const statement of statements) {
    const choices = listChoices(statement, sets)
    rules = rules.flatMap((rule) => choices.map((choice) => ({ ...rule, ...choice })))
  }
  return rules
}

function listChoices(statement: Statement, sets: NamedSets): readonly Omit<NatRule, 'chain'>[] {
  const { match, vmap, dnat } = statement
  if (match !== undefined) {
    const isKnown = match.op === '==' && Object.keys(readConditions(match.left, 0)).length > 0
    return isKnown ? listElements(match.right, sets).map((value) => readConditions(match.left, value)) : [{}]
  }
  if (vmap !== undefined)
    return listMapEntries(vmap, sets).map(([conditions, verdict]) => ({ ...conditions, ...readJump(verdict) }))
  if (dnat === undefined) return [readJump(statement)]

  const { map } = asExpression(dnat.addr)
  if (map === undefined) return [{ target: readAddress(dnat.addr) }]
  return listMapEntries(map, sets).map(([conditions, target]) => ({ ...conditions, target: readAddress(target) }))
}

function listElements(value: Value, sets: NamedSets): readonly Value[] {
  return (typeof value === 'string' ? sets.get(value) : asExpression(value).set) ?? [value]
}

function listMapEntries({ key, data }: Lookup, sets: NamedSets): readonly (readonly [NatConditions, Value])[] {
  const pairs = listElements(data, sets).filter((element): element is MapElement => Array.isArray(element))
  return pairs.map(([element, value]) => [readConditions(key, element), value])
}

function readConditions(field: Value, element: Value): NatConditions {
  const { payload, meta, concat } = asExpression(field)
  const value = asExpression(element).elem?.val ?? element
  const { range, prefix, concat: parts = [] } = asExpression(value)
  if (concat !== undefined)
    return Object.assign({}, ...concat.map((part, index) => readConditions(part, parts[index] ?? ''))) as NatConditions

  const name = meta?.key ?? payload?.field
  const text = prefix === undefined ? (typeof value === 'object' ? '' : String(value)) : `${prefix.addr}/${prefix.len}`
  if (name === 'daddr') return { destination: text }
  if (name === 'saddr') return { source: text }
  if (name === 'l4proto' || name === 'protocol' || name === 'nexthdr') return { protocol: protocolNames[text] ?? text }
  if (name !== 'dport') return {}
  const ports: readonly PortRange[] = [range ?? [Number(text), Number(text)]]
  const protocol = payload?.protocol ?? 'th'
  return protocol === 'th' ? { ports } : { protocol, ports }
}

/** nft prints numbers on a host without /etc/protocols. */
const protocolNames: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp' }

function readJump(verdict: Value): Pick<NatRule, 'jump'> {
  const { jump, goto } = asExpression(verdict)
  const chain = (jump ?? goto)?.target
  return chain === undefined ? {} : { jump: chain }
}

function readAddress(value: Value | undefined): string | null {
  const address = asExpression(value).concat?.[0] ?? value
  return typeof address === 'string' && parseIpOrSubnet(address) !== null ? address : null
}

function asExpression(value: Value | undefined): Expression {
  return typeof value === 'object' ? (value as Expression) : {}
}
