/** Audits a lab's encrypted secrets without a key: which secrets are missing, and who can decrypt them. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { warningFinding, errorFinding, keyErrorFinding } from '../../../renderers/shared/model/findings.ts'
import type { Finding, SecretKind } from '../../../renderers/renderer.ts'
import {
  vrrpPasswordLengthErrors,
  restoreSecretsHelp,
  secretsFileName,
  type SecretsMetadata,
} from '../definition/secrets-file.ts'
import { FailureError } from '../failure.ts'
import { parseSopsFile, type SopsFile } from './sops-file.ts'
import type { SopsCreationRule } from './creation-rule.ts'

/**
 * The kind of each secret that the lab needs. `madeOn` is the host that generates a secret that is not stored in the
 * lab.
 */
export type DeclaredSecrets = Readonly<Record<Id, { readonly kind: SecretKind; readonly madeOn?: string }>>

export interface SecretsAuditInput {
  /** Null if there is no secrets.yaml. */
  readonly text: string | null
  readonly held: Omit<SecretsMetadata, 'findings'>
  readonly rule: SopsCreationRule | null
}

/** Finds the problems that `check` does not report, because a lab can be rendered without its secrets. */
export function auditSecrets({ text, held, rule }: SecretsAuditInput, declared: DeclaredSecrets): readonly Finding[] {
  const isHostGenerated = (id: Id) => Object.hasOwn(declared, id) && declared[id]?.madeOn !== undefined
  const unset = Object.keys(declared).filter((id) => !Object.hasOwn(held.fingerprints, id) && !isHostGenerated(id))
  if (text === null) return unset.length === 0 ? [] : [missingFileError(unset)]
  const unused = Object.keys(held.fingerprints).filter((id) => !Object.hasOwn(declared, id))
  return [
    ...unset.map(unsetSecretError),
    ...unused.map(unusedSecretWarning),
    ...Object.keys(held.fingerprints)
      .filter(isHostGenerated)
      .map((id) => hostGeneratedWarning(id, declared[id]?.madeOn ?? '')),
    ...vrrpPasswordLengthErrors(held.sizes, declared),
    ...metadataFindings(text, rule),
  ]
}

/** For a lab that has a secrets.yaml. An empty file is an error, because every deployment would be refused. */
export function findUnsetSecrets(held: SecretsAuditInput['held'], declared: DeclaredSecrets): readonly Finding[] {
  const unset = Object.keys(declared).filter(
    (id) => !Object.hasOwn(held.fingerprints, id) && declared[id]?.madeOn === undefined,
  )
  if (unset.length === 0 || held.wrappedKeys.length + Object.keys(held.fingerprints).length > 0)
    return unset.map((id) => ({ ...unsetSecretError(id), severity: 'warning' }))
  const message = `${secretsFileName} is empty, and the lab needs ${unset.length === 1 ? 'a secret' : `${unset.length} secrets`}`
  return [errorFinding('secrets-emptied', { file: secretsFileName, path: [] }, message, restoreSecretsHelp)]
}

function missingFileError(unset: readonly Id[]): Finding {
  const message = `there is no ${secretsFileName}, and the lab needs ${unset.map((id) => `"${id}"`).join(', ')}`
  return errorFinding(
    'secrets-missing',
    { file: secretsFileName, path: [] },
    message,
    `set each: ${setSecretCommand('NAME')}`,
  )
}

function unsetSecretError(id: Id): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  return keyErrorFinding('secret-unset', at, `the secret "${id}" has no value`, `set it: ${setSecretCommand(id)}`)
}

function unusedSecretWarning(id: Id): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit", or correct its name'
  return { ...warningFinding('secret-unused', at, `nothing in the lab uses the secret "${id}"`, help), onKey: true }
}

function hostGeneratedWarning(id: Id, host: string): Finding {
  const at = { file: secretsFileName, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit" once the key that was made there is deployed'
  const message = `the secret "${id}" is not used: ${host} makes this key by itself`
  return { ...warningFinding('secret-made-on-host', at, message, help), onKey: true }
}

/** Returns the command line that sets a secret. */
export function setSecretCommand(id: Id): string {
  return `quorate secrets set ${id}`
}

const metadataPath = { file: secretsFileName, path: ['sops'] }

function metadataFindings(text: string, rule: SopsCreationRule | null): readonly Finding[] {
  try {
    return recipientFindings(parseSopsFile(text, secretsFileName), rule)
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    const { what, next } = error.failure
    return [keyErrorFinding('secrets-not-sops', metadataPath, what, next)]
  }
}

function recipientFindings({ recipients, otherKeys }: SopsFile, rule: SopsCreationRule | null): readonly Finding[] {
  const actual = new Set(recipients.map(({ recipient }) => recipient))
  const noAge = `encrypted for ${otherKeys.join(' and ')} too: only age keys are read without the program sops`
  const others =
    otherKeys.length > 0
      ? [warningFinding('recipient-not-age', metadataPath, `the secrets are ${noAge}`, ageOnlyHelp)]
      : []
  if (rule === null) return [...others, warningFinding('recipients-unsaid', metadataPath, noRuleMessage, writeRuleHelp)]
  if (rule.fault !== null) {
    return [...others, keyErrorFinding('recipients-unsaid', metadataPath, `${rule.file} ${rule.fault}`, writeRuleHelp)]
  }
  const missing = rule.recipients.filter((recipient) => !actual.has(recipient))
  const extra = [...actual].filter((recipient) => !rule.recipients.includes(recipient))
  return [
    ...others,
    ...missing.map((one) =>
      keyErrorFinding('recipient-missing', metadataPath, missingRecipientMessage(one, rule.file), rotateHelp),
    ),
    ...extra.map((one) =>
      keyErrorFinding('recipient-extra', metadataPath, extraRecipientMessage(one, rule.file), newValuesHelp),
    ),
  ]
}

const ageOnlyHelp = 'use age recipients only in .sops.yaml, then "quorate secrets rotate"'
const noRuleMessage = 'nothing says for whom the secrets have to be encrypted: there is no .sops.yaml'
const writeRuleHelp =
  'write .sops.yaml beside the lab: creation_rules, each with a path_regex and the public keys of age-keygen under age'
const rotateHelp = 'encrypt them for everybody in it: quorate secrets rotate'
const newValuesHelp =
  'run quorate secrets rotate, and set new values too: who could read the old ones may still know them'

function missingRecipientMessage(recipient: string, file: string): string {
  return `${recipient} cannot read the secrets, and ${file} says they are for them`
}

function extraRecipientMessage(recipient: string, file: string): string {
  return `${recipient} can read the secrets, and ${file} does not name them`
}
