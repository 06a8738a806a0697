/** `quorate secrets get`: prints one secret, for a client outside the lab that needs an API token's value. */
import { resolve } from 'node:path'
import type { TerminalOutput } from '../cli/terminal.ts'
import { requireDeclaredSecret } from '../lib/secrets/set-secret.ts'
import { loadSopsSecrets } from '../lib/secrets/sources.ts'
import type { ExitCode } from '../lib/failure.ts'
import { inspectLabSecrets } from '../lib/secrets/lab-secrets.ts'
import type { SecretCommandOptions } from '../cli/options.ts'
import { printResult } from '../cli/print-result.ts'

export async function runSecretsGetCommand(options: SecretCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const { declared, metadata } = await inspectLabSecrets(folder)
  const id = options.positionals[0]!
  // A secret that the lab no longer uses may be needed under a new name.
  const isUnused = !Object.hasOwn(declared, id) && Object.hasOwn(metadata.fingerprints, id)
  if (!isUnused) requireDeclaredSecret(id, declared, 'secrets get')
  const secret = { ...(isUnused ? { kind: 'text' as const } : declared[id]!), fingerprint: '' }
  const value = (await loadSopsSecrets(folder, { [id]: secret })).value(id, secret.kind, 'private')
  return printResult(terminal, options.json && { format: 1, id, value }, () => value.replace(/\n?$/, '\n'))
}
