import { fstatSync } from 'node:fs'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { listEncodedFormsOfSecret } from '../lib/secrets/secret-encodings.ts'
import { loadSopsSecrets, type DecryptedSopsSecrets } from '../lib/secrets/sources.ts'
import { FailureError } from '../lib/failure.ts'
import { maskInWorkflowLog } from '../lib/review/github/workflow-commands.ts'
import { TamperedSecretsError } from '../lib/secrets/errors.ts'
import type { RedactingTerminal } from './redacting-terminal.ts'
import type { TerminalOutput } from './terminal.ts'

interface SecretOptions {
  readonly lab: string
  readonly apply: boolean
  readonly json: boolean
  readonly artifacts: readonly string[]
}

/**
 * Decrypts the lab's secrets and hides them from the output. In a preview, returns null if they cannot be decrypted.
 * The preview then relies on what the hosts recorded at their last deployment.
 */
export async function loadDeploySecrets(
  rendering: LabRendering,
  options: SecretOptions,
  terminal: RedactingTerminal,
): Promise<DecryptedSopsSecrets | null> {
  const secrets = await tryDecrypt(options.lab, rendering, options.apply, terminal)
  if (secrets !== null) await hideSecrets(secrets, options, terminal)
  return secrets
}

/** Masks the secrets in all later output, and registers the artifacts to be scanned for leaks after the run. */
async function hideSecrets(
  { allValues }: DecryptedSopsSecrets,
  { artifacts, json }: SecretOptions,
  terminal: RedactingTerminal,
): Promise<void> {
  terminal.maskSecrets(allValues)
  terminal.addPathsToScan(artifacts)
  // GitHub Actions learns which values to mask by reading them from standard output. Skip this if the output is
  // redirected to a file, as with --json, because the secrets would end up in that file.
  if (json || process.env['GITHUB_ACTIONS'] !== 'true' || fstatSync(1).isFile()) return
  await maskInWorkflowLog(allValues.flatMap(({ value }) => listEncodedFormsOfSecret(value).map((form) => form.text)))
}

async function tryDecrypt(lab: string, rendering: LabRendering, apply: boolean, terminal: TerminalOutput) {
  try {
    return await loadSopsSecrets(lab, rendering.secrets)
  } catch (error) {
    if (apply || error instanceof TamperedSecretsError || !(error instanceof FailureError)) throw error
    const { what, where } = error.failure
    terminal.note(`${what} (${where}); files that contain secrets are checked for changes on the hosts instead\n`)
    return null
  }
}
