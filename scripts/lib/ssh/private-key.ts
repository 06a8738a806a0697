/** Inspects the user's SSH login keys. */
import { execFile } from 'node:child_process'
import type { KnownPublicKeys, ParsedKey } from 'ssh2'
import { loadSsh2, callbackToPromise } from './ssh-library.ts'

/** The SSH library leaves out certificates and hardware keys. */
export async function listAgentKeys(socket: string): Promise<readonly ParsedKey[]> {
  const agent = loadSsh2().createAgent(socket)
  return (await callbackToPromise<KnownPublicKeys>((done) => agent.getIdentities(done))) as ParsedKey[]
}

/** The lines of "ssh-add -L", which include every kind of key. Empty if that fails. */
export function listAgentKeyLines(socket: string): Promise<readonly string[]> {
  const options = { env: { ...process.env, SSH_AUTH_SOCK: socket }, timeout: 5000 }
  return new Promise((resolve) => {
    execFile('ssh-add', ['-L'], options, (error, output) => resolve(error === null ? output.split('\n') : []))
  })
}

/** The public key in base64, from a .pub file or from a private key in OpenSSH's format, even an encrypted one. */
export function readPublicKey(text: string): string | null {
  const body = /^-----BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(text)?.[1]
  if (body === undefined) return /^[\w@.-]+ (AAAA\S+)/.exec(text)?.[1] ?? null
  // PROTOCOL.key: the magic, three strings about the encryption, the number of keys, and the first public key.
  const data = Buffer.from(body, 'base64')
  const endOfString = (at: number) => (at + 4 > data.length ? Infinity : at + 4 + data.readUInt32BE(at))
  const start = endOfString(endOfString(endOfString('openssh-key-v1\0'.length))) + 4
  return endOfString(start) > data.length ? null : data.subarray(start + 4, endOfString(start)).toString('base64')
}

/** Names the kind of a private or public key that the SSH library cannot log in with. Null for other keys. */
export function findUnsupportedKeyKind(text: string): 'an SSH certificate' | 'a hardware key (FIDO)' | null {
  const type = Buffer.from(readPublicKey(text) ?? '', 'base64').toString('latin1', 4, 64)
  if (type.includes('-cert-v01@openssh.com')) return 'an SSH certificate'
  return type.startsWith('sk-') ? 'a hardware key (FIDO)' : null
}

/** Most keys start with "openssh-key-v1" and the cipher "none" (OpenSSH's PROTOCOL.key). */
const unencryptedKeyPrefix = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU'

export function privateKeyHasPassphrase(privateKey: string): boolean {
  if (privateKey.startsWith(unencryptedKeyPrefix)) return false
  if (privateKey.startsWith('-----BEGIN ENCRYPTED')) return true
  const parsed = loadSsh2().parseKey(privateKey)
  return parsed instanceof Error && parsed.message.startsWith('Encrypted')
}
