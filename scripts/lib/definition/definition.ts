/** Builds the lab from its source files, and collects all problems. */
import { asFoundFolder, labFile, type Lab, type LabPath } from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import type { DraftLab } from './resolve/draft.ts'
import { classifyLabFile } from './file-kind.ts'
import { addServiceFlows } from './flows.ts'
import { formatMismatchError } from './format-migrations.ts'
import { validTopLevelEntries, type DefinitionFile } from './definition-file.ts'
import { labTooLargeError } from './lab-size.ts'
import { listProblems } from './list-problems.ts'
import { parseLabFiles, type LocatableFile } from './parse-lab-files.ts'
import { spanToPosition } from './position.ts'
import type { Problem } from './problem.ts'
import { parseRequirements, type Requirement } from './requirement.ts'
import { resolveDraftLab } from './resolve/resolve-lab.ts'
import { checkLabRules } from './rules/rules.ts'
import { readSecretsMetadata, secretsFileName, type SecretsMetadata } from './secrets-file.ts'
import { collectServiceFindings, uncarriedNetworkErrors, unservedRouterWarnings } from './service-findings.ts'
import { sortKeysDeep } from './sort-keys.ts'
import type { LabSource } from './read-sources.ts'

export interface LabDefinition {
  /** The title from lab.yaml, or null if it has none. */
  readonly title: string | null
  /** Null if there is any error. */
  readonly lab: Lab | null
  /** The parts of the lab that could be resolved, even if there are errors. */
  readonly draft: DraftLab
  /** Sorted by location. If a file has very many problems, its last entry says how many were omitted. */
  readonly problems: readonly Problem[]
  /** The errors among the problems, as findings with their lab paths. */
  readonly errors: readonly Finding[]
  /** The number of files read. */
  readonly files: number
  /** In file order. Empty if requirements.yaml has an error. */
  readonly requirements: readonly Requirement[]
  /** What is known about the secrets without decrypting them. */
  readonly secrets: Omit<SecretsMetadata, 'findings'>
  /** Returns this definition with additional findings, such as those from rendering. */
  withFindings(findings: readonly Finding[]): LabDefinition
  /** Resolves any finding to its line and column, whether or not it is among the problems. */
  locate(finding: Finding): Problem
}

/**
 * Parses, validates and resolves the sources. `labPath` is the lab's folder relative to the repository root, or "" for
 * the root itself. All files are checked in one pass, so an error in one file does not hide errors in others. Never
 * throws, whatever the sources contain.
 */
export function buildLabDefinition(
  allSources: readonly LabSource[],
  labPath: string,
  renderers: readonly Renderer[],
): LabDefinition {
  const sizeError = labTooLargeError(allSources.map(({ path }) => path))
  const sources = sizeError === null ? allSources : allSources.filter(({ path }) => path === labFile)
  const files = parseLabFiles(sources, renderers)
  const { draft, findings } = resolveDraftLab(
    files.definitions,
    collectTextFiles(sources),
    renderers.map(({ service }) => service),
    renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service),
  )
  const valueAt = (location: LabPath) => valueAtPath(files.byPath.get(location.file)?.value, location.path)
  const secrets = readSecretsMetadata(files.byPath.get(secretsFileName)?.value)
  const general = [...files.findings, ...findings, ...secrets.findings, ...checkLabRules(draft)]
  // If the lab is in another format or too large to read completely, the other findings may be wrong.
  const unreadable = sizeError ?? formatMismatchError(files.byPath.get(labFile)?.value)
  const found =
    unreadable === null ? [...general, ...collectServiceFindings(draft, renderers, general, valueAt)] : [unreadable]
  const lab = found.some(isError) ? null : sortKeysDeep(addServiceFlows(draft.lab, renderers))
  const locate = (finding: Finding) => toProblem(finding, files.byPath, labPath)
  const late = lab === null ? [] : [...uncarriedNetworkErrors(lab, renderers), ...unservedRouterWarnings(lab)]
  const withFindings = (reported: readonly Finding[]): LabDefinition => ({
    title: labTitle(files.definitions),
    lab: reported.some(isError) ? null : lab,
    draft,
    problems: listProblems(reported, locate),
    errors: reported.filter(isError),
    files: allSources.length,
    requirements: parseRequirements(files.definitions),
    secrets,
    withFindings: (more) => withFindings([...reported, ...more]),
    locate,
  })
  return withFindings([...found, ...late])
}

function labTitle(files: readonly DefinitionFile[]): string | null {
  const file = files.find(({ kind }) => kind.of === 'lab')
  const title = file === undefined ? undefined : new Map(validTopLevelEntries(file)).get('title')
  return typeof title === 'string' ? title : null
}

function isError({ severity }: Finding): boolean {
  return severity === 'error'
}

function collectTextFiles(sources: readonly LabSource[]): Pick<Lab, 'files' | 'asFound'> {
  const filesBelow = (folder: string): Readonly<Record<string, string>> => {
    const texts = sources.filter(({ path, fault }) => path.startsWith(folder) && fault === undefined)
    const entries = texts.map(({ path, text }) => [path.slice(folder.length), text] as const)
    return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
  const asFound = filesBelow(asFoundFolder)
  return { files: filesBelow('files/'), ...(Object.keys(asFound).length === 0 ? {} : { asFound }) }
}

function toProblem(finding: Finding, files: ReadonlyMap<string, LocatableFile>, labPath: string): Problem {
  const { rule, severity, at, message, help } = finding
  const file = files.get(at.file)
  const span = file?.span(finding) ?? { start: 0, end: 1 }
  // No excerpt is shown from the secrets file, encrypted or not, or from an unexpected file, which may be a misplaced
  // secret.
  const isHidden = ['secrets', 'unexpected'].includes(classifyLabFile(at.file).kind)
  const position = spanToPosition(file?.text ?? '', span, isHidden)
  return { severity, rule, file: labPath === '' ? at.file : `${labPath}/${at.file}`, ...position, message, help }
}

function valueAtPath(value: unknown, path: LabPath['path']): unknown {
  return path.reduce<unknown>((inner, step) => {
    if (inner === null || typeof inner !== 'object' || !Object.hasOwn(inner, step)) return undefined
    return (inner as Readonly<Record<string | number, unknown>>)[step]
  }, value)
}
