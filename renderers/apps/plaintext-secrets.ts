/** Reports the plaintext secrets in the files of applications. Most of those files are their vendors' examples. */
import type { Finding, Lab } from '../renderer.ts'
import { appsFolder } from '../shared/model/lab.ts'
import { findPlaintextSecrets, type PlaintextSecret } from '../shared/plaintext-secrets/find-secrets.ts'
import { findLineOfSecret, limitSecrets, plaintextSecretFinding } from '../shared/plaintext-secrets/report-secret.ts'
import { readLineBefore } from '../shared/plaintext-secrets/settings.ts'
import { toSnakeCase } from '../shared/plaintext-secrets/words.ts'
import { listAppDefinitions, type AppDefinition } from './definitions.ts'

/** Documentation, samples, tests and libraries. No container takes its settings from them. */
const unusedFilePatterns = [
  /\.(?:md|rst|adoc|dist|min\.js|map|lock)$|[.-]lock\.(?:json|yaml)$|\.(?:example|sample)(?:\.\w+)?$/i,
  /(?:^|\/)(?:readme|license|changelog)[^/]*$/i,
  /(?:^|\/)(?:\.github|docs?|(?:\w+[_-])?tests?|locales?|i18n|node_modules)\//i,
]

export function findSecretsInAppFiles(lab: Lab): readonly Finding[] {
  const findings: Finding[] = []
  for (const app of listAppDefinitions(lab)) {
    for (const [path, text] of Object.entries(app.files)) {
      if (typeof text !== 'string') continue
      const secrets = findPlaintextSecrets(text, path).flatMap((secret) => assessSecret(app, path, text, secret) ?? [])
      findings.push(...limitSecrets(secrets).map((secret) => describeSecret(app, path, text, secret)))
    }
  }
  return findings
}

/** Returns null if the value does no harm. An example's password counts as a default, which everyone knows. */
function assessSecret(app: AppDefinition, path: string, text: string, secret: PlaintextSecret): PlaintextSecret | null {
  const { kind, value } = secret
  const isFallback = fallbackPattern.test(readLineBefore(text, secret.start))
  const isExample =
    kind === 'default' || isExampleValue(value) || isPublicName(app, text, value) || (isFallback && !looksRandom(value))
  if (constantPattern.test(secret.value) && !isExample) return null
  if (unusedFilePatterns.some((pattern) => pattern.test(path))) return isRealKey(secret) ? secret : null
  if (secret.kind === 'commented') return isExample ? null : secret

  const isOverridden = app.entry.secrets?.includes(findVariable(path, text, secret) ?? '') === true
  if (isExample) return isOverridden ? null : { ...secret, kind: 'default' }
  return isOverridden ? { ...secret, kind: 'overridden' } : secret
}

/** What precedes the value in ${NAME:-value}. Vendors publish such fallbacks for a first trial. */
const fallbackPattern = /\$\{(\w+):?-$/

/** Letters and digits take turns, or the case of the letters does. */
function looksRandom(value: string): boolean {
  const changes = value.match(/\d[A-Za-z]|[A-Za-z]\d|[a-z][A-Z]/g) ?? []
  return value.length >= 10 && changes.length >= 3
}

/** The name of a constant, such as R_SPF_ALLOW. */
const constantPattern = /^[A-Z]+(?:_[A-Z]+){2,}$/

/** A sample has a placeholder between the lines of a key. */
function isRealKey({ kind, value }: PlaintextSecret): boolean {
  return kind === 'private-key' && /[A-Za-z\d+/]{40}/.test(value)
}

/** Words with which an example tells its reader to choose a value. */
const examplePattern =
  /pass|pwd?(?![a-z])|secret|token|key|example|sample|change|replace|your|random|generate|secure|invalid|hackme|foo|\.\.\./i

/** Such a value is made of words, and has digits only as in "password2" or "secret123". */
function isExampleValue(value: string): boolean {
  return /^[a-z\s_.!<>-]{4,100}(?:\d|123\d{0,6})?!?$/i.test(value) && examplePattern.test(value)
}

/** Many examples take the name of the application, of an image or of the user as the password. */
function isPublicName(app: AppDefinition, text: string, value: string): boolean {
  const word = /^([a-z]{4,20}?)(?:[_-]?(?:root|db|user|admin))?$/i.exec(value)?.[1]?.toLowerCase()
  if (word === undefined) return false
  const setting = new RegExp(
    String.raw`(?:image|user|username|db|database|name)["']?[ \t]*[=:][^\n#]{0,200}\b${word}\b`,
    'i',
  )
  return app.name.includes(word) || setting.test(text)
}

/** The variable of which the secret is the value in .env, or the default. */
function findVariable(path: string, text: string, { start }: PlaintextSecret): string | null {
  const before = readLineBefore(text, start)
  const assigned = path === '.env' ? /^\s*(?:export\s+)?(\w+)\s*[=:]/.exec(before)?.[1] : undefined
  return fallbackPattern.exec(before)?.[1] ?? assigned ?? null
}

function describeSecret(app: AppDefinition, path: string, text: string, secret: PlaintextSecret): Finding {
  const file = `${appsFolder}${app.name}/${path}`
  const place = `line ${findLineOfSecret(text, secret)} of lab/${file}`
  const finding = plaintextSecretFinding(secret, { file, path: [] }, place, formatHelp(app, path, text, secret))
  return { ...finding, subject: file, span: { start: secret.start, end: secret.end } }
}

function formatHelp(app: AppDefinition, path: string, text: string, secret: PlaintextSecret): string {
  const existing = findVariable(path, text, secret)
  const variable =
    existing ??
    toSnakeCase(secret.name)
      .toUpperCase()
      .replace(/^(?![A-Z])/, 'KEY_')
  const list = [...new Set([...(app.entry.secrets ?? []), variable])].join(', ')
  const declare = `give "${app.name}" in services/apps.yaml  secrets: [${list}]`
  const id = `apps.${app.name}.${variable}`
  const store =
    secret.kind === 'default'
      ? `store a password of your own with "quorate secrets set ${id}", or for a new installation run "quorate secrets generate ${id}"`
      : `store the value with "quorate secrets set ${id}"`

  if (existing !== null) return `${secret.kind === 'default' ? '' : 'remove the value, '}${declare}, and ${store}`
  if (isInterpolated(path)) return `write \${${variable}} for the value, ${declare}, and ${store}`
  const edit =
    text.trim() === secret.value.trim()
      ? `move this file out of the repository, let the Compose file provide it as a secret with  environment: ${variable}`
      : `move this file's text into the Compose file as a config with "content", write \${${variable}} for the value`
  return `${edit}, ${declare}, and ${store}`
}

/** Compose replaces variables only in its own files and in those of `env_file`. These are their usual names. */
function isInterpolated(path: string): boolean {
  return /(?:^|\/)(?:[^/]*compose[^/]*\.ya?ml|[^/]*\.env(?:\.[^/]+)?)$/.test(path)
}
