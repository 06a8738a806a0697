/** keepalived.conf in one form: what keepalived makes of it, however it is written (keepalived.conf(5), 2.2.7). */
import { statementsIn, type Statement } from './braces.ts'

/** Null where it says more than this can tell: strings with a backslash or a comment sign, conditions, definitions, and other files. */
export function keepalivedForm(text: string): string | null {
  const lines = text.split('\n').map((line) => withoutComment(line.replace(/\r$/, '')))
  if (lines.some((line) => line === null || !isPlain(line))) return null
  const all = statementsIn(lines.join('\n'), /(?!)/)
  if (lines.join('').split('{').length !== lines.join('').split('}').length) return null
  const first = all.findIndex(isInstance)
  const [before, after] = first < 0 ? [all, []] : [all.slice(0, first), all.slice(first)]
  // What an instance names is looked for when it is read: a script behind it is not found.
  if (after.some((one) => !isInstance(one) && !one.text.startsWith('virtual_server'))) return null
  const hasVersion = before.some(({ body }) => body?.some((one) => keyOf(one) === 'vrrp_version'))
  const instances = all.filter(isInstance).map((one) => ({ ...one, body: instanceForm(one.body ?? [], hasVersion) }))
  if (instances.some(({ body }) => body === null)) return null
  return [...all.filter((one) => !isInstance(one)).map(said), ...instances.map(said).toSorted()].join('\n')
}

/** Null for a string in which a comment sign stands, or that does not end. */
function withoutComment(line: string): string | null {
  const [plain = '', ...rest] = line.split('"')
  const at = plain.search(/[#!]/)
  if (at >= 0) return plain.slice(0, at)
  if (rest.length === 0) return line
  const [string = '', ...behind] = rest
  if (behind.length === 0 || /[#!]/.test(string)) return null
  const left = withoutComment(behind.join('"'))
  return left === null ? null : `${plain}"${string}"${left}`
}

/** Blanks in a string are part of it, and so are braces. */
function isPlain(line: string | null): boolean {
  return (
    line !== null && !/[^\t -~]|[\\$~]|^\s*@|^\s*include|"[^"]*(?:[{}]| {2}|\t)[^"]*"/.test(line) && line.length < 500
  )
}

function isInstance({ text, body }: Statement): boolean {
  return body !== null && text.startsWith('vrrp_instance ')
}

function said({ text, body }: Statement): string {
  return body === null ? text : `${text} {\n${body.map(said).join('\n')}\n}`
}

/** Settings that may stand anywhere in an instance; the others stay in their order. */
const free = [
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

/** Without what is so anyway. Null where it says one thing twice. */
function instanceForm(body: readonly Statement[], hasVersion: boolean): readonly Statement[] | null {
  const keys = body.map(keyOf)
  if (free.some((key) => keys.filter((other) => other === key).length > 1)) return null
  const card = body.find((one) => keyOf(one) === 'interface')?.text.split(' ')[1] ?? ''
  // Where it makes an interface for itself, that one has the addresses.
  const isOwn = keys.some((key) => ['use_vmac', 'use_ipvlan', 'vrf'].includes(key))
  // Whoever does not begin as MASTER begins as BACKUP.
  const usual = /^(?:advert_int 1|priority 100|state (?!MASTER$).*)$/
  const isSaid = ({ text }: Statement) => !usual.test(text) && (hasVersion || text !== 'version 2')
  const formed = body.filter(isSaid).map((one) => {
    if (one.text === 'authentication') return { ...one, body: (one.body ?? []).toSorted(byText) }
    if (one.text !== 'virtual_ipaddress' || one.body === null) return one
    return { ...one, body: one.body.map((line) => ({ ...line, text: addressForm(line.text, isOwn ? null : card) })) }
  })
  const rank = (one: Statement) => free.indexOf(keyOf(one))
  return formed.toSorted((a, b) => rank(a) - rank(b))
}

function keyOf({ text }: Statement): string {
  return text.split(' ')[0] ?? ''
}

function byText(a: Statement, b: Statement): number {
  return a.text < b.text ? -1 : a.text > b.text ? 1 : 0
}

/** An address without a prefix is one by itself, and one without an interface is on that of the instance. */
function addressForm(line: string, card: string | null): string {
  const [address = '', ...rest] = line.split(' ')
  const whole = address.includes('/') ? address : `${address}/${address.includes(':') ? 128 : 32}`
  return rest.length === 2 && rest[0] === 'dev' && rest[1] === card ? whole : [whole, ...rest].join(' ')
}
