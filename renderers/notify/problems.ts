import {
  errorFinding,
  keyErrorFinding,
  labFile,
  serviceDefinition,
  warningFinding,
  type Finding,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { listMessageTargets } from '../shared/health/alert-targets.ts'
import { detectChatWebhook, hasSecretInUrl } from '../shared/health/webhook-url.ts'
import type { HttpTarget, MailTarget, NotifyTarget } from '../shared/model/notify-targets.ts'
import { checkTargetsOutsideLab } from './inside-lab.ts'
import type { NotifyService } from './schema.ts'

type Locate = (...path: readonly string[]) => LabPath

export function validateNotifyTargets(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<NotifyService>(lab, 'notify')
  if (service === null) return []
  const targets = listMessageTargets(lab)
  if (targets.length === 0) {
    const message = 'a heartbeat receives no alerts, so the nodes report no problem while one of them runs'
    const help = 'add a target with email, ntfy, discord, slack or webhook'
    return [{ ...warningFinding('nobody-is-told', { file: labFile, path: ['notify'] }, message, help), onKey: true }]
  }
  const findings = targets.flatMap(([name, target]) => {
    if (target.kind !== 'email' && target.kind !== 'ntfy' && target.kind !== 'webhook') return []
    const at: Locate = (...path) => ({ file: labFile, path: ['notify', name, target.kind, ...path] })
    const { email, ntfy, webhook } = service[name] ?? {}
    return [
      ...(target.kind === 'email'
        ? checkMailServer(target, email?.starttls, at)
        : checkUrl(name, target, (ntfy ?? webhook)?.secretUrl === true, at)),
      ...checkCaFile(lab, target, (email ?? ntfy ?? webhook)?.caFile, at),
    ]
  })
  return findings.some(({ severity }) => severity === 'error')
    ? findings
    : [...findings, ...checkTargetsOutsideLab(lab)]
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
  if (hasSecretInUrl(url)) {
    const chat = detectChatWebhook(url)
    const message = `the URL of "${name}" seems to contain a secret, which anyone who can read the lab would see`
    const help =
      chat === null
        ? `remove "url", ${useSecret}`
        : `write  ${name}: { ${chat}: {} }  and store the URL as the secret notify.${name}.url; for another kind of server, replace "url" with  secretUrl: true`
    return [{ ...warningFinding('secret-in-url', at(), message, help), onKey: true }]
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
