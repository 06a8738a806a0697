/** An import describes the hosts as they are, so its lab accepts the errors that they have already. Pure. */
import { labFile } from '../../../renderers/renderer.ts'
import { conflictRule } from '../../../renderers/shared/guests/option-conflicts.ts'
import { acceptsWarning, type WarningAcceptance } from '../definition/accepted-warnings.ts'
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
    const reason = warning.needsAcceptance === true ? reasonByRule.get(warning.rule) : undefined
    if (reason === undefined || accepted.some((each) => acceptsWarning(each, warning))) continue
    const name = warning.at.file.replaceAll(/^(?:guests|services)\/|\.yaml$/g, '')
    accepted.push({ rule: warning.rule, subject: [name, ...warning.at.path].join('.'), reason })
  }
  if (accepted.length === acceptances.length) return sources

  return sources.map((source) => {
    if (source.path !== labFile) return source
    const settings = { ...(parseYaml(source.text).value as object), acceptWarnings: accepted }
    return { ...source, text: patchYaml(source.text, settings) ?? source.text }
  })
}
