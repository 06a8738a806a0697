/** Reads the user's ~/.ssh/config by asking "ssh -G", so that Host, Match and Include mean what they mean to OpenSSH. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { homedir, hostname, userInfo } from 'node:os'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { unique } from '../../../renderers/shared/collections.ts'
import { compileWildcard } from './known-hosts.ts'

/** A name to look up, with the user and port that would be given on ssh's command line. */
export interface SshDestination {
  readonly name: string
  readonly user?: string | undefined
  readonly port?: number | undefined
}

export interface UserSshConfig {
  readonly file: string
  /**
   * The settings of a lab host, from the blocks that match any of its names. Earlier names take precedence. Unless
   * `isExact`, hosts that match the same patterns share one lookup even if "Match exec" could tell them apart.
   */
  forHost(names: readonly SshDestination[], isExact: boolean): Promise<SshSettings>
  /** The settings of a jump host, or of any other name outside the lab. Null if ssh fails. */
  forAlias(destination: SshDestination): Promise<SshSettings | null>
  /** Prints a warning, once per text. */
  warn(text: string): void
}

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

/** Matches only wildcard patterns. The final dot keeps CanonicalizeHostname from trying search domains. */
const unmatchedName = 'quorate.invalid.'

const usedKeywords = /^\s*(?:Identit|CertificateFile|Proxy|Include)/im

const maxConcurrentLookups = 4

/** What ssh uses without a configuration file. */
const defaultKeyNames = ['id_rsa', 'id_ecdsa', 'id_ecdsa_sk', 'id_ed25519', 'id_ed25519_sk']

/**
 * `QUORATE_SSH_CONFIG` names another file. If it is "none", the result is null, and nothing in ~/.ssh is read. A file
 * that ssh rejects is ignored with a warning.
 */
export function openUserSshConfig(
  env: NodeJS.ProcessEnv = process.env,
  onWarning: (warning: string) => void = () => {},
): UserSshConfig | null {
  const chosen = env['QUORATE_SSH_CONFIG'] ?? ''
  if (chosen === 'none') return null
  const home = env['HOME'] ?? homedir()
  const file = chosen === '' ? join(home, '.ssh', 'config') : chosen
  const warned = new Set<string>()
  const warn = (text: string) => {
    if (!warned.has(text)) onWarning(text.replaceAll(/\p{C}+/gu, ' '))
    warned.add(text)
  }
  const limit = pLimit(maxConcurrentLookups)
  const lookups = new Map<string, Promise<SshConfigDump | null>>()
  const lookUp = (key: string, destination: SshDestination) => {
    const ignore = (error: Error) => {
      const scope = destination.name === unmatchedName ? '' : ` for ${destination.name}`
      warn(`${file} is ignored${scope}, because ${error.message}`)
      return null
    }
    const lookup = lookups.get(key) ?? limit(dumpSshConfig, file, destination, env).catch(ignore)
    lookups.set(key, lookup)
    return lookup
  }
  const readPatterns = async () => {
    if (chosen !== '' && !existsSync(file)) warn(`${file} (QUORATE_SSH_CONFIG) does not exist`)
    if (!usedKeywords.test(await readTextIfPossible(file))) return null
    const general = await lookUp('general', { name: unmatchedName })
    if (general === null) return null
    const texts = await Promise.all(unique([file, ...general.files]).map(readTextIfPossible))
    return { general: general.output, groupOf: createSshConfigGrouper(texts.join('\n')) }
  }
  const identityFiles = defaultKeyNames.map((name) => join(home, '.ssh', name))
  const defaults = { ...parseSshSettings({ name: '', output: '' }, { home, env: {} }), identityFiles }
  let patterns: ReturnType<typeof readPatterns> | undefined
  return {
    file,
    warn,
    async forHost(names, isExact) {
      const found = await (patterns ??= readPatterns())
      if (found === null) return defaults
      const dumps = names.map(async (destination) => {
        const { name, user, port } = destination
        const dump = await lookUp(JSON.stringify([found.groupOf(name, isExact), user, port]), destination)
        return { name, output: dump?.output.replace(`\nhostname ${dump.name.toLowerCase()}\n`, '\n') ?? found.general }
      })
      return mergeSshSettings(await Promise.all(dumps), found.general, { home, env })
    },
    async forAlias(destination) {
      const dump = await lookUp(JSON.stringify(destination), destination)
      return dump === null ? null : parseSshSettings({ name: destination.name, output: dump.output }, { home, env })
    },
  }
}

interface NamedDump {
  readonly name: string
  readonly output: string
}

interface SshConfigDump extends NamedDump {
  /** The files that ssh read, including those named by Include. */
  readonly files: readonly string[]
}

function dumpSshConfig(file: string, destination: SshDestination, env: NodeJS.ProcessEnv): Promise<SshConfigDump> {
  const { name, user, port } = destination
  const login = [...(user === undefined ? [] : ['-l', user]), ...(port === undefined ? [] : ['-p', String(port)])]
  const args = ['-G', '-T', '-v', '-F', file, ...login, '--', name]
  return new Promise((resolve, reject) => {
    const child = execFile('ssh', args, { env, timeout: 120_000, maxBuffer: 2 ** 26 }, (error, output, log) => {
      const lines = log.split(/\r?\n/)
      const files = lines.flatMap((line) => /^debug1: Reading configuration data (.+)$/.exec(line)?.[1] ?? [])
      if (error === null) return resolve({ name, output: `\n${output}`, files })
      const reason = lines.find((line) => !/^(?:debug\d|OpenSSH_|$)/.test(line)) ?? 'no answer'
      const isMissing = error.code === 'ENOENT'
      reject(new Error(isMissing ? 'ssh is not installed (package openssh-client)' : `"ssh -G" failed: ${reason}`))
    })
    child.stdin?.end()
  })
}

/** Empty if the file is missing or unreadable. */
export function readTextIfPossible(file: string): Promise<string> {
  return readFile(file, 'utf8').catch(() => '')
}

/** Settings with which the result can differ for two names that match the same patterns. */
const nameDependentSettings =
  /^\s*(?:(?:HostName|IdentityAgent|Match)\b.*%[hnkC]|CanonicalizeHostname[\s=]+(?:yes|true|always))/im

/**
 * Gives the same key to names that match the same patterns, so that thousands of hosts need only a few "ssh -G". With
 * `isExact`, each name gets its own key if the patterns alone do not determine its settings.
 */
function createSshConfigGrouper(text: string): (name: string, isExact: boolean) => string {
  const lines = [...text.toLowerCase().matchAll(/^\s*(?:host|match)[\s=](.*)$/gm)]
  const patterns = new Set(lines.flatMap(([, list = '']) => list.split(/[\s,="'!]+/)))
  const wildcards = [...patterns].filter((pattern) => /[*?]/.test(pattern)).map(compileWildcard)
  const dependsOnName = nameDependentSettings.test(text)
  return (name, isExact) =>
    patterns.has(name.toLowerCase()) || (isExact && dependsOnName)
      ? `name ${name}`
      : `patterns ${wildcards.map((wildcard) => Number(wildcard.test(name))).join('')}`
}

interface LocalAccount {
  readonly home: string
  readonly env: NodeJS.ProcessEnv
}

let accountHome: string | undefined

/** Parses the output of "ssh -G". Observed with OpenSSH 9.2, which leaves "~" and tokens in some paths unexpanded. */
function parseSshSettings({ name, output }: NamedDump, { home, env }: LocalAccount): SshSettings {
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
function mergeSshSettings(dumps: readonly NamedDump[], general: string, account: LocalAccount): SshSettings {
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
  const { certificateFiles } = pick('certificatefile')
  const { identitiesOnly } = pick('identitiesonly')
  const identityFiles = unique(keys)
  return { ...pick('identityagent'), identityFiles, certificateFiles, identitiesOnly, jumps, hasProxyCommand }
}

/** `output` starts and ends with a newline. */
function valuesOf(output: string, keyword: string): readonly string[] {
  const start = `\n${keyword} `
  const values: string[] = []
  for (let at = output.indexOf(start); at >= 0; at = output.indexOf(start, at + 1))
    values.push(output.slice(at + start.length, output.indexOf('\n', at + 1)))
  return values
}
