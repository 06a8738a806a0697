/** Finds the user's age identities in the same locations as SOPS (getsops.io, age/keysource.go). */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { posix } from 'node:path'
import type { AgeIdentity } from './age-keys.ts'
import { ageKeyCommandFailedError } from './errors.ts'

export interface AvailableAgeIdentities {
  readonly identities: readonly AgeIdentity[]
  /** The locations that were searched, for the error message if no identity fits. */
  readonly searched: readonly string[]
  /** Identities that only the `sops` program can use. */
  readonly sopsOnly: readonly string[]
  /** Runs SOPS_AGE_KEY_CMD to get a recipient's identities. Null if that variable is not set. */
  readonly queryKeyCommand: ((recipient: string) => Promise<readonly AgeIdentity[]>) | null
}

export interface AgeIdentitySources {
  /** Identity files, each with a label for messages. */
  readonly files: readonly { readonly path: string; readonly place: string }[]
  /** The identities in SOPS_AGE_KEY. */
  readonly identities: readonly AgeIdentity[]
  /** The command from SOPS_AGE_KEY_CMD, which prints identities. Empty if it is not set. */
  readonly command: string
  /** The environment variables that are set and point to identities which only the `sops` program can use. */
  readonly variables: readonly string[]
}

const encryptedFileHeader = /^\s*(-----BEGIN AGE ENCRYPTED FILE-----|age-encryption\.org\/v1)/
const sopsOnlyVariables = ['SOPS_AGE_SSH_PRIVATE_KEY_FILE', 'SOPS_AGE_SSH_PRIVATE_KEY_CMD']

export async function findAgeIdentities(): Promise<AvailableAgeIdentities> {
  const { files, identities, command, variables } = findAgeIdentitySources(process.env, process.platform)
  const fromFiles = await Promise.all(files.map(async ({ path, place }) => await readIdentityFile(path, place)))
  const all: readonly AgeIdentity[] = [...identities, ...fromFiles.flatMap(({ found }) => found)]
  return {
    identities: all.filter((identity) => !ageIdentityNeedsSopsBinary(identity)),
    searched: ['SOPS_AGE_KEY', ...fromFiles.map(({ location }) => location), 'SOPS_AGE_KEY_CMD'],
    sopsOnly: [...variables, ...all.filter(ageIdentityNeedsSopsBinary).map(({ place }) => `the identity in ${place}`)],
    queryKeyCommand: command === '' ? null : async (recipient) => await runKeyCommand(command, recipient),
  }
}

/** Returns all sources, because SOPS uses every identity it finds. `platform` is Node's `process.platform`. */
export function findAgeIdentitySources(env: NodeJS.ProcessEnv, platform: string): AgeIdentitySources {
  const { SOPS_AGE_KEY: keys = '', SOPS_AGE_KEY_FILE: keyFile = '', SOPS_AGE_KEY_CMD: command = '' } = env
  const files = keyFile === '' ? [] : [{ path: keyFile, place: `SOPS_AGE_KEY_FILE (${keyFile})` }]
  const path = findDefaultKeyFile(env, platform)
  if (path !== null) files.push({ path, place: path })
  const lines = keys.split(/\s*\n\s*/).filter((line) => !line.startsWith('#'))
  const identities = lines.flatMap((line) => line.match(/\S+/g) ?? []).map((text) => ({ text, place: 'SOPS_AGE_KEY' }))
  return { files, identities, command, variables: sopsOnlyVariables.filter((name) => (env[name] ?? '') !== '') }
}

function findDefaultKeyFile(env: NodeJS.ProcessEnv, platform: string): string | null {
  const { HOME: home = '', XDG_CONFIG_HOME: settings = '' } = env
  if (settings === '' && home === '') return null
  const folder = settings || posix.join(home, platform === 'darwin' ? 'Library/Application Support' : '.config')
  return posix.join(folder, 'sops/age/keys.txt')
}

async function readIdentityFile(path: string, location: string) {
  try {
    return { location, found: parseAgeIdentities(await readFile(path, 'utf8'), location) }
  } catch (error) {
    const { code = 'cannot be read' } = error as NodeJS.ErrnoException
    return { location: `${location} (${code === 'ENOENT' ? 'no such file' : code})`, found: [] }
  }
}

/**
 * Parses one identity per line and records its line number. A passphrase-encrypted file counts as a single identity,
 * which only SOPS can use.
 */
export function parseAgeIdentities(text: string, place: string): readonly AgeIdentity[] {
  if (encryptedFileHeader.test(text)) return [{ text, place }]
  return text.split('\n').flatMap((line, index) => {
    const identity = line.trim()
    return identity === '' || identity.startsWith('#') ? [] : [{ text: identity, place: `${place}, line ${index + 1}` }]
  })
}

/** Only SOPS can use an identity that needs a plugin to query a device, or is encrypted with a passphrase. */
function ageIdentityNeedsSopsBinary({ text }: AgeIdentity): boolean {
  return text.startsWith('AGE-PLUGIN-') || encryptedFileHeader.test(text)
}

/** Like SOPS, runs the command without a shell and passes the recipient in the environment. */
async function runKeyCommand(command: string, recipient: string): Promise<readonly AgeIdentity[]> {
  const [program, ...args] = splitCommandLine(command) ?? []
  if (program === undefined) throw ageKeyCommandFailedError('the command is empty or has an unclosed quote')
  try {
    const env = { ...process.env, SOPS_AGE_RECIPIENT: recipient }
    const { stdout } = await promisify(execFile)(program, args, { env, timeout: 120_000 })
    return parseAgeIdentities(stdout, 'the output of SOPS_AGE_KEY_CMD')
  } catch (error) {
    // The error omits the command and its output, because either may contain a secret.
    const { code = 'a signal' } = error as { code?: number | string }
    throw ageKeyCommandFailedError(code === 'ENOENT' ? 'the program was not found' : `it exited with ${code}`)
  }
}

/** One part of an argument: an escaped character, a quoted string or a plain character. */
const argumentPart = /\\([^])|"((?:[^"\\]|\\[^])*)"|'([^']*)'|([^\s\\"'])/y
const separator = /(?:\s+|#[^\n]*(?:\n|$))*/y

/**
 * Splits a command into arguments as SOPS does (github.com/google/shlex). Returns null for an unclosed quote or a
 * trailing backslash. A "#" at the start of an argument starts a comment.
 */
export function splitCommandLine(command: string): readonly string[] | null {
  const args: string[] = []
  let at = skipMatch(separator, command, 0)
  while (at < command.length) {
    let arg = ''
    while (at < command.length && !/\s/.test(command[at]!)) {
      argumentPart.lastIndex = at
      const found = argumentPart.exec(command)
      if (found === null) return null
      const [, escaped, inDouble, inSingle, plain] = found
      arg += escaped ?? inDouble?.replaceAll(/\\([^])/g, '$1') ?? inSingle ?? plain ?? ''
      at = argumentPart.lastIndex
    }
    args.push(arg)
    at = skipMatch(separator, command, at)
  }
  return args
}

function skipMatch(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  pattern.exec(text)
  return Math.max(at, pattern.lastIndex)
}
