/** Chooses the keys to offer to a host, and explains a failed login by the keys that quorate could not offer. */
import type { AnyAuthMethod, ParsedKey } from 'ssh2'
import { unique } from '../../../renderers/shared/collections.ts'
import { failed, usageError, type FailureError, type Failure } from '../failure.ts'
import { readTextIfPossible, type SshSettings } from './user-config.ts'
import { UnusableHostError, type SshConnectOptions } from './remote.ts'
import { loadSsh2 } from './ssh-library.ts'
import {
  findUnsupportedKeyKind,
  listAgentKeys,
  privateKeyHasPassphrase,
  readPublicKey,
  listAgentKeyLines,
} from './private-key.ts'
import { nothingSentMessage } from './connect-errors.ts'

export interface SshHostAccess {
  /**
   * Null without a user configuration. The settings hold for all the host's old and new addresses, so that the test
   * login after an address change takes the same path as the deployment.
   */
  hostSettings(host: string): Promise<SshSettings | null>
  loginKeys(host: string): Promise<SshLoginKeys>
  jumpHostKeys(settings: SshSettings): Promise<SshLoginKeys>
}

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

/** Looks up each host's settings and login keys, when the host is first contacted. */
export function createHostAccess({ routes, identity, userConfig, jumpAgent }: SshConnectOptions): SshHostAccess {
  const selectKeys = createLoginKeySelector('agent' in identity ? identity.agent : (jumpAgent ?? ''))
  const explicit = 'privateKey' in identity ? [[keyFromText(identity.privateKey)]] : []
  const hostSettings = memoize(async (host) => {
    const route = routes[host]
    if (userConfig == null || route === undefined) return null
    const addresses = new Set([...route.addresses, ...(route.endpoints ?? []).map(({ address }) => address)])
    const names = [host, ...addresses].map((name) => ({ name, user: route.user, port: route.port }))
    return await userConfig.forHost(names, route.via.length === 0)
  })
  const loginKeys = memoize<SshLoginKeys>(async (host) => {
    if ('privateKey' in identity)
      return { attempts: explicit, files: identity.file === undefined ? [] : [`${identity.file}-cert.pub`], agents: [] }
    // A guest usually accepts the key that is configured for its nodes.
    const settings = await Promise.all([host, ...(routes[host]?.via ?? [])].map(hostSettings))
    return await selectKeys(settings.filter((each) => each !== null))
  })
  const jumpHostKeys = async (settings: SshSettings) => {
    const keys = await selectKeys([settings])
    return { ...keys, attempts: [...keys.attempts, ...explicit] }
  }
  return { hostSettings, loginKeys, jumpHostKeys }
}

/** Throws a FailureError (exit 2) if the user has no key for any host. */
export async function refuseRunWithoutLoginKey(options: SshConnectOptions): Promise<void> {
  const { identity, routes } = options
  if ('privateKey' in identity || identity.agent !== '') return
  const { loginKeys } = createHostAccess(options)
  let first: SshLoginKeys | undefined
  for (const host of Object.keys(routes)) {
    const keys = await loginKeys(host)
    if (keys.attempts.length > 0) return
    if (routes[host]?.via.length === 0) first ??= keys
  }
  throw await missingLoginKeyError(first ?? { attempts: [], files: [], agents: [] })
}

function keyFromText(privateKey: string): SshLoginKey {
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
 * Orders the keys as ssh does (ssh_config(5), IdentityFile and IdentitiesOnly).
 * Each file and agent is read once per run. `settings` are the host's, followed by those of its nodes. `defaultAgent`
 * is SSH_AUTH_SOCK. Its keys are always tried in the end, so a configuration that names a wrong key locks nobody out.
 */
function createLoginKeySelector(defaultAgent: string): (settings: readonly SshSettings[]) => Promise<SshLoginKeys> {
  const readKeyFile = memoize(loadKeyFile)
  const readAgent = memoize(loadAgentKeys)
  const select = async ({ identityFiles, identitiesOnly, agent }: SshSettings) => {
    const files = await Promise.all(identityFiles.map(readKeyFile))
    const inAgent = await readAgent(agent ?? defaultAgent)
    const agentKeysOfFiles = files.flatMap(({ publicKey }) => inAgent.filter((key) => key.publicKey() === publicKey))
    const fileKeys = files.flatMap(({ key }) => key ?? [])
    const keys = [...agentKeysOfFiles, ...(identitiesOnly ? [] : inAgent), ...fileKeys]
    const publicKeys = keys.map(publicKeyOf)
    return keys.filter((key, index) => publicKeys.indexOf(key.publicKey()) === index)
  }
  return async (settings) => {
    const configured = await Promise.all(settings.map(select))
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

function memoize<T>(load: (name: string) => Promise<T>): (name: string) => Promise<T> {
  const results = new Map<string, Promise<T>>()
  return (name) => {
    const result = results.get(name) ?? load(name)
    results.set(name, result)
    return result
  }
}

type SkippedKey = Pick<Failure, 'code' | 'what' | 'next'>

/** Without `host`, this is a usage error (exit 2), because no host has a key. */
export async function missingLoginKeyError(keys: SshLoginKeys, host?: string): Promise<FailureError> {
  const skipped = await findSkippedKeys(keys)
  const agents = keys.agents.map((socket) => `the ssh-agent at ${socket} has no keys or is not running`)
  const reasons = skipped.length > 0 ? skipped.map((key) => key.what) : agents
  const code = skipped[0]?.code ?? 'ssh-key-missing'
  const what = [`there is no SSH key to log in ${host === undefined ? '' : `to ${host} `}with`, ...reasons].join('; ')
  const next =
    skipped[0]?.next ??
    'specify a private key with --identity FILE or with IdentityFile in ~/.ssh/config, or add it to an ssh-agent'
  if (host === undefined) return usageError(code, '--identity', { what, next })
  return failed(code, host, {
    what,
    now: nothingSentMessage,
    next,
    suggests: { identity: true },
    host,
    errorClass: UnusableHostError,
  })
}

export async function explainRefusedLogin(refusal: FailureError, keys: SshLoginKeys): Promise<FailureError> {
  const skipped = await findSkippedKeys(keys)
  if (skipped.length === 0) return refusal
  const { failure, host = failure.where, traits } = refusal
  const what = [failure.what, ...skipped.map((key) => key.what)].join('; ')
  const unlock = skipped.find(({ code }) => code === 'ssh-key-encrypted')
  const next = unlock === undefined ? failure.next : `${unlock.next}, or ${failure.next}`
  return new UnusableHostError({ ...failure, what, next }, 4, { cause: refusal, host, traits })
}

const readAgentLines = memoize(listAgentKeyLines)

async function findSkippedKeys({ attempts, files, agents }: SshLoginKeys): Promise<readonly SkippedKey[]> {
  const offered = new Set(attempts.flat().map((key) => key.publicKey()))
  const inFiles = files.map(async (file): Promise<readonly SkippedKey[]> => {
    const text = await readTextIfPossible(file)
    const kind = findUnsupportedKeyKind(text)
    if (kind !== null) return [unsupportedKey(file, kind)]
    if (text === '' || !privateKeyHasPassphrase(text)) return []
    if (offered.has(readPublicKey(text) ?? readPublicKey(await readTextIfPossible(`${file}.pub`)))) return []
    const what = `${file} has a passphrase, and quorate does not prompt for passphrases`
    return [{ code: 'ssh-key-encrypted', what, next: `add the key to an ssh-agent (ssh-add ${file})` }]
  })
  const inAgents = agents.map(async (socket) => {
    const kinds = new Set((await readAgentLines(socket)).flatMap((line) => findUnsupportedKeyKind(line) ?? []))
    return [...kinds].map((kind) => unsupportedKey('a key in the ssh-agent', kind))
  })
  return (await Promise.all([...inFiles, ...inAgents])).flat()
}

export function unsupportedKey(subject: string, kind: string): SkippedKey {
  const what = `${subject} is ${kind}, and this kind of key is not supported`
  const next = 'authorize an ordinary key (ssh-keygen -t ed25519) on the hosts, and specify it with --identity FILE'
  return { code: 'ssh-key-unsupported', what, next }
}
