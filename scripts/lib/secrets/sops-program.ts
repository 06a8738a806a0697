/**
 * Runs the `sops` program without a shell. Values are passed only on stdin, because every user on the machine can see
 * process arguments.
 */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { failed, type FailureError } from '../failure.ts'
import { formatRestoreSecretsHelp, installSopsHelp } from './errors.ts'
import { maskSecrets } from './mask.ts'

export interface SopsRunOptions {
  /** The folder from which sops searches upwards for .sops.yaml. */
  readonly folder: string
  /** The text for stdin. If absent, sops gets the terminal so that it can start an editor. */
  readonly input?: string
  /** Values to mask in the error output. */
  readonly secret?: readonly string[]
}

export function isSopsInstalled(): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, 'sops')))
}

/** Returns the help for sops's exit code if the file could not be decrypted (getsops.io, cmd/sops/codes), or else `other`. */
export function sopsExitHelp(code: number | null, file: string, other: string): string {
  // A value cannot be decrypted, or the MAC is wrong or missing.
  if (code === 25 || code === 51 || code === 52) return formatRestoreSecretsHelp(file)
  return code === 128
    ? 'none of your age keys can decrypt the file; set SOPS_AGE_KEY_FILE to the key of a recipient, or ask to become one with the public key from: npx --no-install quorate secrets keygen'
    : other
}

/** Returns the output and the exit code. Throws a FailureError (exit 4) if sops is not installed. */
export async function runSops(args: readonly string[], { folder, input, secret = [] }: SopsRunOptions) {
  // An editor started by sops draws on stderr, which is the same terminal, because quorate's stdout is reserved for the
  // command's result.
  const child = spawn('sops', args, { cwd: folder, stdio: input === undefined ? ['inherit', 2, 'inherit'] : 'pipe' })
  let printed = ''
  let errors = ''
  child.stdout?.setEncoding('utf8').on('data', (text: string) => (printed += text))
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (errors += text))
  // sops may exit before it has read all input. Its exit code gives the reason.
  child.stdin?.on('error', () => {})
  child.stdin?.end(input)
  const code = await new Promise<number | null>((resolve, reject) => {
    child.on('error', (error: NodeJS.ErrnoException) => reject(sopsStartError(error)))
    child.on('close', resolve)
  })
  return { code, printed, words: maskSecrets(errors.trim().split('\n').slice(0, 3).join(' '), secret) }
}

function sopsStartError({ code }: NodeJS.ErrnoException): FailureError {
  const missing = code === 'ENOENT'
  const what = missing ? 'the program "sops" is not installed' : `the program "sops" cannot be started: ${code}`
  const next = missing ? `${installSopsHelp}, and run this again` : 'check that sops is executable by your user'
  return failed('sops-unavailable', 'sops', { what, now: 'nothing was changed', next })
}

/** `action` is a phrase such as "set the secret". `excerpt` is the output of sops, with secrets masked. */
export function createSopsFailureError(action: string, where: string, excerpt: string, next: string): FailureError {
  const what = `sops failed to ${action}: ${excerpt || 'it gave no reason'}`
  return failed('sops-failed', where, { what, now: 'the file was not changed', next })
}
