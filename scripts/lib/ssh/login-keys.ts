/** Chooses the keys to offer to a host, in the order that ssh uses (ssh_config(5), IdentityFile and IdentitiesOnly). */
import type { AnyAuthMethod, ParsedKey } from 'ssh2'
import { unique } from '../../../renderers/shared/collections.ts'
import type { SshSettings } from './config-settings.ts'
import { loadSsh2 } from './load-ssh2.ts'
import { findUnsupportedKeyKind, listAgentKeys, privateKeyHasPassphrase, readPublicKey } from './private-key.ts'
import { readTextIfPossible } from './user-config.ts'

export interface SshLoginKey {
  /** In base64, as in authorized_keys. Null if the key is malformed. */
  publicKey(): string | null
  readonly source: { readonly privateKey: string } | { readonly agent: string; readonly key: ParsedKey }
}

export interface SshLoginKeys {
  /** The keys to offer, one list per connection. No list is empty. */
  readonly attempts: readonly (readonly SshLoginKey[])[]
  /** The key files and agents that were considered, to explain a failed login. */
  readonly files: readonly string[]
  readonly agents: readonly string[]
}

export function keyFromText(privateKey: string): SshLoginKey {
  let publicKey: string | null | undefined
  const parse = () => {
    const parsed = loadSsh2().parseKey(privateKey)
    return parsed instanceof Error ? null : parsed.getPublicSSH().toString('base64')
  }
  return { publicKey: () => (publicKey ??= parse()), source: { privateKey } }
}

export function toAuthMethod({ source }: SshLoginKey, username: string): AnyAuthMethod {
  if ('privateKey' in source) return { type: 'publickey', username, key: source.privateKey }
  const agent = loadSsh2().createAgent(source.agent)
  agent.getIdentities = (done) => done(undefined, [source.key])
  return { type: 'agent', username, agent }
}

interface KeyFile {
  readonly publicKey: string | null
  /** Null unless the file has a private key that works without an agent. */
  readonly key: SshLoginKey | null
}

/**
 * Each file and agent is read once per run. `settings` are the host's, followed by those of its nodes. `defaultAgent`
 * is SSH_AUTH_SOCK. Its keys are always tried in the end, so a configuration that names a wrong key locks nobody out.
 */
export function createLoginKeySelector(): (
  settings: readonly SshSettings[],
  defaultAgent: string,
) => Promise<SshLoginKeys> {
  const readKeyFile = memoize(loadKeyFile)
  const readAgent = memoize(loadAgentKeys)
  const select = async ({ identityFiles, identitiesOnly, agent }: SshSettings, defaultAgent: string) => {
    const files = await Promise.all(identityFiles.map(readKeyFile))
    const inAgent = await readAgent(agent ?? defaultAgent)
    const agentKeysOfFiles = files.flatMap(({ publicKey }) => inAgent.filter((key) => key.publicKey() === publicKey))
    return uniqueKeys([
      ...agentKeysOfFiles,
      ...(identitiesOnly ? [] : inAgent),
      ...files.flatMap(({ key }) => key ?? []),
    ])
  }
  return async (settings, defaultAgent) => {
    const configured = await Promise.all(settings.map((each) => select(each, defaultAgent)))
    const attempts: (readonly SshLoginKey[])[] = []
    for (const keys of [...configured, await readAgent(defaultAgent)]) {
      const offeredKeys = new Set(attempts.flatMap((earlier) => earlier.slice(0, defaultMaxAuthTries)).map(publicKeyOf))
      const untried = keys.filter((key) => !offeredKeys.has(key.publicKey()))
      if (untried.length > 0) attempts.push(untried)
    }
    const keyFiles = settings.flatMap(({ identityFiles }) => identityFiles)
    const certificates = settings.flatMap(({ certificateFiles }) => certificateFiles)
    return {
      attempts,
      files: unique([...keyFiles, ...keyFiles.map((file) => `${file}-cert.pub`), ...certificates]),
      agents: [...new Set(settings.map(({ agent }) => agent ?? defaultAgent)).add(defaultAgent)].filter(Boolean),
    }
  }
}

const defaultMaxAuthTries = 6

const publicKeyOf = (key: SshLoginKey) => key.publicKey()

function uniqueKeys(keys: readonly SshLoginKey[]): readonly SshLoginKey[] {
  const publicKeys = keys.map(publicKeyOf)
  return keys.filter((key, index) => publicKeys.indexOf(key.publicKey()) === index)
}

/** A file may also be a public or an encrypted key, which selects that key in the agent. */
async function loadKeyFile(file: string): Promise<KeyFile> {
  const text = await readTextIfPossible(file)
  const isUsable =
    text.includes('PRIVATE KEY-----') && findUnsupportedKeyKind(text) === null && !privateKeyHasPassphrase(text)
  const key = isUsable ? keyFromText(text) : null
  if (key !== null && key.publicKey() !== null) return { publicKey: key.publicKey(), key }
  return { publicKey: readPublicKey(text) ?? readPublicKey(await readTextIfPossible(`${file}.pub`)), key: null }
}

/** An agent that does not answer has no keys, as in ssh. */
async function loadAgentKeys(agent: string): Promise<readonly SshLoginKey[]> {
  if (agent === '') return []
  const timeout = new Promise<readonly ParsedKey[]>((resolve) => setTimeout(resolve, 60_000, []).unref())
  const keys = await Promise.race([listAgentKeys(agent).catch(() => []), timeout])
  return keys.map((key) => {
    const publicKey = key.getPublicSSH().toString('base64')
    return { publicKey: () => publicKey, source: { agent, key } }
  })
}

export function memoize<T>(load: (name: string) => Promise<T>): (name: string) => Promise<T> {
  const results = new Map<string, Promise<T>>()
  return (name) => {
    const result = results.get(name) ?? load(name)
    results.set(name, result)
    return result
  }
}
