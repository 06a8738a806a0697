/** Decrypts a SOPS file with the user's age identities, or with the `sops` program if it needs more than age. */
import { execFile, type ExecFileException } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { failed, type FailureError } from '../failure.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { decryptSopsDataKey } from './age-keys.ts'
import { decryptSopsFile } from './sops-cipher.ts'
import { installSopsHelp, notAnAgeRecipientError, missingAgeIdentityError } from './errors.ts'
import { parseSopsFile, type AgeRecipient, type SopsFile } from './sops-file.ts'
import { findAgeIdentities, type AvailableAgeIdentities } from './identities.ts'

/**
 * Returns the values by secret ID, which is the YAML key path joined by dots. Throws a FailureError (exit 4) if the
 * file cannot be decrypted.
 */
export async function decryptSecretsFile(path: string): Promise<ReadonlyMap<Id, string>> {
  const file = parseSopsFile(await readFile(path, 'utf8'), path)
  if (file.unsupportedReason !== null) return await decryptWithSops(path, `the file ${file.unsupportedReason}`)
  if (file.recipients.length === 0)
    return await decryptWithSops(path, `the file is encrypted ${describeOtherKeys(file)}, not with age`)
  const found = await findAgeIdentities()
  const { key, unmatchedKeys } = await findDataKey(file.recipients, found, path)
  if (key !== null) return decryptSopsFile(file, key)
  if (found.sopsOnly.length > 0) return await decryptWithSops(path, `only sops can use ${found.sopsOnly.join(' and ')}`)
  if (file.otherKeys.length > 0)
    return await decryptWithSops(path, `no age identity matches, and only sops can decrypt ${describeOtherKeys(file)}`)
  const recipients = file.recipients.map(({ recipient }) => recipient)
  if (unmatchedKeys.length === 0) throw missingAgeIdentityError(path, found.searched, recipients)
  throw notAnAgeRecipientError(path, unmatchedKeys, recipients)
}

/**
 * If no identity fits, `key` is null and `unmatchedKeys` lists the public keys of the identities tried. The key command is
 * tried last, because it may prompt the user.
 */
export async function findDataKey(recipients: readonly AgeRecipient[], found: AvailableAgeIdentities, path: string) {
  const { identities, queryKeyCommand } = found
  const first = await decryptSopsDataKey(recipients, identities, path)
  if ('key' in first) return { key: first.key, unmatchedKeys: [] }
  const unmatchedKeys = [...first.unmatchedKeys]
  for (const { recipient } of queryKeyCommand === null ? [] : recipients) {
    const fromCommand = await decryptSopsDataKey(recipients, await queryKeyCommand!(recipient), path)
    if ('key' in fromCommand) return { key: fromCommand.key, unmatchedKeys: [] }
    unmatchedKeys.push(...fromCommand.unmatchedKeys)
  }
  return { key: null, unmatchedKeys: unique(unmatchedKeys) }
}

function describeOtherKeys({ otherKeys }: SopsFile): string {
  return otherKeys.length === 0 ? 'for no recipient' : `with ${otherKeys.join(' and ')}`
}

/** `reason` explains why the program is needed. */
async function decryptWithSops(path: string, reason: string): Promise<ReadonlyMap<Id, string>> {
  const args = ['--decrypt', '--input-type', 'yaml', '--output-type', 'json', path]
  const options = { timeout: 60_000, maxBuffer: 16 * 1024 * 1024 }
  try {
    const { stdout } = await promisify(execFile)('sops', args, options)
    return flattenValues(JSON.parse(stdout), [])
  } catch (error) {
    throw sopsDecryptError(path, reason, error as ExecFileException)
  }
}

/** The cause is deliberately not attached, because a JSON.parse error would quote the decrypted text. */
function sopsDecryptError(where: string, reason: string, { code, stderr }: ExecFileException): FailureError {
  const isSopsMissing = code === 'ENOENT'
  const excerpt = typeof stderr === 'string' ? stderr.trim().split('\n').slice(0, 3).join(' ') : ''
  const what = isSopsMissing
    ? `the program "sops" is needed to decrypt the secrets (${reason}), but it is not installed`
    : `sops cannot decrypt the secrets (${reason}): ${excerpt || 'it printed no JSON'}`
  const next = isSopsMissing
    ? `${installSopsHelp} on the machine that you deploy from, or encrypt the secrets for an age recipient`
    : `check that this works on the machine that you deploy from: sops --decrypt ${where}`
  return failed(isSopsMissing ? 'sops-unavailable' : 'sops-failed', where, { what, now: 'no host was changed', next })
}

function flattenValues(value: unknown, path: readonly string[]): Map<Id, string> {
  if (typeof value === 'string' && value !== '') return new Map([[path.join('.'), value]])
  if (typeof value === 'number') return new Map([[path.join('.'), String(value)]])
  if (typeof value !== 'object' || value === null) return new Map()
  return new Map(Object.entries(value).flatMap(([key, member]) => [...flattenValues(member, [...path, key])]))
}
