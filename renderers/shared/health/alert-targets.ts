/** The targets under "notify" in lab.yaml, as the nodes and Alertmanager use them. */
import { serviceDefinition, type Lab } from '../model/lab.ts'
import type { SecretPlaceholder } from '../model/managed-file.ts'
import { mapValues, sortedEntries } from '../collections.ts'

/** The kinds whose only setting is a secret URL. */
const secretUrlKinds = ['discord', 'slack', 'heartbeat'] as const

export type AlertTarget = NotifyTarget | (Omit<HttpTarget, 'kind'> & { readonly kind: (typeof secretUrlKinds)[number] })

export type NotifyTarget = MailTarget | HttpTarget

type TargetBase = {
  /** The values that are secrets of the lab. */
  readonly secrets: readonly NotifySecretKey[]
  /** The certificates of a private CA in PEM format, or null to trust Debian's authorities. */
  readonly ca: string | null
}

export type MailTarget = TargetBase & {
  readonly kind: 'email'
  readonly to: readonly string[]
  readonly from: string
  /** A name, or an address without brackets. */
  readonly host: string
  readonly port: number
  readonly tls: 'implicit' | 'starttls' | 'if-offered' | 'none'
  readonly user: string | null
}

export type HttpTarget = TargetBase & {
  readonly kind: 'ntfy' | 'webhook'
  /** Null if the URL is a secret. */
  readonly url: string | null
}

export type NotifySecretKey = 'password' | 'token' | 'url'

type MailDefinition = {
  readonly to: readonly string[]
  readonly from: string
  readonly server: string
  readonly user?: string
  readonly starttls?: boolean
  readonly caFile?: string
}
type HttpDefinition = {
  readonly url?: string
  readonly secretUrl?: boolean
  readonly token?: boolean
  readonly caFile?: string
}
type TargetDefinition = {
  readonly email?: MailDefinition
  readonly ntfy?: HttpDefinition
  readonly webhook?: HttpDefinition
}

/** The services whose files have the URLs of the targets. */
export const alertingServices: readonly string[] = ['notify', 'prometheus']

/** The folder on each node with the program that sends alerts. */
export const notifyFolder = '/etc/quorate/notify'

/** The port on which mail servers expect TLS from the first byte (RFC 8314). */
export const implicitTlsMailPort = 465
const submissionPort = 587

/** Returns the targets, keyed and sorted by name. Empty if the lab has no "notify". */
export function listNotifyTargets(lab: Lab): Readonly<Record<string, NotifyTarget>> {
  return mapValues(Object.fromEntries(sortedEntries(readDefinitions(lab))), ({ email, ntfy, webhook }) => {
    if (email !== undefined) return resolveMailTarget(lab, email)
    return resolveHttpTarget(lab, ntfy === undefined ? 'webhook' : 'ntfy', ntfy ?? webhook ?? {})
  })
}

/** Like `listNotifyTargets`, which returns the `secretUrlKinds` as webhooks. */
export function listAlertTargets(lab: Lab): Readonly<Record<string, AlertTarget>> {
  return mapValues(listNotifyTargets(lab), (target, name): AlertTarget => {
    const kind = secretUrlKinds.find((each) => Object.hasOwn(readDefinitions(lab)[name]!, each))
    return kind === undefined ? target : { kind, url: null, secrets: ['url'], ca: null }
  })
}

/** Leaves out heartbeats, which receive no messages. */
export function listMessageTargets(lab: Lab): readonly (readonly [string, AlertTarget])[] {
  return Object.entries(listAlertTargets(lab)).filter(([, { kind }]) => kind !== 'heartbeat')
}

/** Returns the paths in lab/files/ that the targets name. */
export function notifySourceFiles(lab: Lab): readonly string[] {
  const definitions = sortedEntries(readDefinitions(lab))
  return definitions.flatMap(([, { email, ntfy, webhook }]) => (email ?? ntfy ?? webhook)?.caFile ?? [])
}

export function notifySecretPlaceholder(target: string, key: NotifySecretKey): SecretPlaceholder {
  return { secret: `notify.${target}.${key}`, kind: 'text', half: 'whole' }
}

function readDefinitions(lab: Lab): Readonly<Record<string, TargetDefinition>> {
  return serviceDefinition<Record<string, TargetDefinition>>(lab, 'notify') ?? {}
}

function resolveMailTarget(lab: Lab, definition: MailDefinition): MailTarget {
  const { to, from, server, user = null, caFile } = definition
  const port = Number(server.slice(server.lastIndexOf(':') + 1))
  return {
    kind: 'email',
    to: to.toSorted(),
    from,
    host: server.slice(0, server.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1'),
    port,
    tls: selectMailTls(port, definition),
    user,
    secrets: user === null ? [] : ['password'],
    ca: readCertificates(lab, caFile),
  }
}

function selectMailTls(port: number, { user, starttls }: MailDefinition): MailTarget['tls'] {
  if (port === implicitTlsMailPort) return 'implicit'
  if (user !== undefined || (starttls ?? port === submissionPort)) return 'starttls'
  return starttls === false ? 'none' : 'if-offered'
}

function resolveHttpTarget(lab: Lab, kind: HttpTarget['kind'], { url, token, caFile }: HttpDefinition): HttpTarget {
  const secrets: NotifySecretKey[] = token === true ? ['token'] : []
  if (url === undefined) secrets.push('url')
  return { kind, url: url ?? null, secrets, ca: readCertificates(lab, caFile) }
}

/** Takes only the certificates, so that nothing else in the file reaches the hosts. */
function readCertificates({ files }: Lab, path: string | undefined): string | null {
  if (path === undefined || !Object.hasOwn(files, path)) return null
  const blocks = files[path]?.match(/-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\r\n]+-----END CERTIFICATE-----/g)
  return blocks?.map((block) => `${block}\n`).join('') ?? null
}

/** Returns the chat whose webhooks have this form. */
export function detectChatWebhook(url: string): 'discord' | 'slack' | null {
  if (/^https?:\/\/hooks\.slack\.com\/services\//i.test(url)) return 'slack'
  return /\/api\/(?:v\d+\/)?webhooks\/\d+\/[\w-]+\/?(?:\?|$)/.test(url) ? 'discord' : null
}

/** Whether a username or password precedes the host. */
export function hasLoginInUrl(url: string): boolean {
  return /^https?:\/\/[^/?#]*@/.test(url)
}

/** Whether the URL is a chat's webhook, or has a parameter that is named as a credential. "key" may also be a name. */
export function hasCertainSecretInUrl(url: string): boolean {
  return detectChatWebhook(url) !== null || /[?&](?:\w+[_-])?(?:token|api[_-]?key|secret|password)=[^&]/i.test(url)
}

/** Whether the path or query has a credential parameter, a UUID or a long random word. */
export function hasSecretInUrl(url: string): boolean {
  const path = url.replace(/^https?:\/\/[^/?]*/, '')
  return (
    detectChatWebhook(url) !== null ||
    /[?&](?:\w+[_-])?(?:token|key|apikey|secret|password|auth|sig)=[^&]/i.test(path) ||
    /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/i.test(path) ||
    (path.match(/[A-Za-z0-9]{20,}/g) ?? []).some((word) => /\d[A-Za-z]|[a-z][A-Z]{2}/.test(word))
  )
}
