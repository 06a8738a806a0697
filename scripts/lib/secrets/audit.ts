/** Audits a lab's encrypted secrets without a key: which secrets are missing, and who can decrypt them. */
import { isBackupKeySecret } from '../../../renderers/shared/model/backups.ts'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { warningFinding, errorFinding, keyErrorFinding } from '../../../renderers/shared/model/findings.ts'
import type { Finding, SecretFormat, SecretKind } from '../../../renderers/renderer.ts'
import {
  vrrpPasswordLengthErrors,
  restoreSecretsFileHelpText,
  secretsFileName,
  type SecretsFileMetadata,
} from '../definition/secrets-file.ts'
import { asFailure } from '../failure.ts'
import { parseSopsFile, type SopsFile } from './sops-file.ts'
import type { SopsCreationRule } from './creation-rule.ts'

/**
 * The kind of each secret that the lab needs. `madeOn` is the host that generates a secret that is not stored in the
 * lab.
 */
export type DeclaredSecrets = Readonly<
  Record<Id, { readonly kind: SecretKind; readonly madeOn?: string; readonly format?: SecretFormat }>
>

export interface SecretsAuditInput {
  /** Null if there is no secrets.yaml. */
  readonly text: string | null
  readonly metadata: Omit<SecretsFileMetadata, 'findings'>
  readonly rule: SopsCreationRule | null
}

/** Finds the problems that `check` does not report, because a lab can be rendered without its secrets. */
export function auditSecrets(
  { text, metadata, rule }: SecretsAuditInput,
  declared: DeclaredSecrets,
  file: string,
): readonly Finding[] {
  const isHostGenerated = (id: Id) => Object.hasOwn(declared, id) && declared[id]?.madeOn !== undefined
  const unset = Object.keys(declared).filter((id) => !Object.hasOwn(metadata.fingerprints, id) && !isHostGenerated(id))
  if (text === null) return unset.length === 0 ? [] : [missingFileError(unset, declared)]
  // Backups need their key for as long as they exist, whether or not the lab still uses it.
  const isBackupKey = (id: Id) => isBackupKeySecret(id, metadata.sizes[id])
  const unused = Object.keys(metadata.fingerprints).filter((id) => !Object.hasOwn(declared, id) && !isBackupKey(id))
  return [
    ...unset.map((id) => unsetSecretError(id, declared)),
    ...unused.map(unusedSecretWarning),
    ...Object.keys(metadata.fingerprints)
      .filter(isHostGenerated)
      .map((id) => hostGeneratedWarning(id, declared[id]?.madeOn ?? '')),
    ...vrrpPasswordLengthErrors(metadata.sizes, declared),
    ...metadataFindings(text, rule, file, formatBackupKeyCaution(metadata)),
  ]
}

/**
 * Call this only if the lab has a secrets.yaml. An empty file is an error, because every deployment would be refused.
 */
export function findUnsetSecrets(
  metadata: SecretsAuditInput['metadata'],
  declared: DeclaredSecrets,
): readonly Finding[] {
  const unset = Object.keys(declared).filter(
    (id) => !Object.hasOwn(metadata.fingerprints, id) && declared[id]?.madeOn === undefined,
  )
  if (unset.length === 0 || metadata.wrappedKeys.length + Object.keys(metadata.fingerprints).length > 0)
    return unset.map((id) => ({ ...unsetSecretError(id, declared), severity: 'warning' }))
  const message = `${secretsFileName} is empty, but the lab needs ${unset.length === 1 ? 'a secret' : `${unset.length} secrets`}`
  return [errorFinding('secrets-emptied', { file: secretsFileName, path: [] }, message, restoreSecretsFileHelpText)]
}

function missingFileError(unset: readonly Id[], declared: DeclaredSecrets): Finding {
  const message = `${secretsFileName} is missing, but the lab needs ${unset.map((id) => `"${id}"`).join(', ')}`
  return errorFinding(
    'secrets-missing',
    { file: secretsFileName, path: [] },
    message,
    formatGenerateSecretsHelp(unset, declared) ?? `set each secret: ${formatSetSecretCommandLine('NAME')}`,
  )
}

function unsetSecretError(id: Id, declared: DeclaredSecrets): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  return keyErrorFinding(
    'secret-unset',
    at,
    `the secret "${id}" has no value`,
    formatGenerateSecretsHelp([id], declared) ?? `set it: ${formatSetSecretCommandLine(id)}`,
  )
}

function unusedSecretWarning(id: Id): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit", or correct its name'
  return { ...warningFinding('secret-unused', at, `nothing in the lab uses the secret "${id}"`, help), onKey: true }
}

function hostGeneratedWarning(id: Id, host: string): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit" once the key generated on the host is deployed'
  const message = `the secret "${id}" is not used, because ${host} generates this key itself`
  return { ...warningFinding('secret-made-on-host', at, message, help), onKey: true }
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
  if (generated.length === 0) return null
  const command = 'npx --no-install quorate secrets generate'
  const names = Object.entries(generatedSecretNames).flatMap(([format, [one, several]]) =>
    generated.some((id) => declared[id]?.format === format) ? [generated.length === 1 ? one : several] : [],
  )
  const help = `generate ${names.join(' and ')}: ${command}${generated.length === 1 ? ` ${generated[0]}` : ''}`
  return generated.length === unset.length ? help : `${help}; set the others: ${formatSetSecretCommandLine('NAME')}`
}

const metadataPath = { file: secretsFileName, path: ['sops'] }

/** The exception to the advice to set new values. Null if the lab has no backup key. */
export function formatBackupKeyCaution({ sizes }: SecretsAuditInput['metadata']): string | null {
  const keys = Object.keys(sizes).filter((id) => isBackupKeySecret(id, sizes[id]))
  if (keys.length === 0) return null
  return `existing backups need the present value of ${keys.join(', ')}, so read "Replace a key" in quorate's docs/backups.md first`
}

function metadataFindings(
  text: string,
  rule: SopsCreationRule | null,
  file: string,
  caution: string | null,
): readonly Finding[] {
  try {
    return recipientFindings(parseSopsFile(text, file), rule, caution)
  } catch (error) {
    const { what, next } = asFailure(error).failure
    return [keyErrorFinding('secrets-not-sops', metadataPath, what, next)]
  }
}

function recipientFindings(
  { recipients, otherKeys }: SopsFile,
  rule: SopsCreationRule | null,
  caution: string | null,
): readonly Finding[] {
  const actual = new Set(recipients.map(({ recipient }) => recipient))
  const noAge = `also encrypted for ${otherKeys.join(' and ')}, but quorate supports only age keys unless sops is installed`
  const others =
    otherKeys.length > 0
      ? [warningFinding('recipient-not-age', metadataPath, `the secrets are ${noAge}`, ageOnlyHelp)]
      : []
  if (rule === null) return [...others, warningFinding('recipients-unsaid', metadataPath, noRuleMessage, writeRuleHelp)]
  if (rule.problem !== null) {
    return [
      ...others,
      keyErrorFinding('recipients-unsaid', metadataPath, `${rule.file} ${rule.problem}`, writeRuleHelp),
    ]
  }
  const missing = rule.recipients.filter((recipient) => !actual.has(recipient))
  const extraHelp = caution === null ? newValuesHelp : `${newValuesHelp}; ${caution}`
  const extra = [...actual].filter((recipient) => !rule.recipients.includes(recipient))
  return [
    ...others,
    ...missing.map((one) =>
      keyErrorFinding('recipient-missing', metadataPath, missingRecipientMessage(one, rule.file), rotateHelp),
    ),
    ...extra.map((one) =>
      keyErrorFinding('recipient-extra', metadataPath, extraRecipientMessage(one, rule.file), extraHelp),
    ),
  ]
}

const ageOnlyHelp = 'use only age recipients in .sops.yaml, then run "quorate secrets rotate"'
const noRuleMessage = 'there is no .sops.yaml that lists the recipients of the secrets'
const writeRuleHelp =
  'create .sops.yaml next to the lab folder, with creation_rules that each have a path_regex and, under age, the public keys that "quorate secrets keygen" prints'
const rotateHelp = 're-encrypt the secrets for all listed recipients: quorate secrets rotate'
const newValuesHelp =
  'run quorate secrets rotate, and also set new values, because the removed recipient may still know the old ones'

function missingRecipientMessage(recipient: string, file: string): string {
  return `${recipient} is listed in ${file}, but cannot decrypt the secrets`
}

function extraRecipientMessage(recipient: string, file: string): string {
  return `${recipient} can decrypt the secrets, but is not listed in ${file}`
}
