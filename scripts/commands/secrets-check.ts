/**
 * `quorate secrets check`: verifies that all of the lab's secrets are set and encrypted for the right recipients. Needs
 * no key.
 */
import { resolve } from 'node:path'
import { isBackupKeySecret } from '../../renderers/shared/model/backups.ts'
import { formatLabProblems } from '../lib/definition/problem.ts'
import type { ExitCode } from '../lib/failure.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { unique } from '../../renderers/shared/collections.ts'

/** Prints names, never values. Returns 1 if there is an error. */
export async function runSecretsCheckCommand(options: LabCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const secrets = await inspectLabSecrets(resolve(options.lab))
  const document = buildSecretsCheckJsonOutput(secrets)
  const exit = secrets.problems.some(({ severity }) => severity === 'error') ? 1 : 0
  return printResult(terminal, options.json && document, () => formatText(secrets, terminal.colour), exit)
}

function buildSecretsCheckJsonOutput({ lab, declared, metadata, rule, problems }: LabSecretsReport) {
  const ids = unique([...Object.keys(declared), ...Object.keys(metadata.fingerprints)]).toSorted()
  const secrets = ids.map((id) => {
    const { kind = null, madeOn } = Object.hasOwn(declared, id) ? declared[id]! : {}
    const set = Object.hasOwn(metadata.fingerprints, id)
    return madeOn === undefined ? { id, kind, set } : { id, kind, set, madeOn }
  })
  return { format: 1, lab, secrets, recipients: rule?.recipients ?? [], problems }
}

function formatText(found: LabSecretsReport, colour: boolean): string {
  const { secrets } = buildSecretsCheckJsonOutput(found)
  const widest = Math.max(0, ...secrets.map(({ id }) => id.length))
  const lines = secrets.map(({ id, kind, set, madeOn }) => {
    const undeclared = isBackupKeySecret(id, found.metadata.sizes[id]) ? 'keep it while backups need it' : 'unused'
    const use = madeOn === undefined ? (kind ?? undeclared) : `${kind}, generated on ${madeOn}`
    const ifNotSet = madeOn === undefined ? 'unset' : 'host '
    return `${set ? 'set  ' : ifNotSet}  ${id.padEnd(widest)}  ${use}\n`
  })
  const report = formatLabProblems({ problems: found.problems, files: 1 }, { colour })
  return `${lines.join('')}${report === '' ? `${summary(found)}\n` : `\n${report}`}`
}

function summary({ declared, metadata, rule }: LabSecretsReport): string {
  const hostGenerated = Object.values(declared).filter(({ madeOn }) => madeOn !== undefined).length
  const count = Object.keys(declared).length - hostGenerated
  if (count === 0)
    return hostGenerated === 0 ? 'the lab needs no secrets' : 'nothing to set, because the hosts generate these secrets'
  const recipientsNote = rule === null ? '' : `, encrypted for ${pluralize(rule.recipients.length, 'recipient')}`
  const keptKeys = Object.keys(metadata.fingerprints).filter((id) => !Object.hasOwn(declared, id))
  return `${pluralize(count + keptKeys.length, 'secret')}, all set${recipientsNote}; no problems`
}
