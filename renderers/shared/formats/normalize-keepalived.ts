/** Normalizes keepalived.conf to what keepalived understands, regardless of formatting (keepalived.conf(5), 2.2.7). */
import { compareStrings } from '../collections.ts'
import { parseBracedConfig, type BracedConfigStatement } from './parse-braced-config.ts'

/**
 * Returns null for unsupported syntax: strings with a backslash or comment character, conditionals, definitions and
 * includes.
 */
export function normalizeKeepalivedConf(text: string): string | null {
  const lines = text.split('\n').map((line) => withoutComment(line.replace(/\r$/, '')))
  if (lines.some((line) => line === null || !isSupportedLine(line))) return null
  const all = parseBracedConfig(lines.join('\n'), /(?!)/)
  if (lines.join('').split('{').length !== lines.join('').split('}').length) return null
  const first = all.findIndex(isInstance)
  const before = first < 0 ? all : all.slice(0, first)
  const after = all.slice(before.length)
  // keepalived resolves references while it reads an instance, so a script that is defined later is not found.
  if (after.some((statement) => !isInstance(statement) && !statement.text.startsWith('virtual_server'))) return null
  const hasVersion = before.some(({ body }) => body?.some((statement) => statementKey(statement) === 'vrrp_version'))
  const instances = all
    .filter(isInstance)
    .map((statement) => ({ ...statement, body: normalizeInstance(statement.body ?? [], hasVersion) }))
  if (instances.some(({ body }) => body === null)) return null
  const others = all.filter((statement) => !isInstance(statement))
  return [...others.map(formatStatement), ...instances.map(formatStatement).toSorted()].join('\n')
}

/** Returns null if a quoted string contains a comment character or is not terminated. */
function withoutComment(line: string): string | null {
  const [plain = '', ...rest] = line.split('"')
  const at = plain.search(/[#!]/)
  if (at >= 0) return plain.slice(0, at)
  if (rest.length === 0) return line
  const [string = '', ...remainder] = rest
  if (remainder.length === 0 || /[#!]/.test(string)) return null
  const stripped = withoutComment(remainder.join('"'))
  return stripped === null ? null : `${plain}"${string}"${stripped}`
}

/** Spaces and braces inside a quoted string are part of the string. */
function isSupportedLine(line: string): boolean {
  return !/[^\t -~]|[\\$~]|^\s*@|^\s*include|"[^"]*(?:[{}]| {2}|\t)[^"]*"/.test(line) && line.length < 500
}

function isInstance({ text, body }: BracedConfigStatement): boolean {
  return body !== null && text.startsWith('vrrp_instance ')
}

function formatStatement({ text, body }: BracedConfigStatement): string {
  return body === null ? text : `${text} {\n${body.map(formatStatement).join('\n')}\n}`
}

/** Keys whose position within an instance does not matter. All other keys keep their order. */
const unorderedKeys = [
  'advert_int',
  'authentication',
  'down_timer_adverts',
  'interface',
  'nopreempt',
  'priority',
  'version',
  'virtual_ipaddress',
  'virtual_router_id',
]

type Statements = readonly BracedConfigStatement[]

/** Drops default values and sorts the keys. Returns null if one of the `unorderedKeys` is set twice. */
function normalizeInstance(body: Statements, hasVersion: boolean): Statements | null {
  const keys = body.map(statementKey)
  if (unorderedKeys.some((key) => keys.filter((other) => other === key).length > 1)) return null
  const nic = body.find((statement) => statementKey(statement) === 'interface')?.text.split(' ')[1] ?? ''
  // If the instance creates its own interface, the addresses are on that interface.
  const device = keys.some((key) => ['use_vmac', 'use_ipvlan', 'vrf'].includes(key)) ? null : nic
  // Any state other than MASTER means BACKUP, which is the default.
  const defaultPattern = /^(?:advert_int 1|priority 100|state (?!MASTER$).*)$/
  const isNonDefault = ({ text }: BracedConfigStatement) =>
    !defaultPattern.test(text) && (hasVersion || text !== 'version 2')
  const normalized = body.filter(isNonDefault).map((statement) => {
    if (statement.text === 'authentication') return { ...statement, body: (statement.body ?? []).toSorted(compareText) }
    if (statement.text !== 'virtual_ipaddress' || statement.body === null) return statement
    const addresses = statement.body.map((line) => ({ ...line, text: normalizeAddress(line.text, device) }))
    return { ...statement, body: addresses }
  })
  const rank = (statement: BracedConfigStatement) => unorderedKeys.indexOf(statementKey(statement))
  return normalized.toSorted((a, b) => rank(a) - rank(b))
}

function statementKey({ text }: BracedConfigStatement): string {
  return text.split(' ')[0] ?? ''
}

function compareText(a: BracedConfigStatement, b: BracedConfigStatement): number {
  return compareStrings(a.text, b.text)
}

/**
 * An address without a prefix is a host address (/32 or /128), and an address without "dev" uses the instance's
 * interface.
 */
function normalizeAddress(line: string, nic: string | null): string {
  const [address = '', ...rest] = line.split(' ')
  const cidr = address.includes('/') ? address : `${address}/${address.includes(':') ? 128 : 32}`
  return rest.length === 2 && rest[0] === 'dev' && rest[1] === nic ? cidr : [cidr, ...rest].join(' ')
}
