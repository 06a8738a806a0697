/** The targets under "notify" in lab.yaml, as the nodes and Alertmanager use them. */
import { serviceDefinition, type Lab } from './lab.ts'
import type { SecretPlaceholder } from './managed-file.ts'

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

/** The folder on each node with the program that sends alerts. */
export const notifyFolder = '/etc/quorate/notify'

/** The port on which mail servers expect TLS from the first byte (RFC 8314). */
export const implicitTlsMailPort = 465
const submissionPort = 587

/** Returns the targets, keyed and sorted by name. Empty if the lab has no "notify". */
export function listNotifyTargets(lab: Lab): Readonly<Record<string, NotifyTarget>> {
  const targets = listDefinitions(lab).map(([name, { email, ntfy, webhook }]) => {
    if (email !== undefined) return [name, resolveMailTarget(lab, email)] as const
    return [name, resolveHttpTarget(lab, ntfy === undefined ? 'webhook' : 'ntfy', ntfy ?? webhook ?? {})] as const
  })
  return Object.fromEntries<NotifyTarget>(targets)
}

/** Returns the paths in lab/files/ that the targets name. */
export function notifySourceFiles(lab: Lab): readonly string[] {
  return listDefinitions(lab).flatMap(([, { email, ntfy, webhook }]) => (email ?? ntfy ?? webhook)?.caFile ?? [])
}

export function notifySecretPlaceholder(target: string, key: NotifySecretKey): SecretPlaceholder {
  return { secret: `notify.${target}.${key}`, kind: 'text', half: 'whole' }
}

function listDefinitions(lab: Lab): readonly (readonly [string, TargetDefinition])[] {
  const definitions = serviceDefinition<Readonly<Record<string, TargetDefinition>>>(lab, 'notify') ?? {}
  return Object.entries(definitions).toSorted(([a], [b]) => (a < b ? -1 : 1))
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
  const secrets: readonly NotifySecretKey[] = [
    ...(token === true ? (['token'] as const) : []),
    ...(url === undefined ? (['url'] as const) : []),
  ]
  return { kind, url: url ?? null, secrets, ca: readCertificates(lab, caFile) }
}

/** Takes only the certificates, so that nothing else in the file reaches the hosts. */
function readCertificates({ files }: Lab, path: string | undefined): string | null {
  if (path === undefined || !Object.hasOwn(files, path)) return null
  const blocks = files[path]?.match(/-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\r\n]+-----END CERTIFICATE-----/g)
  return blocks?.map((block) => `${block}\n`).join('') ?? null
}
