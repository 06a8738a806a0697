/** Gives the example lab a secrets.yaml with throwaway values, so that a timed deployment decrypts it like any other. */
import { readFileSync } from 'node:fs'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { parseAgeIdentities } from '../secrets/age-identities.ts'
import { decryptSopsDataKey } from '../secrets/data-key.ts'
import { createSopsText, updateSopsText } from '../secrets/encrypt-file.ts'
import { generateAgeIdentityFile } from '../secrets/own-identity.ts'
import { parseSopsFile } from '../secrets/sops-file.ts'

/** Writes a new age identity to `keyFile`. Returns no file if the lab stores no secret. */
export async function encryptBenchmarkSecrets(
  declared: LabRendering['secrets'],
  values: SecretValueProvider,
  keyFile: string,
): Promise<readonly LabSourceFile[]> {
  const [first, ...others] = Object.entries(declared)
    .filter(([, { madeOn }]) => madeOn === undefined)
    .map(([id, { kind }]) => ({
      path: id.split('.'),
      value: values.value(id, kind, kind === 'rsa-key-pair' ? 'private' : 'whole'),
    }))
  if (first === undefined) return []
  let text = requireText(await createSopsText([await generateAgeIdentityFile(keyFile)], first))
  const identities = parseAgeIdentities(readFileSync(keyFile, 'utf8'), keyFile)
  const found = await decryptSopsDataKey(parseSopsFile(text, secretsFileName).recipients, identities, secretsFileName)
  for (const secret of others)
    text = requireText('key' in found ? updateSopsText(text, secretsFileName, found.key, secret) : null)
  return [{ path: secretsFileName, text }]
}

function requireText(text: string | null): string {
  if (text === null) throw new Error("the benchmark's secrets cannot be encrypted")
  return text
}
