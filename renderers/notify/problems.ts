import {
  errorFinding,
  keyErrorFinding,
  labFile,
  serviceDefinition,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import {
  listNotifyTargets,
  type HttpTarget,
  type MailTarget,
  type NotifyTarget,
} from '../shared/model/notify-targets.ts'
import type { NotifyService } from './schema.ts'

type Locate = (...path: readonly string[]) => LabPath

export function validateNotifyTargets(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<NotifyService>(lab, 'notify') ?? {}
  return Object.entries(listNotifyTargets(lab)).flatMap(([name, target]) => {
    const at: Locate = (...path) => ({ file: labFile, path: ['notify', name, target.kind, ...path] })
    const { email, ntfy, webhook } = service[name] ?? {}
    const errors = [
      ...(target.kind === 'email'
        ? checkMailServer(target, email?.starttls, at)
        : checkUrl(name, target, (ntfy ?? webhook)?.secretUrl === true, at)),
      ...checkCaFile(lab, target, (email ?? ntfy ?? webhook)?.caFile, at),
    ]
    return errors.length > 0 ? errors : checkTargetOutsideLab(lab, name, target, at)
  })
}

function checkMailServer({ port, tls }: MailTarget, starttls: boolean | undefined, at: Locate): readonly Finding[] {
  if (port < 1 || port > 65_535)
    return [errorFinding('notify-port', at('server'), `${port} is not a port`, 'mail servers use 465, 587 or 25')]
  if (starttls !== false || tls !== 'starttls') return []
  const message = 'without STARTTLS, the password would be sent unencrypted'
  return [errorFinding('notify-plain-password', at('starttls'), message, 'remove "starttls" or "user"')]
}

/** The errors point at a key, because the URL may contain a secret and must not be printed. */
function checkUrl(name: string, { url, secrets }: HttpTarget, isSecret: boolean, at: Locate): readonly Finding[] {
  const useSecret = `set  secretUrl: true  and store the URL as the secret notify.${name}.url`
  if (url === null)
    return isSecret ? [] : [keyErrorFinding('notify-url', at(), `"${name}" has no URL`, `add "url", or ${useSecret}`)]
  if (isSecret)
    return [keyErrorFinding('notify-url', at(), `"${name}" has both url and secretUrl`, 'remove one of them')]
  if (/^https?:\/\/[^/?#]*@/.test(url)) {
    const message = 'the URL contains a username or password, which anyone who can read the lab would see'
    return [keyErrorFinding('secret-in-url', at(), message, `remove "url", ${useSecret}`)]
  }
  if (!URL.canParse(url)) {
    const help = 'write it like https://alerts.example.com/lab, with an IPv6 address in brackets'
    return [keyErrorFinding('notify-url', at(), `the URL of "${name}" is not valid`, help)]
  }
  if (!url.startsWith('http:') || !secrets.includes('token')) return []
  return [
    warningFinding('notify-plain-token', at('token'), 'with http://, the token is sent unencrypted', 'use https://'),
  ]
}

function checkCaFile(lab: Lab, { ca }: NotifyTarget, path: string | undefined, at: Locate): readonly Finding[] {
  if (path === undefined || ca !== null) return []
  const problem = Object.hasOwn(lab.files, path) ? 'contains no certificate' : 'does not exist'
  const help = `save the authority's certificate in PEM format as lab/files/${path}`
  return [errorFinding('notify-ca', at('caFile'), `lab/files/${path} ${problem}`, help)]
}

function checkTargetOutsideLab(lab: Lab, name: string, target: NotifyTarget, at: Locate): readonly Finding[] {
  const server = findServerName(target)
  const host = Object.values(lab.hosts).find((candidate) => isNameOfHost(lab, candidate, server))
  if (host === undefined) return []
  const message = `"${name}" is on ${host.name}, so alerts cannot reach it while ${host.guest?.node ?? host.name} is down`
  const help = 'have at least one target outside the lab'
  return [{ ...warningFinding('notify-inside-lab', at(), message, help), onKey: true }]
}

function findServerName(target: NotifyTarget): string {
  if (target.kind === 'email') return target.host.toLowerCase()
  return target.url === null ? '' : new URL(target.url).hostname.replace(/^\[(.*)\]$/, '$1')
}

function isNameOfHost({ domain }: Lab, { name, addresses }: Host, server: string): boolean {
  const attachments = Object.values(addresses)
  const names =
    domain === null ? [] : [`${name}.${domain}`, ...attachments.map(({ network }) => `${name}.${network}.${domain}`)]
  return [name, ...names].includes(server) || attachments.some((each) => each.addresses.some(({ ip }) => ip === server))
}
