/** Finds age identities in the same locations as SOPS (getsops.io, age/keysource.go). */
import { posix } from 'node:path'
import type { AgeIdentity } from './data-key.ts'

/** Environment variables. */
type Variables = Readonly<Record<string, string | undefined>>

export interface AgeIdentitySources {
  /** Identity files, each with a label for messages. */
  readonly files: readonly { readonly path: string; readonly place: string }[]
  /** The identities in SOPS_AGE_KEY. */
  readonly identities: readonly AgeIdentity[]
  /** The command from SOPS_AGE_KEY_CMD, which prints identities. Empty if it is not set. */
  readonly command: string
  /**
   * The names of the environment variables that are set and point to identities which only the `sops` program can use.
   */
  readonly variables: readonly string[]
}

const encryptedFileHeader = /^\s*(-----BEGIN AGE ENCRYPTED FILE-----|age-encryption\.org\/v1)/
const sopsOnlyVariables = ['SOPS_AGE_SSH_PRIVATE_KEY_FILE', 'SOPS_AGE_SSH_PRIVATE_KEY_CMD']

/** Returns all sources, because SOPS uses every identity it finds. `platform` is Node's `process.platform`. */
export function findAgeIdentitySources(variables: Variables, platform: string): AgeIdentitySources {
  const inVariable = variables['SOPS_AGE_KEY'] ?? ''
  const keyFile = variables['SOPS_AGE_KEY_FILE'] ?? ''
  const folder = configFolder(variables, platform)
  const defaultFiles = folder === null ? [] : [posix.join(folder, 'sops/age/keys.txt')]
  return {
    files: [
      ...(keyFile === '' ? [] : [{ path: keyFile, place: `SOPS_AGE_KEY_FILE (${keyFile})` }]),
      ...defaultFiles.map((path) => ({ path, place: path })),
    ],
    identities: inVariable.split(/\s*\n\s*/).flatMap((line) => {
      return line.startsWith('#') ? [] : splitWords(line).map((text) => ({ text, place: 'SOPS_AGE_KEY' }))
    }),
    command: variables['SOPS_AGE_KEY_CMD'] ?? '',
    variables: sopsOnlyVariables.filter((name) => (variables[name] ?? '') !== ''),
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

/**
 * Whether only SOPS can use the identity, because it needs a plugin that queries a device or is encrypted with a
 * passphrase.
 */
export function ageIdentityNeedsSopsBinary({ text }: AgeIdentity): boolean {
  return text.startsWith('AGE-PLUGIN-') || encryptedFileHeader.test(text)
}

function configFolder(variables: Variables, platform: string): string | null {
  const home = variables['HOME'] ?? ''
  const settings = variables['XDG_CONFIG_HOME'] ?? ''
  if (settings !== '') return settings
  if (home === '') return null
  return posix.join(home, platform === 'darwin' ? 'Library/Application Support' : '.config')
}

function splitWords(line: string): readonly string[] {
  return line.split(/\s+/).filter((word) => word !== '')
}
