/**
 * The errors for a SOPS file that cannot be used. They never contain a value, an identity, or a message from a library
 * that has seen either.
 */
import { failed, FailureError } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'

const now = 'no host was changed'

/** None of the distributions that quorate supports has a package for sops. */
export const installSopsHelp =
  'install sops (a binary or a .deb from https://github.com/getsops/sops/releases; Debian does not package it)'

/** The file was modified without SOPS. Nothing in it can be trusted, not even for a dry run. */
export class TamperedSecretsError extends FailureError {}

/** For a tampered file, which SOPS itself can no longer decrypt. `at` is the file, with or without a line number. */
export function formatRestoreSecretsHelp(at: string): string {
  const file = at.replace(/:\d+$/, '')
  return `check who changed the file (git log -p -- ${file}) and restore the last version that decrypts; edit it only with sops`
}

function tamperedError(at: string, what: string): FailureError {
  const next = formatRestoreSecretsHelp(at)
  return failed('secrets-tampered', at, { what, now, next, errorClass: TamperedSecretsError })
}

export function invalidSopsFileError(at: string, reason: string): FailureError {
  const what = `the secrets file is corrupt or was not written by SOPS: ${reason}`
  return failed('secrets-malformed', at, {
    what,
    now,
    next: 'restore a version that SOPS wrote; if there is none, move the file out of the repository and set every secret again: quorate secrets set NAME',
  })
}

/** `searched` lists the locations that were checked. */
export function missingAgeIdentityError(
  file: string,
  searched: readonly string[],
  recipients: readonly string[],
): FailureError {
  const what = `no age identity was found to decrypt the secrets (looked in ${searched.join(', ')})`
  const next = `put the identity (AGE-SECRET-KEY-1…) of one of these recipients in one of those locations: ${formatRecipients(recipients)}`
  return failed('age-identity-missing', file, { what, now, next })
}

/** `publicKeys` are those of the identities that were found. */
export function notAnAgeRecipientError(
  file: string,
  publicKeys: readonly string[],
  recipients: readonly string[],
): FailureError {
  const identitiesText = `${inflect(publicKeys, 'identity', 'identities')} for ${formatRecipients(publicKeys)}`
  const what = `the age ${identitiesText} cannot decrypt the secrets, which are encrypted for ${formatRecipients(recipients)}`
  const next =
    'use the identity of one of these recipients, or ask its owner to add your public key to .sops.yaml and run "quorate secrets rotate"'
  return failed('age-identity-rejected', file, { what, now, next })
}

export function malformedAgeIdentityError(location: string): FailureError {
  const what = 'an age identity is malformed (value not shown)'
  const next =
    'write one complete identity (AGE-SECRET-KEY-1…) per line, in upper case; lines that start with # are ignored'
  return failed('age-identity-malformed', location, { what, now, next })
}

export function ageKeyCommandFailedError(reason: string): FailureError {
  const what = `the command in SOPS_AGE_KEY_CMD did not return an age identity: ${reason}`
  const next =
    'run the command manually and check that it prints identities (AGE-SECRET-KEY-1…), one per line; quorate runs it without a shell'
  return failed('age-command-failed', 'SOPS_AGE_KEY_CMD', { what, now, next })
}

export function damagedSopsDataKeyError(file: string, recipient: string): FailureError {
  const what = `the data key for ${shortenRecipient(recipient)} in the "sops" section of the secrets file was modified or truncated`
  return tamperedError(file, what)
}

export function unencryptedSecretError(at: string, id: string): FailureError {
  const what = `the secret "${id}" is not encrypted (value not shown)`
  const next =
    'treat the value as leaked; undo the edit, because sops cannot open the file either, and set a new value: quorate secrets set NAME'
  return failed('secret-unencrypted', at, { what, now, next })
}

export function malformedSecretError(at: string, id: string): FailureError {
  const what = `the value of the secret "${id}" was modified and is not in the format that SOPS writes`
  return tamperedError(at, what)
}

export function nonUtf8SecretError(at: string, id: string): FailureError {
  const what = `the secret "${id}" is not UTF-8 text, so it cannot be written to a configuration file`
  const next = 'store it as text, for example in base64, and decode it where it is used'
  return failed('secret-invalid', at, { what, now, next })
}

/** `origin` is the secret to which the value originally belonged. */
export function tamperedSecretValueError(at: string, id: string, origin: string | null): FailureError {
  const what =
    origin === null
      ? `the secret "${id}" cannot be decrypted with the file's key, because its value or name was modified`
      : `the secret "${id}" has the value of "${origin}", which was moved or copied without sops`
  return tamperedError(at, what)
}

export function missingSopsMacError(at: string): FailureError {
  const what =
    'the secrets file has no MAC, so quorate cannot verify that no secret was removed or replaced with an old value'
  return tamperedError(at, what)
}

export function modifiedSopsMacError(at: string): FailureError {
  const what =
    'the MAC of the secrets file cannot be decrypted, because "mac" or "lastmodified" was modified or truncated'
  return tamperedError(at, what)
}

export function sopsMacMismatchError(at: string): FailureError {
  const what =
    'the secrets do not match their MAC, because a secret was added, removed, moved or replaced with an old value'
  return tamperedError(at, what)
}

function formatRecipients(recipients: readonly string[]): string {
  return recipients.length === 0 ? 'nobody' : recipients.map(shortenRecipient).join(', ')
}

/** Shortens an age recipient for messages, because a post-quantum recipient has 1959 characters. */
function shortenRecipient(recipient: string): string {
  return recipient.length > 80 ? `${recipient.slice(0, 40)}…` : recipient
}
