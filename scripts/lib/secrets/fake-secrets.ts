/** Fake values of secrets, for simulated hosts and daemon checks. Never use them for real hosts. */
import { generateKeyPair, generateKeyPairSync, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import type { SecretKind } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { generateSelfSignedCertificate } from './self-signed-certificate.ts'
import { createSecretSource } from './sources.ts'

/** Generates each value on first use and caches it, so that private and public keys match. */
export function createFakeSecrets(generated: Map<string, string> = new Map()): SecretValueProvider {
  return createSecretSource((id, kind) => {
    const value = generated.get(`${kind} ${id}`) ?? fakeGenerators[kind]()
    generated.set(`${kind} ${id}`, value)
    return value
  })
}

/** Like `createFakeSecrets`, but generates all declared RSA key pairs in advance, in parallel. */
export async function pregenerateFakeSecrets(declared: LabRendering['secrets']): Promise<SecretValueProvider> {
  const pairs = Object.entries(declared).filter(([, { kind }]) => kind === 'rsa-key-pair')
  const generated = pairs.map(async ([id, { kind }]) => {
    const { privateKey } = await promisify(generateKeyPair)('rsa', rsaOptions)
    return [`${kind} ${id}`, privateKey] as const
  })
  return createFakeSecrets(new Map(await Promise.all(generated)))
}

/** The key format that tinc 1.0 generates and reads. */
const rsaOptions = {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
} as const

const fakeGenerators: Readonly<Record<SecretKind, () => string>> = {
  'vrrp-password': () => randomBytes(4).toString('hex'),
  'rsa-key-pair': () => generateKeyPairSync('rsa', rsaOptions).privateKey,
  'x25519-key-pair': () => randomBytes(32).toString('base64'),
  text: () => randomBytes(16).toString('hex'),
  'certificate-and-key': generateFakeCertificate,
}

/** Returns a certificate with its key, in PEM. It is also valid for `addresses`. */
export function generateFakeCertificate(addresses: readonly string[] = []): string {
  return generateSelfSignedCertificate(['quorate.invalid', ...addresses])
}
