/** Fake values of secrets, for simulated hosts and daemon checks. Never use them for real hosts. */
import { generateKeyPair, generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { promisify } from 'node:util'
import type { SecretKind } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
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

/** Generates a self-signed X.509 v1 certificate and returns it with its key, in PEM. Never use it for real hosts. */
export function generateFakeCertificate(): string {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const name = sequence(der(0x31, sequence(der(0x06, commonName), der(0x0c, Buffer.from('quorate stand-in')))))
  const validity = sequence(der(0x17, Buffer.from('200101000000Z')), der(0x18, Buffer.from('99991231235959Z')))
  const algorithm = sequence(der(0x06, ecdsaWithSha256))
  const key = publicKey.export({ type: 'spki', format: 'der' })
  const signed = sequence(der(0x02, Buffer.from([1])), algorithm, name, validity, name, key)
  const signature = der(0x03, Buffer.concat([Buffer.from([0]), sign('sha256', signed, privateKey)]))
  const body = sequence(signed, algorithm, signature).toString('base64').replaceAll(/.{64}/g, '$&\n').trim()
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  return `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n${pem}`
}

/** OID 2.5.4.3 */
const commonName = Buffer.from('550403', 'hex')
/** OID 1.2.840.10045.4.3.2 */
const ecdsaWithSha256 = Buffer.from('2a8648ce3d040302', 'hex')

function sequence(...members: readonly Buffer[]): Buffer {
  return der(0x30, Buffer.concat(members))
}

/** Encodes tag, length and content. The content must be smaller than 64 KiB. */
function der(tag: number, content: Buffer): Buffer {
  const { length } = content
  const bytes = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...bytes]), content])
}
