/** Refuses a new value of a secret before it is stored, if the lab could not be deployed with it. */
import type { FileContent, Id } from '../../../renderers/renderer.ts'
import { findWholeFileSecret, isOwnFileSecret } from '../../../renderers/shared/model/whole-file-secret.ts'
import { fillPlaceholders } from '../bundle/fill-placeholders.ts'
import { listSecretPlaceholders, maxBytesOfAllSecrets } from '../bundle/text.ts'
import { asFailure, failed, reworded } from '../failure.ts'
import { requireSecretFormat } from './audit.ts'
import type { LabSecretsReport } from './lab-secrets.ts'
import { createSecretSource } from './sources.ts'

/** Returns the forms in which the value is written to files, for masking. Throws a FailureError (exit 1). */
export function validateSecretValue(lab: LabSecretsReport, id: Id, value: string): readonly string[] {
  // The secret may be undeclared, because an import also stores the secrets of files that it keeps verbatim instead of
  // converting them.
  const kind = lab.declared[id]?.kind
  if (kind === undefined) return []

  requireSecretFormat(id, value, lab.declared)
  requireRoomInFile(lab, id, value)

  const half = kind === 'rsa-key-pair' ? 'private' : 'whole'
  const uses = Object.values(lab.rendering.contents).flatMap(listSecretPlaceholders)
  const { quoting } = uses.find(({ secret }) => secret === id) ?? {}
  const placeholder = { secret: id, kind, half, ...(quoting !== undefined && { quoting }) } as const
  const stored = createSecretSource(() => value)
  const mixedFile = isOwnFileSecret(placeholder) ? findFileWithOtherContent(lab, id) : null
  // The file's real content would need the values of its other secrets.
  const content: FileContent = mixedFile === null ? [placeholder] : ['name=', placeholder]
  try {
    fillPlaceholders(content, stored, {})
  } catch (error) {
    throw mixedFile === null ? error : reworded(asFailure(error), { where: mixedFile })
  }
  return stored.usedValues()
}

/** Returns "PATH on HOST" for the first file of which the secret is only a part. */
function findFileWithOtherContent({ rendering }: LabSecretsReport, id: Id): string | null {
  for (const [host, { parts }] of Object.entries(rendering.hosts)) {
    const uses = parts.flatMap(({ files }) => files).filter(({ secrets }) => Object.hasOwn(secrets, id))
    const mixed = uses.find(({ content }) => findWholeFileSecret(rendering.contents[content] ?? []) === null)
    if (mixed !== undefined) return `${mixed.path} on ${host}`
  }
  return null
}

/** Room for the secret's name and, in a new file, for the recipients. */
const reservedBytes = 8192

/** A secrets.yaml that is too large cannot be read, so the value could not even be replaced. */
function requireRoomInFile({ text, metadata, file }: LabSecretsReport, id: Id, value: string): void {
  const bytes = Buffer.byteLength(value)
  const growth = bytes - (metadata.sizes[id] ?? 0)
  // Four characters of the file take the room of three bytes in base64.
  const usedBytes = ((text?.length ?? 0) * 3) / 4
  if (growth <= 0 || usedBytes + growth + reservedBytes <= maxBytesOfAllSecrets) return

  throw failed('secret-invalid', file, {
    what: `the value of the secret "${id}" has ${bytes} bytes, and does not fit into the ${maxBytesOfAllSecrets / 1024} KiB that all secrets share`,
    now: 'nothing was changed',
    next: 'store only the confidential part as a secret, and keep the rest in lab/files/',
    exit: 1,
  })
}
