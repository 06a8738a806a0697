/** Creates X.509 certificates (RFC 5280), which Node.js can only read. */
import { generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { ipFamily, ipToBigInt, isIpAddress } from '../../../renderers/shared/network/subnet.ts'

/**
 * Returns a certificate and its key, in PEM. `names` are DNS names and IP addresses, and the first is also the subject.
 * The certificate does not expire, because nothing would renew it. It is not a CA, so a client that trusts it trusts
 * only these names.
 */
export function generateSelfSignedCertificate(names: readonly string[]): string {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const version3 = der(0xa0, der(0x02, Buffer.from([2])))
  // The first byte keeps the number positive, and without a leading zero.
  const serial = der(0x02, Buffer.concat([Buffer.from([1]), randomBytes(15)]))
  const algorithm = sequence(der(0x06, ecdsaWithSha256))
  const subject = sequence(der(0x31, sequence(der(0x06, commonName), der(0x0c, Buffer.from(names[0] ?? '')))))
  const validity = sequence(der(0x17, Buffer.from('200101000000Z')), der(0x18, Buffer.from('99991231235959Z')))
  const key = publicKey.export({ type: 'spki', format: 'der' })
  const extensions = sequence(
    sequence(der(0x06, basicConstraints), der(0x04, sequence())),
    sequence(der(0x06, subjectAltName), der(0x04, sequence(...names.map(encodeAlternativeName)))),
  )

  const signed = sequence(version3, serial, algorithm, subject, validity, subject, key, der(0xa3, extensions))
  const signature = der(0x03, Buffer.concat([Buffer.from([0]), sign('sha256', signed, privateKey)]))
  const body = sequence(signed, algorithm, signature).toString('base64').replaceAll(/.{64}/g, '$&\n').trim()
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' })
  return `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n${pem}`
}

function encodeAlternativeName(name: string): Buffer {
  if (!isIpAddress(name)) return der(0x82, Buffer.from(name))

  const digits = ipFamily(name) === 4 ? 8 : 32
  return der(0x87, Buffer.from(ipToBigInt(name).toString(16).padStart(digits, '0'), 'hex'))
}

/** OID 2.5.29.17 */
const subjectAltName = Buffer.from('551d11', 'hex')
/** OID 2.5.29.19 */
const basicConstraints = Buffer.from('551d13', 'hex')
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
