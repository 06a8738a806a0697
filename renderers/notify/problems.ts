/** Finds targets that cannot be reached, that reveal a secret, or that depend on the lab whose failure they report. */
import { labFile, serviceDefinition, listNodes, type Finding, type Lab, type Host } from '../renderer.ts'
import {
  listMessageTargets,
  listAlertTargets,
  detectChatWebhook,
  hasCertainSecretInUrl,
  hasSecretInUrl,
  hasLoginInUrl,
  type AlertTarget,
  type HttpTarget,
  type MailTarget,
  type NotifyTarget,
} from '../shared/health/alert-targets.ts'
import type { AcmeCertificate } from '../shared/certificates.ts'
import { collectFindings, keyWarningFinding, type Reporter } from '../shared/model/findings.ts'
import { isPublicAddress } from '../shared/network/subnet.ts'
import type { NotifyService } from './schema.ts'

export function validateNotifyTargets(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<NotifyService>(lab, 'notify')
  if (service === null) return []
  const targets = listMessageTargets(lab)
  if (targets.length === 0) {
    const message = 'a heartbeat receives no alerts, so the nodes report no problem while one of them runs'
    const help = 'add a target with email, ntfy, discord, slack or webhook'
    return [keyWarningFinding('nobody-is-told', { file: labFile, path: ['notify'] }, message, help)]
  }
  const findings = collectFindings({ file: labFile, path: ['notify'] }, (report) => {
    for (const [name, target] of targets) {
      if (target.kind !== 'email' && target.kind !== 'ntfy' && target.kind !== 'webhook') continue
      const at = report.at(name, target.kind)
      const { email, ntfy, webhook } = service[name] ?? {}
      if (target.kind === 'email') checkMailServer(at, target, email?.starttls)
      else checkUrl(at, name, target, (ntfy ?? webhook)?.secretUrl === true)
      checkCaFile(at.at('caFile'), lab, target, (email ?? ntfy ?? webhook)?.caFile)
    }
  })
  if (findings.some(({ severity }) => severity === 'error')) return findings
  return [...findings, ...findTargetsInsideLab(lab)]
}

function checkMailServer(report: Reporter, { port, tls }: MailTarget, starttls: boolean | undefined): void {
  if (port < 1 || port > 65_535)
    return report.at('server').error('notify-port', `${port} is not a port`, 'mail servers use 465, 587 or 25')
  if (starttls !== false || tls !== 'starttls') return
  const message = 'without STARTTLS, the password would be sent unencrypted'
  report.at('starttls').error('notify-plain-password', message, 'remove "starttls" or "user"')
}

/** The errors point at a key, because the URL may contain a secret and must not be printed. */
function checkUrl(report: Reporter, name: string, { url, secrets }: HttpTarget, isSecret: boolean): void {
  const useSecret = `set  secretUrl: true  and store the URL as the secret notify.${name}.url`
  if (url === null) {
    if (!isSecret) report.keyError('notify-url', `"${name}" has no URL`, `add "url", or ${useSecret}`)
  } else if (isSecret) {
    report.keyError('notify-url', `"${name}" has both url and secretUrl`, 'remove one of them')
  } else if (hasLoginInUrl(url)) {
    const message = 'the URL contains a username or password, which anyone who can read the lab would see'
    report.keyError('secret-in-url', message, `remove "url", ${useSecret}`)
  } else if (!URL.canParse(url)) {
    const help = 'write it like https://alerts.example.com/lab, with an IPv6 address in brackets'
    report.keyError('notify-url', `the URL of "${name}" is not valid`, help)
  } else if (hasSecretInUrl(url)) {
    const chat = detectChatWebhook(url)
    const message = `the URL of "${name}" seems to contain a secret, which anyone who can read the lab would see`
    const help =
      chat === null
        ? `remove "url", ${useSecret}`
        : `write  ${name}: { ${chat}: {} }  and store the URL as the secret notify.${name}.url; for another kind of server, replace "url" with  secretUrl: true`
    report[hasCertainSecretInUrl(url) ? 'acceptableKeyError' : 'keyWarning']('secret-in-url', message, help)
  } else if (url.startsWith('http:') && secrets.includes('token')) {
    const { hostname } = new URL(url)
    const isPublic = hostname === 'ntfy.sh' || isPublicAddress(hostname.replaceAll(/[[\]]/g, ''))
    const severity = isPublic ? 'acceptableError' : 'warning'
    report.at('token')[severity]('notify-plain-token', 'with http://, the token is sent unencrypted', 'use https://')
  }
}

function checkCaFile(report: Reporter, lab: Lab, { ca }: NotifyTarget, path: string | undefined): void {
  if (path === undefined || ca !== null) return
  const problem = Object.hasOwn(lab.files, path) ? 'contains no certificate' : 'does not exist'
  const help = `save the authority's certificate in PEM format as lab/files/${path}`
  report.error('notify-ca', `lab/files/${path} ${problem}`, help)
}

/** One target outside the lab is enough. A secret URL is assumed to be outside. */
function findTargetsInsideLab(lab: Lab): readonly Finding[] {
  // With several nodes, the heartbeat continues when the target's node fails.
  const hasHeartbeat = Object.values(listAlertTargets(lab)).some(({ kind }) => kind === 'heartbeat')
  if (hasHeartbeat && listNodes(lab).length === 1) return []
  const targets = listMessageTargets(lab)
  const findings = targets.flatMap(([name, target]) => {
    const dependency = describeDependency(lab, target)
    if (dependency === null) return []
    const at = { file: labFile, path: ['notify', name, target.kind] }
    const help = 'have at least one target outside the lab'
    return [keyWarningFinding('notify-inside-lab', at, `"${name}" ${dependency}`, help)]
  })
  return findings.length === targets.length ? findings : []
}

function describeDependency(lab: Lab, target: AlertTarget): string | null {
  const server = findServerName(target)
  if (server === null) return null
  const host = Object.values(lab.hosts).find((candidate) => isNameOfHost(lab, candidate, server))
  if (host !== undefined)
    return `is on ${host.name}, so alerts cannot reach it while ${host.guest?.node ?? host.name} is down`
  const source = describeSharedName(lab, server, target.kind !== 'email')
  return source === null ? null : `is at ${server}, ${source}, so alerts cannot reach it while the lab is down`
}

function findServerName(target: AlertTarget): string | null {
  if (target.kind === 'email') return target.host.toLowerCase().replace(/\.$/, '')
  return target.url === null ? null : new URL(target.url).hostname.replaceAll(/^\[|[\].]$/g, '')
}

function isNameOfHost({ domain }: Lab, { name, addresses, reachedAt }: Host, server: string): boolean {
  const attachments = Object.values(addresses)
  const ips = attachments.flatMap((each) => each.addresses.map(({ ip }) => ip))
  if ([name, reachedAt, ...ips].includes(server)) return true
  const prefixes = [name, ...attachments.map(({ network }) => `${name}.${network}`)]
  return domain !== null && prefixes.some((prefix) => server === `${prefix}.${domain}`)
}

type Frontend = {
  readonly listen: readonly { readonly certificate?: string }[]
  readonly backend?: string
  readonly routes?: object
}

function describeSharedName(lab: Lab, server: string, isHttp: boolean): string | null {
  for (const { router, virtual = {} } of Object.values(lab.networks))
    if ([router, ...Object.values(virtual)].flat().includes(server)) return 'a virtual IP of the lab'
  const haproxy = serviceDefinition<{ readonly frontends: Readonly<Record<string, Frontend>> }>(lab, 'haproxy')
  const frontends = Object.values(haproxy?.frontends ?? {})
  if (frontends.some(({ routes = {} }) => Object.hasOwn(routes, server))) return "a route of the lab's HAProxy"
  // A wildcard also covers names that are hosted elsewhere, so it counts only if HAProxy serves all of them.
  const catchAll = frontends.flatMap(({ backend, listen }) => (isHttp && backend !== undefined ? listen : []))
  const wildcard = server.replace(/^[^.]+/, '*')
  const acme = serviceDefinition<{ readonly certificates: Readonly<Record<string, AcmeCertificate>> }>(lab, 'acme')
  const found = Object.entries(acme?.certificates ?? {}).find(
    ([name, { names }]) =>
      names.includes(server) || (names.includes(wildcard) && catchAll.some(({ certificate }) => certificate === name)),
  )
  return found === undefined ? null : `a name of the lab's certificate "${found[0]}"`
}
