/** What can be said about a lab's encrypted secrets without a key: which are missing, and who reads them. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { doubt, mistake, mistakenKey } from '../../../renderers/shared/model/mistake.ts'
import type { Finding, SecretKind } from '../../../renderers/renderer.ts'
import { longPasswords, restoreSecrets, secretsFile, type EncryptedSecrets } from '../definition/secrets-file.ts'
import { FailureError } from '../failure.ts'
import { sopsFile, type SopsFile } from './sops-file.ts'
import type { SopsRule } from './sops-rule.ts'

/** What each secret that the lab needs is for, and which host makes it where the lab does not hold it. */
export type Declared = Readonly<Record<Id, { readonly kind: SecretKind; readonly madeOn?: string }>>

export interface SecretsFound {
  /** Null where there is no secrets.yaml. */
  readonly text: string | null
  readonly held: Omit<EncryptedSecrets, 'findings'>
  readonly rule: SopsRule | null
}

/** What `check` does not find, because a lab without its secrets can be rendered all the same. */
export function secretsFindings({ text, held, rule }: SecretsFound, declared: Declared): readonly Finding[] {
  const isMade = (id: Id) => Object.hasOwn(declared, id) && declared[id]?.madeOn !== undefined
  const unset = Object.keys(declared).filter((id) => !Object.hasOwn(held.fingerprints, id) && !isMade(id))
  if (text === null) return unset.length === 0 ? [] : [noFile(unset)]
  const unused = Object.keys(held.fingerprints).filter((id) => !Object.hasOwn(declared, id))
  return [
    ...unset.map(notSet),
    ...unused.map(notUsed),
    ...Object.keys(held.fingerprints)
      .filter(isMade)
      .map((id) => madeElsewhere(id, declared[id]?.madeOn ?? '')),
    ...longPasswords(held.sizes, declared),
    ...metadataFindings(text, rule),
  ]
}

/** For a lab that has a secrets.yaml. It is an error if that holds nothing, because every deployment would be refused. */
export function findUnsetSecrets(held: SecretsFound['held'], declared: Declared): readonly Finding[] {
  const unset = Object.keys(declared).filter(
    (id) => !Object.hasOwn(held.fingerprints, id) && declared[id]?.madeOn === undefined,
  )
  if (unset.length === 0 || held.wrappedKeys.length + Object.keys(held.fingerprints).length > 0)
    return unset.map((id) => ({ ...notSet(id), severity: 'warning' }))
  const message = `${secretsFile} is empty, and the lab needs ${unset.length === 1 ? 'a secret' : `${unset.length} secrets`}`
  return [mistake('secrets-emptied', { file: secretsFile, path: [] }, message, restoreSecrets)]
}

function noFile(unset: readonly Id[]): Finding {
  const message = `there is no ${secretsFile}, and the lab needs ${unset.map((id) => `"${id}"`).join(', ')}`
  return mistake('secrets-missing', { file: secretsFile, path: [] }, message, `set each: ${setCommand('NAME')}`)
}

function notSet(id: Id): Finding {
  const at = { file: secretsFile, path: id.split('.') }
  return mistakenKey('secret-unset', at, `the secret "${id}" has no value`, `set it: ${setCommand(id)}`)
}

function notUsed(id: Id): Finding {
  const at = { file: secretsFile, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit", or correct its name'
  return { ...doubt('secret-unused', at, `nothing in the lab uses the secret "${id}"`, help), onKey: true }
}

function madeElsewhere(id: Id, host: string): Finding {
  const at = { file: secretsFile, path: id.split('.') }
  const help = 'remove it with "quorate secrets edit" once the key that was made there is deployed'
  const message = `the secret "${id}" is not used: ${host} makes this key by itself`
  return { ...doubt('secret-made-on-host', at, message, help), onKey: true }
}

/** What to type to set a secret. */
export function setCommand(id: Id): string {
  return `quorate secrets set ${id}`
}

const metadata = { file: secretsFile, path: ['sops'] }

function metadataFindings(text: string, rule: SopsRule | null): readonly Finding[] {
  try {
    return recipientFindings(sopsFile(text, secretsFile), rule)
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    const { what, next } = error.failure
    return [mistakenKey('secrets-not-sops', metadata, what, next)]
  }
}

function recipientFindings({ recipients, otherKeys }: SopsFile, rule: SopsRule | null): readonly Finding[] {
  const has = new Set(recipients.map(({ recipient }) => recipient))
  const noAge = `encrypted for ${otherKeys.join(' and ')} too: only age keys are read without the program sops`
  const others = otherKeys.length > 0 ? [doubt('recipient-not-age', metadata, `the secrets are ${noAge}`, asOnly)] : []
  if (rule === null) return [...others, doubt('recipients-unsaid', metadata, unsaid, howToSay)]
  if (rule.fault !== null) {
    return [...others, mistakenKey('recipients-unsaid', metadata, `${rule.file} ${rule.fault}`, howToSay)]
  }
  const missing = rule.recipients.filter((recipient) => !has.has(recipient))
  const extra = [...has].filter((recipient) => !rule.recipients.includes(recipient))
  return [
    ...others,
    ...missing.map((one) => mistakenKey('recipient-missing', metadata, cannotRead(one, rule.file), rotate)),
    ...extra.map((one) => mistakenKey('recipient-extra', metadata, canRead(one, rule.file), newValues)),
  ]
}

const asOnly = 'use age recipients only in .sops.yaml, then "quorate secrets rotate"'
const unsaid = 'nothing says for whom the secrets have to be encrypted: there is no .sops.yaml'
const howToSay =
  'write .sops.yaml beside the lab: creation_rules, each with a path_regex and the public keys of age-keygen under age'
const rotate = 'encrypt them for everybody in it: quorate secrets rotate'
const newValues = 'run quorate secrets rotate, and set new values too: who could read the old ones may still know them'

function cannotRead(recipient: string, file: string): string {
  return `${recipient} cannot read the secrets, and ${file} says they are for them`
}

function canRead(recipient: string, file: string): string {
  return `${recipient} can read the secrets, and ${file} does not name them`
}
