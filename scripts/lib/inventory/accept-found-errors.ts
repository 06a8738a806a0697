/** An import describes the hosts as they are, so its lab accepts the errors that they have already. Pure. */
import { labFile } from '../../../renderers/renderer.ts'
import { conflictRule } from '../../../renderers/shared/guests/option-conflicts.ts'
import { plaintextSecretRule } from '../../../renderers/shared/plaintext-secrets/report-secret.ts'
import { acceptsWarning, toFileSubject, type WarningAcceptance } from '../definition/accepted-warnings.ts'
import type { LabDefinition } from '../definition/definition.ts'
import { exposedServiceRule } from '../definition/exposure/exposed-services.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { patchYaml } from '../definition/yaml/patch-yaml.ts'

const reasonByRule: ReadonlyMap<string, string> = new Map([
  [exposedServiceRule, 'Found by the import. Check that a firewall closes the port.'],
  [conflictRule, 'Found by the import. Correct it before the guest starts again.'],
])

/** Accepts these errors in lab.yaml, so that the lab passes `check`. The import's report still warns of them. */
export function acceptFoundErrors(
  sources: readonly LabSourceFile[],
  { warnings, acceptances }: LabDefinition,
): readonly LabSourceFile[] {
  const accepted: WarningAcceptance[] = [...acceptances]
  for (const warning of warnings) {
    const { rule, at, needsAcceptance } = warning
    // A secret must not reach git.
    if (needsAcceptance !== true || rule === plaintextSecretRule || rule === 'secret-in-url') continue
    if (accepted.some((each) => acceptsWarning(each, warning))) continue
    const reason = reasonByRule.get(rule) ?? 'Found by the import. Remove this entry to see how to correct it.'
    accepted.push({ rule, subject: [toFileSubject(at.file), ...at.path].join('.'), reason })
  }
  if (accepted.length === acceptances.length) return sources

  return sources.map((source) => {
    if (source.path !== labFile) return source
    const settings = { ...(parseYaml(source.text).value as object), acceptWarnings: accepted }
    return { ...source, text: patchYaml(source.text, settings) ?? source.text }
  })
}
