/** Reads the user's ~/.ssh/config by asking "ssh -G", so that Host, Match and Include mean what they mean to OpenSSH. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { unique } from '../../../renderers/shared/collections.ts'
import { createSshConfigGrouper } from './config-groups.ts'
import { defaultSshSettings, mergeSshSettings, parseSshSettings, type SshSettings } from './config-settings.ts'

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

/** Matches only wildcard patterns. The final dot keeps CanonicalizeHostname from trying search domains. */
const unmatchedName = 'quorate.invalid.'

const usedKeywords = /^\s*(?:Identit|CertificateFile|Proxy|Include)/im

const maxConcurrentLookups = 4

/**
 * `QUORATE_SSH_CONFIG` names another file. If it is "none", the result is null, and nothing in ~/.ssh is read. A file
 * that ssh rejects is ignored with a warning.
 */
export function openUserSshConfig(
  env: NodeJS.ProcessEnv = process.env,
  print = (text: string): void => void process.stderr.write(text),
): UserSshConfig | null {
  const chosen = env['QUORATE_SSH_CONFIG'] ?? ''
  if (chosen === 'none') return null
  const home = env['HOME'] ?? homedir()
  const file = chosen === '' ? join(home, '.ssh', 'config') : chosen
  const warned = new Set<string>()
  const warn = (text: string) => {
    if (!warned.has(text)) print(`warning: ${text.replaceAll(/\p{C}+/gu, ' ')}\n`)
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
  const defaults = defaultSshSettings(home)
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

interface SshConfigDump {
  readonly name: string
  readonly output: string
  /** The files that ssh read, including those named by Include. */
  readonly files: readonly string[]
}

function dumpSshConfig(
  file: string,
  { name, user, port }: SshDestination,
  env: NodeJS.ProcessEnv,
): Promise<SshConfigDump> {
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
