/** Inspects a lab's secrets without a key, and collects their problems. */
import { join } from 'node:path'
import { renderLab } from '../bundle/render.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import type { Problem } from '../definition/problem.ts'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { readLabSourceFiles } from '../definition/read-sources.ts'
import { failed } from '../failure.ts'
import { findRepoRoot } from '../roots.ts'
import { addLabOptionToHelp } from './add-lab-option.ts'
import { auditSecrets, type DeclaredSecrets, type SecretsAuditInput } from './audit.ts'
import { findSopsCreationRule, relativePosix } from './creation-rule.ts'
import { addSecretGeneration } from './generation.ts'

export interface LabSecretsReport extends SecretsAuditInput {
  readonly lab: string
  readonly repoRoot: string
  /** An absolute path. */
  readonly file: string
  /** The secrets that the lab needs. */
  readonly declared: DeclaredSecrets
  /** The files that use the secrets. */
  readonly rendering: Pick<LabRendering, 'hosts' | 'contents'>
  /** The problems in the secrets file. The rest of the definition has no errors. */
  readonly problems: readonly Problem[]
}

/**
 * `labFolder` must be absolute. Throws a FailureError (exit 1) if the definition has other errors, because the required
 * secrets are then unknown.
 */
export async function inspectLabSecrets(labFolder: string): Promise<LabSecretsReport> {
  const repoRoot = findRepoRoot(labFolder)
  const labPath = relativePosix(repoRoot, labFolder)
  const sources = readLabSourceFiles(labFolder)
  const renderers = await loadServiceRenderers(repoRoot)
  // The secrets file is left out, so that an error in it does not hide which secrets the lab needs.
  const otherSources = sources.filter(({ path }) => path !== secretsFileName)
  const withoutSecrets = parseAndValidateLab(otherSources, labPath, renderers, { isLenient: true })
  if (withoutSecrets.lab === null)
    throw failed('lab-invalid', labFolder, {
      what: 'the lab has errors, so quorate cannot tell which secrets it needs',
      now: 'nothing was changed',
      next: 'fix the errors that "quorate check" reports, then try again',
      exit: 1,
    })
  const { rendering } = renderLab(withoutSecrets.lab, renderers, {})
  const declared = addSecretGeneration(rendering.secrets, withoutSecrets.lab, renderers)
  const parsed = parseAndValidateLab(sources, labPath, renderers, { isLenient: true })
  const text = sources.find(({ path }) => path === secretsFileName)?.text ?? null
  const file = join(labFolder, secretsFileName)
  const found = { text, metadata: parsed.secrets, rule: await findSopsCreationRule(file, repoRoot) }
  const reportedPath = labPath === '' ? secretsFileName : `${labPath}/${secretsFileName}`
  const { problems } = parsed.withFindings(auditSecrets(found, declared, reportedPath))
  const secretProblems = problems
    .filter((problem) => problem.file === reportedPath)
    .map((problem) => ({ ...problem, help: addLabOptionToHelp(problem.help, labFolder) }))
  return { ...found, lab: withoutSecrets.lab.name, repoRoot, file, declared, rendering, problems: secretProblems }
}
