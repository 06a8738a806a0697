/** Parses the output of "ssh -G". Observed with OpenSSH 9.2, which leaves "~" and tokens in some paths unexpanded. */
import { hostname, userInfo } from 'node:os'
import { join } from 'node:path'
import { unique } from '../../../renderers/shared/collections.ts'

export interface SshSettings {
  /** The address, port, user and host key settings apply only to jump hosts. */
  readonly address: string
  readonly port: number
  readonly user: string
  readonly hostKeyAlias: string | null
  readonly knownHostsFiles: readonly string[]
  readonly identityFiles: readonly string[]
  readonly certificateFiles: readonly string[]
  readonly identitiesOnly: boolean
  /** The socket from IdentityAgent: null if that is not set, and empty if it is "none". */
  readonly agent: string | null
  /** The jump hosts in order, each as [user@]host[:port] or as an ssh:// URL. */
  readonly jumps: readonly string[]
  readonly hasProxyCommand: boolean
}

interface NamedDump {
  readonly name: string
  readonly output: string
}

interface LocalAccount {
  readonly home: string
  readonly env: NodeJS.ProcessEnv
}

const defaultKeyNames = ['id_rsa', 'id_ecdsa', 'id_ecdsa_sk', 'id_ed25519', 'id_ed25519_sk']

let accountHome: string | undefined

/** What ssh uses without a configuration file. */
export function defaultSshSettings(home: string): SshSettings {
  const identityFiles = defaultKeyNames.map((name) => join(home, '.ssh', name))
  return { ...parseSshSettings({ name: '', output: '' }, { home, env: {} }), identityFiles }
}

export function parseSshSettings({ name, output }: NamedDump, { home, env }: LocalAccount): SshSettings {
  const all = (keyword: string) => valuesOf(output, keyword).filter((value) => value !== 'none')
  const first = (keyword: string) => all(keyword)[0]
  const [address = name, port = '22', user = ''] = ['hostname', 'port', 'user'].map(first)
  const hostKeyAlias = first('hostkeyalias') ?? null
  const tokens: Readonly<Record<string, () => string | number>> = {
    '%': () => '%',
    d: () => home,
    h: () => address,
    i: () => userInfo().uid,
    k: () => hostKeyAlias ?? name,
    L: () => hostname().split('.')[0] ?? '',
    l: hostname,
    n: () => name,
    p: () => port,
    r: () => user,
    u: () => userInfo().username,
  }
  const expand = (text: string) =>
    text.replace(/^~(?=\/)|%(.)|\$\{(\w+)\}/g, (matched, token?: string, variable?: string) => {
      if (variable !== undefined) return env[variable] ?? matched
      return token === undefined ? home : String(tokens[token]?.() ?? matched)
    })
  // ssh expands "~" from the password database, whereas the rest of quorate follows HOME.
  const redirectToHome = (path: string) =>
    path.replace(`${(accountHome ??= userInfo().homedir)}/.ssh/`, () => `${home}/.ssh/`)
  const agentSocket = (value: string | undefined) => {
    if (value === undefined || value === 'SSH_AUTH_SOCK') return null
    if (value === 'none') return ''
    return /^\$\w+$/.test(value) ? (env[value.slice(1)] ?? '') : redirectToHome(expand(value))
  }
  const knownHosts = [...all('userknownhostsfile'), ...all('globalknownhostsfile')]
  return {
    address,
    port: Number(port),
    user,
    hostKeyAlias,
    knownHostsFiles: knownHosts.flatMap((list) => list.split(/ (?=[/~])/)).map((path) => redirectToHome(expand(path))),
    identityFiles: all('identityfile').map(expand),
    certificateFiles: all('certificatefile').map(expand),
    identitiesOnly: first('identitiesonly') === 'yes',
    agent: agentSocket(valuesOf(output, 'identityagent')[0]),
    jumps: first('proxyjump')?.split(',').map(expand) ?? [],
    hasProxyCommand: first('proxycommand') !== undefined,
  }
}

/**
 * Combines the settings for a host's name and addresses. Each setting comes from the first of them that has a value of
 * its own, which is one that differs from `general`, the output for a name that only "Host *" matches.
 */
export function mergeSshSettings(dumps: readonly NamedDump[], general: string, account: LocalAccount): SshSettings {
  const [fallback = { name: '', output: general }] = dumps
  const findOwnSettings = (...keywords: readonly string[]) => {
    const values = (output: string) => JSON.stringify(keywords.map((keyword) => valuesOf(output, keyword)))
    return dumps.filter(({ output }) => values(output) !== values(general))
  }
  const pick = (...keywords: readonly string[]) =>
    parseSshSettings(findOwnSettings(...keywords)[0] ?? fallback, account)
  const { jumps, hasProxyCommand } = pick('proxyjump', 'proxycommand')
  // Keys add up, as they do in ssh. A path with %h differs between the name and the addresses.
  const ownKeys = findOwnSettings('identityfile')
  const keys = (ownKeys.length > 0 ? ownKeys : dumps).flatMap((dump) => parseSshSettings(dump, account).identityFiles)
  return {
    ...pick('identityagent'),
    identityFiles: unique(keys),
    certificateFiles: pick('certificatefile').certificateFiles,
    identitiesOnly: pick('identitiesonly').identitiesOnly,
    jumps,
    hasProxyCommand,
  }
}

/** `output` starts and ends with a newline. */
function valuesOf(output: string, keyword: string): readonly string[] {
  const start = `\n${keyword} `
  const values: string[] = []
  for (let at = output.indexOf(start); at >= 0; at = output.indexOf(start, at + 1))
    values.push(output.slice(at + start.length, output.indexOf('\n', at + 1)))
  return values
}
