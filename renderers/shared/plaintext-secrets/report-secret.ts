/** The finding for a plaintext secret, wherever the lab has it. It never contains the value. */
import { acceptableErrorFinding, warningFinding, type Finding } from '../model/findings.ts'
import type { LabPath } from '../model/lab.ts'
import type { PlaintextSecret } from './find-secrets.ts'

export const plaintextSecretRule = 'secret-in-file'

const descriptions = {
  'private-key': 'has a private key, which everyone who can read the repository could use',
  password: 'looks like a plaintext secret, which everyone who can read the repository could use',
  default: 'has a default password, which everyone knows',
  commented: 'looks like a plaintext secret that is commented out',
  overridden: 'looks like a plaintext secret, although a stored secret replaces it',
}

const removalHelp: Partial<Record<PlaintextSecret['kind'], string>> = {
  commented: 'remove the value from the comment',
  overridden: 'remove the value',
}

/** `place` is a phrase such as "line 3 of lab/files/a". `storing` says how to store the value as a secret. */
export function plaintextSecretFinding(
  { kind, name }: PlaintextSecret,
  at: LabPath,
  place: string,
  storing: string,
): Finding {
  const message = `${place} ${descriptions[kind]}`
  const steps = removalHelp[kind] ?? storing
  const help = kind === 'default' ? steps : `${steps}. Replace a pushed secret afterwards`
  // An accepted warning must not cover a real secret that the same setting gets later.
  if (kind !== 'password' && kind !== 'private-key')
    return { ...warningFinding(plaintextSecretRule, at, message, help), detail: `${name}:${kind}` }
  return { ...acceptableErrorFinding(plaintextSecretRule, at, message, help), detail: name }
}

/** Each finding reads the whole file again, so a file with very many secrets gets findings only for the first ones. */
export function limitSecrets(secrets: readonly PlaintextSecret[]): readonly PlaintextSecret[] {
  const counts = new Map<string, number>()
  return secrets.filter(({ kind }) => {
    counts.set(kind, (counts.get(kind) ?? 0) + 1)
    return counts.get(kind)! <= 100
  })
}

/** Counts from 1. */
export function findLineOfSecret(text: string, { start }: PlaintextSecret): number {
  return text.slice(0, start).split('\n').length
}
