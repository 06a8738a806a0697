/** `quorate secrets keygen`: creates the user's age key, and makes it the first recipient of a lab that has none. */
import { join, resolve } from 'node:path'
import type { TerminalOutput } from '../cli/terminal.ts'
import { secretsFileName } from '../lib/definition/secrets-file.ts'
import type { ExitCode } from '../lib/failure.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { findSopsCreationRule } from '../lib/secrets/creation-rule.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { setUpAgeKey, formatKeygenResult } from '../cli/set-up-age-key.ts'
import { printResult } from '../cli/print-result.ts'

/** Works without a valid lab, because the key may be needed before `init` or `import`. */
export async function runSecretsKeygenCommand(options: LabCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const [repoRoot, file] = [findRepoRoot(lab), join(lab, secretsFileName)]
  const location = { repoRoot, file, rule: await findSopsCreationRule(file, repoRoot) }
  const result = await setUpAgeKey(location, terminal)
  return printResult(terminal, options.json && { format: 1, ...result }, () => formatKeygenResult(result, location))
}
