/** Finds the user's age identities in the same locations as SOPS. */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { parseAgeIdentities, findAgeIdentitySources, ageIdentityNeedsSopsBinary } from './age-identities.ts'
import { splitCommandLine } from './split-command.ts'
import type { AgeIdentity } from './data-key.ts'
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

async function readIdentityFile(path: string, location: string) {
  try {
    return { location, found: parseAgeIdentities(await readFile(path, 'utf8'), location) }
  } catch (error) {
    const { code = 'cannot be read' } = error as NodeJS.ErrnoException
    return { location: `${location} (${code === 'ENOENT' ? 'no such file' : code})`, found: [] }
  }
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
