/** Audits a lab's encrypted secrets without a key: which secrets are missing, and who can decrypt them. */
import { isBackupKeySecret } from '../../../renderers/shared/model/backups.ts'
import type { Id, LabPath } from '../../../renderers/shared/model/lab.ts'
import {
  errorFinding,
  keyErrorFinding,
  collectFindings,
  type Reporter,
} from '../../../renderers/shared/model/findings.ts'
import type { Finding, SecretFormat, SecretKind } from '../../../renderers/renderer.ts'
import {
  vrrpPasswordLengthErrors,
  restoreSecretsFileHelpText,
  secretsFileName,
  type SecretsFileMetadata,
} from '../definition/secrets-file.ts'
import { asFailure, failed } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { parseSopsFile, type SopsFile } from './sops-file.ts'
import type { SopsCreationRule } from './creation-rule.ts'
import type { SecretGeneration } from './generation.ts'

/** The secrets that the lab needs. */
export type DeclaredSecrets = Readonly<Record<Id, DeclaredSecret>>

interface DeclaredSecret {
  readonly kind: SecretKind
  /** The host that generates a secret that the lab does not store. */
  readonly madeOn?: string
  readonly format?: SecretFormat
  /** Set by `addSecretGeneration`. A rendering does not record it. */
  readonly generation?: SecretGeneration
}

type Metadata = Omit<SecretsFileMetadata, 'findings'>

export interface SecretsAuditInput {
  /** Null if there is no secrets.yaml. */
  readonly text: string | null
  readonly metadata: Metadata
  readonly rule: SopsCreationRule | null
}

const wholeFile: LabPath = { file: secretsFileName, path: [] }

/** Finds the problems that `check` does not report, because a lab can be rendered without its secrets. */
export function auditSecrets(input: SecretsAuditInput, declared: DeclaredSecrets, file: string): readonly Finding[] {
  const { text, metadata } = input
  const unset = listUnsetIds(metadata, declared)
  if (text === null) {
    const message = `${secretsFileName} is missing, but the lab needs ${unset.map((id) => `"${id}"`).join(', ')}`
    const help = formatGenerateSecretsHelp(unset, declared) ?? `set each secret: ${formatSetSecretCommandLine('NAME')}`
    return unset.length === 0 ? [] : [errorFinding('secrets-missing', wholeFile, message, help)]
  }
  return collectFindings(wholeFile, (report) => {
    report.add(unset.map((id) => unsetSecretError(id, metadata, declared)))
    checkUnusedSecrets(report, metadata, declared)
    report.add(vrrpPasswordLengthErrors(metadata.sizes, declared))
    try {
      checkRecipients(report.at('sops'), parseSopsFile(text, file), input)
    } catch (error) {
      const { what, next } = asFailure(error).failure
      report.at('sops').keyError('secrets-not-sops', what, next)
    }
  })
}

/** Only for a lab that has a secrets.yaml. An empty file is an error, because every deployment would be refused. */
export function findUnsetSecrets(metadata: Metadata, declared: DeclaredSecrets): readonly Finding[] {
  const unset = listUnsetIds(metadata, declared)
  if (unset.length === 0 || metadata.wrappedKeys.length + Object.keys(metadata.fingerprints).length > 0)
    return unset.map((id) => ({ ...unsetSecretError(id, metadata, declared), severity: 'warning' }))
  const needed = inflect(unset, 'a secret', `${unset.length} secrets`)
  const message = `${secretsFileName} is empty, but the lab needs ${needed}`
  return [errorFinding('secrets-emptied', wholeFile, message, restoreSecretsFileHelpText)]
}

export function listUnsetIds({ fingerprints }: Metadata, declared: DeclaredSecrets): readonly Id[] {
  return Object.keys(declared).filter((id) => !Object.hasOwn(fingerprints, id) && declared[id]?.madeOn === undefined)
}

/** An application or item that is renamed must keep its values, because its database knows only those. */
export function formatRenamedSecretHelp(id: Id, stored: readonly Id[], declared: DeclaredSecrets): string | null {
  const withoutOwner = (each: Id) => each.replace(/^(apps|custom)\.[^.]+\./, '$1..')
  const former = stored.find((each) => !Object.hasOwn(declared, each) && withoutOwner(each) === withoutOwner(id))
  if (former === undefined) return null
  const set = formatSetSecretCommandLine(id)
  return `if "${former}" was only renamed, copy its value: npx --no-install quorate secrets get ${former} | ${set}`
}

function unsetSecretError(id: Id, { fingerprints }: Metadata, declared: DeclaredSecrets): Finding {
  const usual = formatGenerateSecretsHelp([id], declared) ?? `set it: ${formatSetSecretCommandLine(id)}`
  const renamed = formatRenamedSecretHelp(id, Object.keys(fingerprints), declared)
  const help = renamed === null ? usual : `${renamed}; otherwise ${usual}`
  return keyErrorFinding('secret-unset', { ...wholeFile, path: id.split('.') }, `the secret "${id}" has no value`, help)
}

function checkUnusedSecrets(report: Reporter, { fingerprints, sizes }: Metadata, declared: DeclaredSecrets): void {
  const locate = (id: Id) => report.at(...id.split('.')).location
  for (const id of Object.keys(fingerprints)) {
    // Backups need their key for as long as they exist, whether or not the lab still uses it.
    if (Object.hasOwn(declared, id) || isBackupKeySecret(id, sizes[id])) continue
    const message = `nothing in the lab uses the secret "${id}"`
    const help = 'remove it with "quorate secrets edit", or correct its name'
    report.about(locate(id)).keyWarning('secret-unused', message, help)
  }
  for (const id of Object.keys(fingerprints)) {
    const host = declared[id]?.madeOn
    if (host === undefined) continue
    const message = `the secret "${id}" is not used, because ${host} generates this key itself`
    const help = 'remove it with "quorate secrets edit" once the key generated on the host is deployed'
    report.about(locate(id)).keyWarning('secret-made-on-host', message, help)
  }
}

const writeRuleHelp =
  'create .sops.yaml next to the lab folder, with creation_rules that each have a path_regex and, under age, the public keys that "quorate secrets keygen" prints'
const newValuesHelp =
  'run quorate secrets rotate, and also set new values, because the removed recipient may still know the old ones'

function checkRecipients(report: Reporter, file: SopsFile, { rule, metadata }: SecretsAuditInput): void {
  if (file.otherKeys.length > 0) {
    const problem = 'quorate supports only age keys unless sops is installed'
    const message = `the secrets are also encrypted for ${file.otherKeys.join(' and ')}, but ${problem}`
    const help = 'use only age recipients in .sops.yaml, then run "quorate secrets rotate"'
    report.warning('recipient-not-age', message, help)
  }
  const noRule = 'there is no .sops.yaml that lists the recipients of the secrets'
  if (rule === null) return report.warning('recipients-unsaid', noRule, writeRuleHelp)
  if (rule.problem !== null) return report.keyError('recipients-unsaid', `${rule.file} ${rule.problem}`, writeRuleHelp)
  const actual = unique(file.recipients.map(({ recipient }) => recipient))
  for (const missing of rule.recipients.filter((each) => !actual.includes(each))) {
    const help = 're-encrypt the secrets for all listed recipients: quorate secrets rotate'
    report.keyError('recipient-missing', `${missing} is listed in ${rule.file}, but cannot decrypt the secrets`, help)
  }
  const caution = formatBackupKeyCaution(metadata)
  for (const extra of actual.filter((each) => !rule.recipients.includes(each))) {
    const help = caution === null ? newValuesHelp : `${newValuesHelp}; ${caution}`
    report.keyError('recipient-extra', `${extra} can decrypt the secrets, but is not listed in ${rule.file}`, help)
  }
}

/** The exception to the advice to set new values. Null if the lab has no backup key. */
export function formatBackupKeyCaution({ sizes }: Metadata): string | null {
  const keys = Object.keys(sizes).filter((id) => isBackupKeySecret(id, sizes[id]))
  if (keys.length === 0) return null
  return `existing backups need the present value of ${keys.join(', ')}, so read "Replace a key" in quorate's docs/guides/storage-and-backups.md first`
}

/** Returns the command line that sets a secret. */
export function formatSetSecretCommandLine(id: Id): string {
  return `npx --no-install quorate secrets set ${id}`
}

const generatedSecretNames: Readonly<Record<SecretFormat, readonly [one: string, several: string]>> = {
  uuid: ["the API token's value", "the API tokens' values"],
  'acme-account-key': ["the ACME account's key", "the ACME account's key"],
  password: ['the password', 'the passwords'],
}

/** Says how to give the unset secrets a value. Returns null if none of them can be generated. */
export function formatGenerateSecretsHelp(unset: readonly Id[], declared: DeclaredSecrets): string | null {
  const generated = unset.filter((id) => declared[id]?.format !== undefined)
  const command = 'npx --no-install quorate secrets generate'
  if (unset.some((id) => declared[id]?.generation?.selectedBy === 'all'))
    return unset.length === 1
      ? `if no host has a value yet, run: ${command} ${unset[0]}; otherwise set it: ${formatSetSecretCommandLine(unset[0]!)}`
      : `set those that the hosts already have: ${formatSetSecretCommandLine('NAME')}; then run: ${command} --all`
  if (generated.length === 0) return null

  const names = Object.entries(generatedSecretNames).flatMap(([format, [one, several]]) =>
    generated.some((id) => declared[id]?.format === format) ? [generated.length === 1 ? one : several] : [],
  )
  const help = `generate ${names.join(' and ')}: ${command}${generated.length === 1 ? ` ${generated[0]}` : ''}`
  return generated.length === unset.length ? help : `${help}; set the others: ${formatSetSecretCommandLine('NAME')}`
}

const uuidPattern = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Throws a FailureError (exit 1) if the secret is the value of an API token but is not a UUID. */
export function requireSecretFormat(id: Id, value: string, declared: DeclaredSecrets): void {
  if (declared[id]?.format !== 'uuid' || uuidPattern.test(value)) return
  const what = `the secret "${id}" is the value of an API token and must be a UUID (value not shown)`
  const next = `set a random UUID: node -p 'crypto.randomUUID()' | ${formatSetSecretCommandLine(id)}`
  throw failed('secret-invalid', `secret ${id}`, { what, now: 'nothing was changed', next, exit: 1 })
}
