/** The findings that belong in guest-defaults.yaml, although they come from the guests. */
import type { Finding, LabPath } from '../../../../renderers/renderer.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { networksFile } from '../../../../renderers/shared/model/lab.ts'
import { showValue } from '../../../../renderers/shared/display-value.ts'
import { listWrittenTags } from '../file-kind.ts'
import type { ParsedLabFiles } from '../parse-lab-files.ts'
import { formatYaml } from '../yaml/format-yaml.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { keyWarningFinding } from '../../../../renderers/shared/model/findings.ts'
import { guestDefaultsFile, readGuestDefaults } from './defaults.ts'

/** Moves each finding to the line that its value came from. One that many guests share is reported once. */
export function traceInheritedFindings(findings: readonly Finding[], { byPath }: ParsedLabFiles): readonly Finding[] {
  if (!byPath.has(guestDefaultsFile)) return findings
  const traced = new Map<unknown, Finding>()
  for (const finding of findings) {
    const at = byPath.get(finding.at.file)?.findOrigin?.(finding.at.path)
    if (at?.file !== guestDefaultsFile) traced.set(finding, finding)
    else traced.set(JSON.stringify([at.path, finding.message]), { ...finding, at, help: extendHelp(finding) })
  }
  return [...traced.values()]
}

/** A list is inherited as a whole, so null cannot remove a part of it. */
function extendHelp({ help, canBeUnset, at: { file, path } }: Finding): string {
  if (canBeUnset !== true || path.some((step) => typeof step === 'number')) return help
  return `${help}; if other guests need this default, write  ${path.at(-1)}: null  under ${path.slice(0, -1).join('.')} in ${file}`
}

/** The defaults for a tag that no guest has, or for a network that does not exist. */
export function findUnusedDefaults({ byPath, definitions }: ParsedLabFiles): readonly Finding[] {
  if (!byPath.has(guestDefaultsFile) || definitions.some(({ value }) => value === undefined)) return []
  const { byType, byTag } = readGuestDefaults(byPath.get(guestDefaultsFile)?.value, () => [])
  const guests = definitions.filter(({ kind }) => kind.defines === 'guest')
  const tags = new Set(guests.flatMap(listWrittenTags))
  const networks = new Set(Object.keys(asMap(byPath.get(networksFile)?.value)))
  const findings: Finding[] = []
  const warnIfUnknown = (path: LabPath['path'], known: ReadonlySet<string>, message: string, advice: string) => {
    const name = String(path.at(-1))
    if (known.has(name)) return
    const similar = findClosestName(name, [...known])
    const help = similar === null ? `${advice}, or remove these defaults` : `did you mean "${similar}"?`
    const at = { file: guestDefaultsFile, path }
    findings.push(keyWarningFinding('defaults-unused', at, `${message} ${showValue(name)}`, help))
  }
  for (const tag of byTag.keys())
    warnIfUnknown(['tags', tag], tags, 'no guest has the tag', `add  tags: ${formatYaml([tag]).trim()}  to a guest`)
  for (const { at, value } of [...byType.values(), ...byTag.values()])
    for (const name of Object.keys(asMap(asMap(value)['addresses'])))
      warnIfUnknown([...at.path, 'addresses', name], networks, 'there is no network', `add it to ${networksFile}`)
  return findings
}
