import { generateKeyPairSync } from 'node:crypto'

export interface DeviceKeys {
  readonly privateKey: string
  readonly publicKey: string
}

/** Returns the keys as "wg genkey" and "wg pubkey" print them. */
export function generateDeviceKeys(): DeviceKeys {
  const { d = '', x = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' })
  const toBase64 = (text: string) => Buffer.from(text, 'base64url').toString('base64')
  return { privateKey: toBase64(d), publicKey: toBase64(x) }
}
