/** Inspects the user's SSH login keys. */
import type { KnownPublicKeys, ParsedKey } from 'ssh2'
import { loadSsh2 } from './load-ssh2.ts'
import type { SshConnectOptions } from './remote.ts'
import { callbackToPromise } from './callback-promise.ts'

export async function listSshLoginPublicKeys(identity: SshConnectOptions['identity']): Promise<readonly string[]> {
  const keys = 'agent' in identity ? await keysInAgent(identity.agent) : [identity.privateKey]
  return keys.flatMap((key) => {
    const parsed = loadSsh2().parseKey(key)
    return parsed instanceof Error ? [] : [parsed.getPublicSSH().toString('base64')]
  })
}

async function keysInAgent(socket: string): Promise<readonly (string | Buffer | ParsedKey)[]> {
  const agent = loadSsh2().createAgent(socket)
  const keys = await callbackToPromise<KnownPublicKeys>((done) =>
    agent.getIdentities((error, found) => done(error ?? null, found)),
  )
  return keys.map((key) => {
    if (typeof key !== 'object' || !('pubKey' in key)) return key
    return 'pubKey' in key.pubKey ? key.pubKey.pubKey : key.pubKey
  })
}

/** Most keys start with "openssh-key-v1" and the cipher "none" (OpenSSH's PROTOCOL.key). */
const unencryptedKeyPrefix = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU'

export function privateKeyHasPassphrase(privateKey: string): boolean {
  if (privateKey.startsWith(unencryptedKeyPrefix)) return false
  const parsed = loadSsh2().parseKey(privateKey)
  return (
    privateKey.startsWith('-----BEGIN ENCRYPTED') || (parsed instanceof Error && parsed.message.startsWith('Encrypted'))
  )
}
