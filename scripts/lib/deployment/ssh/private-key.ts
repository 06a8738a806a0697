/** The keys that a person logs in with. */
import type { KnownPublicKeys, ParsedKey } from 'ssh2'
import { ssh2 } from './library.ts'
import type { ConnectOptions } from './remote.ts'
import { settled } from './settled.ts'

export async function publicKeysOf(identity: ConnectOptions['identity']): Promise<readonly string[]> {
  const keys = 'agent' in identity ? await keysInAgent(identity.agent) : [identity.privateKey]
  return keys.flatMap((key) => {
    const parsed = ssh2().parseKey(key)
    return parsed instanceof Error ? [] : [parsed.getPublicSSH().toString('base64')]
  })
}

async function keysInAgent(socket: string): Promise<readonly (string | Buffer | ParsedKey)[]> {
  const agent = ssh2().createAgent(socket)
  const keys = await settled<KnownPublicKeys>((done) =>
    agent.getIdentities((error, found) => done(error ?? null, found)),
  )
  return keys.map((key) => {
    if (typeof key !== 'object' || !('pubKey' in key)) return key
    return 'pubKey' in key.pubKey ? key.pubKey.pubKey : key.pubKey
  })
}

/** How most keys begin: "openssh-key-v1", and the cipher "none" (PROTOCOL.key of OpenSSH). */
const unencrypted = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU'

/** Whether it takes a passphrase to use a private key. */
export function hasPassphrase(privateKey: string): boolean {
  if (privateKey.startsWith(unencrypted)) return false
  const parsed = ssh2().parseKey(privateKey)
  return (
    privateKey.startsWith('-----BEGIN ENCRYPTED') || (parsed instanceof Error && parsed.message.startsWith('Encrypted'))
  )
}
