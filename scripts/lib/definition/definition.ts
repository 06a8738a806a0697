/** Builds the lab from its source files, and collects all problems. */
import { asFoundFolder, labFile, type Lab, type LabPath } from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import type { PartiallyResolvedLab } from './resolve/draft.ts'
import { classifyLabFile } from './file-kind.ts'
import { addServiceNetworkFlowsToLab } from './flows.ts'
import { checkLabFormatVersion } from './format-migrations.ts'
import { errorFreeTopLevelYamlEntries, type ParsedLabYamlFile } from './definition-file.ts'
import { checkLabSizeLimits } from './lab-size.ts'
import { sortAndLimitLabProblems } from './list-problems.ts'
import { parseLabFiles, type LabFileWithLineLocator } from './parse-lab-files.ts'
import { textSpanToSourcePosition } from './position.ts'
import type { Problem } from './problem.ts'
import { parseLabRequirementsFile, type LabAvailabilityRequirement } from './requirement.ts'
import { resolveLabFilesToDraft } from './resolve/resolve-lab.ts'
import { runLabValidationRules } from './rules/rules.ts'
import { readSecretsMetadata, secretsFileName, type SecretsFileMetadata } from './secrets-file.ts'
import { collectServiceConfigProblems, networkCarrierMissingErrors } from './service-findings.ts'
import { sortKeysDeep } from './sort-keys.ts'
import type { LabSourceFile } from './read-sources.ts'
import { findServicesOnOtherGuests, tryFindServicesOnOtherGuests } from './services-on-other-guests.ts'
import { findUnusedDefaults, traceInheritedFindings } from './guest-defaults/default-findings.ts'
import { valueAtPath } from './value-at-path.ts'
import { acceptsWarning, type WarningAcceptance } from './accepted-warnings.ts'

export interface LabDefinitionWithProblems {
  /** The title from lab.yaml, or null if it has none. */
  readonly title: string | null
  /** Null if there is any error. */
  readonly lab: Lab | null
  /** The parts of the lab that could be resolved, even if there are errors. */
  readonly draft: PartiallyResolvedLab
  /** Sorted by location. If a file has very many problems, its last entry says how many were omitted. */
  readonly problems: readonly Problem[]
  /** The errors among the problems, as findings with their lab paths. */
  readonly errors: readonly Finding[]
  /** All warnings, including the accepted ones, which `problems` omits. */
  readonly warnings: readonly Finding[]
  readonly acceptances: readonly WarningAcceptance[]
  /** The number of files read. */
  readonly files: number
  /** In file order. Empty if requirements.yaml has an error. */
  readonly requirements: readonly LabAvailabilityRequirement[]
  /** What is known about the secrets without decrypting them. */
  readonly secrets: Omit<SecretsFileMetadata, 'findings'>
  /** Returns this definition with additional findings, such as those from rendering. */
  withFindings(findings: readonly Finding[]): LabDefinitionWithProblems
  /** Resolves any finding to its line and column, whether or not it is among the problems. */
  locate(finding: Finding): Problem
}

/**
 * Parses, validates and resolves the sources. `labPath` is the lab's folder relative to the repository root, or "" for
 * the root itself. All files are checked in one pass, so an error in one file does not hide errors in others. Never
 * throws, whatever the sources contain.
 */
export function parseAndValidateLab(
  allSources: readonly LabSourceFile[],
  labPath: string,
  renderers: readonly Renderer[],
): LabDefinitionWithProblems {
  const sizeError = checkLabSizeLimits(allSources.map(({ path }) => path))
  const sources = sizeError === null ? allSources : allSources.filter(({ path }) => path === labFile)
  const files = parseLabFiles(sources, renderers)
  const { draft, findings } = resolveLabFilesToDraft(
    files.definitions,
    collectTextFiles(sources),
    renderers.map(({ service }) => service),
    renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service),
    renderers.filter(({ isDefinedInLabFile }) => isDefinedInLabFile === true).map(({ service }) => service),
  )
  const valueAt = (location: LabPath) => valueAtPath(files.byPath.get(location.file)?.value, location.path)
  const secrets = readSecretsMetadata(files.byPath.get(secretsFileName)?.value)
  const general = [
    ...files.findings,
    ...findUnusedDefaults(files),
    ...findings,
    ...secrets.findings,
    ...runLabValidationRules(draft),
  ]
  // If the lab is in another format or too large to read completely, the other findings may be wrong.
  const unreadable = sizeError ?? checkLabFormatVersion(files.byPath.get(labFile)?.value)
  const found =
    unreadable === null
      ? [...general, ...collectServiceConfigProblems(draft, renderers, general, valueAt), ...files.warnings]
      : [unreadable]
  const lab = found.some(isError) ? null : sortKeysDeep(addServiceNetworkFlowsToLab(draft.lab, renderers))
  const locate = (finding: Finding) => toProblem(traceInheritedFindings([finding], files)[0]!, files.byPath, labPath)
  const late =
    lab === null
      ? general.some(isError) || unreadable !== null
        ? []
        : tryFindServicesOnOtherGuests(draft.lab, renderers)
      : [
          ...networkCarrierMissingErrors(lab, renderers),
          ...renderers.flatMap((renderer) => renderer.flowProblems?.(lab) ?? []),
          ...findServicesOnOtherGuests(lab, renderers),
        ]
  const title = readLabSetting(files.definitions, 'title')
  const acceptances = (readLabSetting(files.definitions, 'acceptWarnings') ?? []) as readonly WarningAcceptance[]
  const isOpen = (finding: Finding) => !acceptances.some((each) => acceptsWarning(each, finding))
  const withFindings = (reported: readonly Finding[]): LabDefinitionWithProblems => ({
    title: typeof title === 'string' ? title : null,
    lab: reported.some(isError) ? null : lab,
    draft,
    problems: sortAndLimitLabProblems(traceInheritedFindings(reported.filter(isOpen), files), locate),
    warnings: reported.filter((finding) => !isError(finding)),
    acceptances,
    errors: reported.filter(isError),
    files: allSources.length,
    requirements: parseLabRequirementsFile(files.definitions),
    secrets,
    withFindings: (more) => withFindings([...reported, ...more]),
    locate,
  })
  return withFindings([...found, ...late])
}

/** Undefined if lab.yaml lacks the key, or its value has an error. */
function readLabSetting(files: readonly ParsedLabYamlFile[], key: string): unknown {
  const file = files.find(({ kind }) => kind.defines === 'lab')
  return file && new Map(errorFreeTopLevelYamlEntries(file)).get(key)
}

function isError({ severity }: Finding): boolean {
  return severity === 'error'
}

function collectTextFiles(sources: readonly LabSourceFile[]): Pick<Lab, 'files' | 'asFound'> {
  const filesBelow = (folder: string): Readonly<Record<string, string>> => {
    const texts = sources.filter(({ path, readError }) => path.startsWith(folder) && readError === undefined)
    const entries = texts.map(({ path, text }) => [path.slice(folder.length), text] as const)
    return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
  const asFound = filesBelow(asFoundFolder)
  return { files: filesBelow('files/'), ...(Object.keys(asFound).length === 0 ? {} : { asFound }) }
}

function toProblem(finding: Finding, files: ReadonlyMap<string, LabFileWithLineLocator>, labPath: string): Problem {
  const { rule, severity, at, message, help } = finding
  const file = files.get(at.file)
  const span = file?.span(finding) ?? { start: 0, end: 1 }
  // No excerpt is shown from the secrets file, encrypted or not, or from an unexpected file, which may be a misplaced
  // secret. Nor is one shown of a URL that holds a secret.
  const isHidden = rule === 'secret-in-url' || ['secrets', 'unexpected'].includes(classifyLabFile(at.file).kind)
  const position = textSpanToSourcePosition(file?.text ?? '', span, isHidden)
  return { severity, rule, file: labPath === '' ? at.file : `${labPath}/${at.file}`, ...position, message, help }
}
