/** Builds the lab from its source files, and collects all problems. */
import {
  appsFolder,
  asFoundFolder,
  labFile,
  type Lab,
  type LabPath,
  type Json,
} from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import { errorFinding } from '../../../renderers/shared/model/findings.ts'
import type { LabDraft } from './resolve/draft.ts'
import { classifyLabFile, hasNoErrors, definesHost, type DefinitionFile } from './file-kind.ts'
import { addServiceNetworkFlowsToLab } from './service-settings.ts'
import { checkLabFormatVersion } from './format-migrations.ts'
import { sortAndLimitProblems, type Problem } from './problem.ts'
import { spanAt } from '../../../renderers/shared/text-span.ts'
import { textSpanToSourcePosition } from './source-position.ts'
import { parseLabFiles, type LocatableFile } from './parse-lab-files.ts'
import { resolveLabFilesToDraft, readLabSettings, type LabFiles } from './resolve/resolve-lab.ts'
import { findUnparsableFiles } from './own-file-syntax.ts'
import { reportJoinedEntries } from './joined-entries.ts'
import { getSchemaDefinitions } from './schema/schema-validator.ts'
import { findTagsInAnotherCase } from './rules/tag-spellings.ts'
import { runLabRules } from './rules/rules.ts'
import { readSecretsMetadata, secretsFileName, type SecretsFileMetadata } from './secrets-file.ts'
import { findServiceProblems, findLateServiceProblems } from './service-findings.ts'
import { sortKeysDeep, toSortedMap } from './sort-keys.ts'
import type { LabSourceFile } from './read-sources.ts'
import { tryFindServicesOnOtherGuests } from './services-on-other-guests.ts'
import { findUnusedDefaults, traceInheritedFindings } from './guest-defaults/default-findings.ts'
import { valueAtPath } from './value-at-path.ts'
import {
  acceptsWarning,
  enforceAcceptance,
  explainIgnoredAcceptances,
  numberRepeatedDetails,
  type WarningAcceptance,
} from './accepted-warnings.ts'
import { explainBooleanDestroy, explainReferencesToDestroyedGuests } from './guests-to-destroy.ts'
import {
  concealSourceText,
  createFindingConcealer,
  listPlaintextSecrets,
  reportPlaintextSecrets,
} from './plaintext-secrets.ts'
import { listDistinctiveValues } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

export interface LabDefinition {
  /** The title from lab.yaml, or null if it has none. */
  readonly title: string | null
  /** Null if there is any error. */
  readonly lab: Lab | null
  /** The parts of the lab that could be resolved, even if there are errors. */
  readonly draft: LabDraft
  readonly definitionFiles: readonly DefinitionFile[]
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
  readonly requirements: readonly LabRequirement[]
  /** What is known about the secrets without decrypting them. */
  readonly secrets: Omit<SecretsFileMetadata, 'findings'>
  /** The plaintext secrets that can be recognised wherever they occur. */
  readonly valuesToHide: readonly string[]
  /** Returns this definition with additional findings, such as those from rendering. */
  withFindings(findings: readonly Finding[]): LabDefinition
  /** Resolves any finding to its line and column, whether or not it is among the problems. */
  locate(finding: Finding): Problem
}

export interface ValidationOptions {
  /**
   * The errors that a lab can accept stay warnings. For earlier commits, which may predate the rule, and for the
   * commands that help to fix such an error.
   */
  readonly isLenient?: boolean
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
  { isLenient = false }: ValidationOptions = {},
): LabDefinition {
  const sizeError = checkLabSizeLimits(allSources.map(({ path }) => path))
  const sources = sizeError === null ? allSources : allSources.filter(({ path }) => path === labFile)
  const files = parseLabFiles(sources, renderers)
  const { draft, findings } = resolveLabFilesToDraft(files.definitions, collectFiles(sources), renderers)
  const valueAt = (location: LabPath) => valueAtPath(files.byPath.get(location.file)?.value, location.path)
  const secrets = readSecretsMetadata(files.byPath.get(secretsFileName)?.value)
  const general = files.findings.concat(findUnusedDefaults(files), findings, secrets.findings, runLabRules(draft))
  // If the lab is in another format or too large to read completely, the other findings may be wrong.
  const unreadable = sizeError ?? checkLabFormatVersion(files.byPath.get(labFile)?.value)
  const warnings = files.warnings.concat(findTagsInAnotherCase(draft.lab, valueAt))
  const checked = unreadable
    ? [unreadable]
    : general.concat(findServiceProblems(draft, renderers, general, valueAt), warnings)
  const found = checked.concat(findUnparsableFiles(files, checked))
  const lab = found.some(isError) ? null : sortKeysDeep(addServiceNetworkFlowsToLab(draft.lab, renderers))
  const plaintextSecrets = listPlaintextSecrets(files)
  const conceal = createFindingConcealer(files, plaintextSecrets)
  const locate = (finding: Finding) =>
    toProblem(traceInheritedFindings([finding], files)[0]!, files.byPath, labPath, conceal)
  let late: readonly Finding[] = []
  if (lab !== null)
    late = [...findLateServiceProblems(lab, renderers), ...reportPlaintextSecrets(plaintextSecrets, found)]
  else if (unreadable === null && !general.some(isError)) late = tryFindServicesOnOtherGuests(draft.lab, renderers)
  const { title = null, acceptWarnings: acceptances = [] } = readLabSettings(files.definitions)
  const isOpen = (finding: Finding) => !acceptances.some((each) => acceptsWarning(each, finding))
  const withFindings = (all: readonly Finding[]): LabDefinition => {
    const explained = explainReferencesToDestroyedGuests(explainBooleanDestroy(all, valueAt), draft.lab, valueAt)
    const joined = unreadable ? all : reportJoinedEntries(explained, files, () => getSchemaDefinitions(renderers))
    const annotated = explainIgnoredAcceptances(joined, acceptances)
    const reported = isLenient ? annotated : annotated.map((finding) => enforceAcceptance(finding, acceptances))
    return {
      title,
      lab: reported.some(isError) ? null : lab,
      draft,
      definitionFiles: files.definitions,
      problems: sortAndLimitProblems(traceInheritedFindings(reported.filter(isOpen), files), locate),
      warnings: reported.filter((finding) => !isError(finding)),
      acceptances,
      errors: reported.filter(isError),
      files: allSources.length,
      requirements: parseLabRequirementsFile(files.definitions),
      secrets,
      valuesToHide: listDistinctiveValues(plaintextSecrets.map(({ secret }) => secret)),
      withFindings: (more) => withFindings([...all, ...more]),
      locate,
    }
  }
  return withFindings(numberRepeatedDetails([...found, ...late]))
}

function isError({ severity }: Finding): boolean {
  return severity === 'error'
}

function collectFiles(sources: readonly LabSourceFile[]): LabFiles {
  /** Leaves out the files for which `toContent` returns undefined. */
  const filesBelow = <T>(folder: string, toContent: (source: LabSourceFile) => T | undefined) => {
    const found = sources.filter(({ path, readError }) => path.startsWith(folder) && readError === undefined)
    const entries = found.map((source) => [source.path.slice(folder.length), toContent(source)] as const)
    return toSortedMap(entries.filter((entry): entry is [string, T] => entry[1] !== undefined))
  }
  const toBinary = ({ base64 }: LabSourceFile) => (base64 === undefined ? undefined : { base64 })
  const optional = {
    binaryFiles: filesBelow('files/', toBinary),
    asFound: filesBelow(asFoundFolder, ({ text }) => text),
    appFiles: filesBelow(appsFolder, (source) => toBinary(source) ?? source.text),
  }
  const present = Object.entries(optional).filter(([, files]) => Object.keys(files).length > 0)
  return { files: filesBelow('files/', ({ text }) => text), ...Object.fromEntries(present) }
}

function toProblem(
  finding: Finding,
  files: ReadonlyMap<string, LocatableFile>,
  labPath: string,
  conceal: (finding: Finding) => Finding,
): Problem {
  const { rule, severity, at, message, help } = conceal(finding)
  const file = files.get(at.file)
  const span = file?.span(finding) ?? spanAt(0)
  // No excerpt is shown from the secrets file, encrypted or not, or from an unexpected file, which may be a misplaced
  // secret. Nor is one shown of a URL that holds a secret.
  const isHidden = rule === 'secret-in-url' || ['secrets', 'unexpected'].includes(classifyLabFile(at.file).kind)
  const position = textSpanToSourcePosition(file === undefined ? '' : concealSourceText(at.file, file), span, isHidden)
  return { severity, rule, file: labPath === '' ? at.file : `${labPath}/${at.file}`, ...position, message, help }
}

/**
 * Counts both nodes and guests. The limits exceed any real lab, but keep checking, planning and reporting within a
 * minute or two.
 */
export const maxLabHosts = 5000
/** Counts all files in the lab's folder. */
export const maxLabFiles = 20_000

/** Only the paths are checked, so that the result is immediate. */
export function checkLabSizeLimits(paths: readonly string[]): Finding | null {
  const checkLimit = (rule: string, count: number, what: string, max: number) => {
    if (count <= max) return null
    const message = `the lab has ${count.toLocaleString('en')} ${what}, but the maximum is ${max.toLocaleString('en')}`
    const help = 'split it into several labs, each in its own folder (--lab DIR)'
    return errorFinding(rule, { file: labFile, path: [] }, message, help)
  }
  const hosts = paths.filter((path) => definesHost(classifyLabFile(path))).length
  return (
    checkLimit('too-many-hosts', hosts, 'nodes and guests', maxLabHosts) ??
    checkLimit('too-many-files', paths.length, 'files', maxLabFiles)
  )
}

/** A requirement that the lab must meet, from requirements.yaml. */
export interface LabRequirement {
  /** The MoSCoW priority. "wont" means that the requirement will not be met for now. */
  readonly priority: 'must' | 'should' | 'could' | 'wont'
  readonly text: string
  /** The name of the check, such as "nodes". */
  readonly check: string
  /** The check's argument, already validated against the check's schema. */
  readonly argument: Json
  /** The location of the check's argument in requirements.yaml. */
  readonly at: LabPath
}

interface RawRequirement extends Pick<LabRequirement, 'priority' | 'text'> {
  readonly check: Readonly<Record<string, Json>>
}

/** Returns an empty list if the file is missing or has an error. */
function parseLabRequirementsFile(files: readonly DefinitionFile[]): readonly LabRequirement[] {
  const file = files.find(({ kind }) => kind.defines === 'requirements')
  if (file === undefined || !hasNoErrors(file)) return []
  return (file.value as readonly RawRequirement[]).flatMap(({ priority, text, check: checks }, index) =>
    Object.entries(checks).map(([check, argument]) => {
      return { priority, text, check, argument, at: { file: file.path, path: [index, 'check', check] } }
    }),
  )
}
