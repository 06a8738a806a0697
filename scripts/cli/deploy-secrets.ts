import { fstatSync } from 'node:fs'
import type { Rendering } from '../lib/bundle/rendering.ts'
import { secretEncodings } from '../lib/deployment/secrets/secret-encodings.ts'
import { loadSopsSecrets, type SopsSecrets } from '../lib/deployment/secrets/sources.ts'
import { FailureError } from '../lib/failure.ts'
import { maskInWorkflowLog } from '../lib/review/github/workflow-commands.ts'
import { TamperedSecretsError } from '../lib/secrets/errors.ts'
import type { RedactingTerminal } from './redacting-terminal.ts'
import type { Terminal } from './terminal.ts'

interface SecretOptions {
  readonly lab: string
  readonly apply: boolean
  readonly json: boolean
  readonly artifacts: readonly string[]
}

/** Decrypts the lab's secrets and hides them from the output. A preview gets null if they cannot be decrypted, and relies on the hosts' records instead. */
export async function loadDeploySecrets(
  rendering: Rendering,
  options: SecretOptions,
  terminal: RedactingTerminal,
): Promise<SopsSecrets | null> {
  const secrets = await tryDecrypt(options.lab, rendering, options.apply, terminal)
  if (secrets !== null) await hideSecrets(secrets, options, terminal)
  return secrets
}

/** Masks the secrets in all later output, and has the artifacts searched for them. */
async function hideSecrets(
  { known }: SopsSecrets,
  { artifacts, json }: SecretOptions,
  terminal: RedactingTerminal,
): Promise<void> {
  terminal.hide(known)
  terminal.search(artifacts)
  // The runner reads the values from standard output. If that is redirected to a file, as with --json, they would be stored there.
  if (json || process.env['GITHUB_ACTIONS'] !== 'true' || fstatSync(1).isFile()) return
  await maskInWorkflowLog(known.flatMap(({ value }) => secretEncodings(value).map((form) => form.text)))
}

async function tryDecrypt(lab: string, rendering: Rendering, apply: boolean, terminal: Terminal) {
  try {
    return await loadSopsSecrets(lab, rendering.secrets)
  } catch (error) {
    if (apply || error instanceof TamperedSecretsError || !(error instanceof FailureError)) throw error
    const { what, where } = error.failure
    terminal.note(`${what} (${where}); files that contain secrets are checked for changes on the hosts instead\n`)
    return null
  }
}
