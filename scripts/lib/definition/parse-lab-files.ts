/**
 * Parses each source according to its kind: as YAML that is validated against its schema definition, or as plain text.
 */
import { labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import { errorFinding } from '../../../renderers/shared/model/findings.ts'
import { classifyLabFile, hostOrServiceNameFromYamlPath } from './file-kind.ts'
import type { ParsedLabYamlFile } from './definition-file.ts'
import { findRepeatedPaths } from './resolve/resolve-creation.ts'
import { checkControlCharacters } from './rules/text-rules.ts'
import { getSchemaDefinitions, getSchemaValidator, type SchemaValidator } from './schema/schema-validator.ts'
import { unknownServiceFileError } from './service-findings.ts'
import type { LabSourceFile } from './read-sources.ts'
import type { YamlProblem } from './yaml/yaml-errors.ts'
import { parseYaml, type ParsedYaml } from './yaml/parse-yaml.ts'
import { applyGuestDefaults, type GuestWithDefaults } from './guest-defaults/apply-defaults.ts'
import { guestDefaultsFile, readGuestDefaults, type GuestDefaults } from './guest-defaults/read-defaults.ts'
import { createDefaultsFileContext, createGuestContext } from './guest-defaults/defaults-context.ts'
import { reportTypingMistakes, reviewTypedText, type TypedTextContext } from './yaml/review-typed-text.ts'
import type { TextSpan } from './yaml/text-span.ts'

export interface ParsedLabFiles {
  readonly definitions: readonly ParsedLabYamlFile[]
  readonly byPath: ReadonlyMap<string, LabFileWithLineLocator>
  readonly findings: readonly Finding[]
  /** About what was typed. Unlike `findings`, they are no reason to omit other problems at the same place. */
  readonly warnings: readonly Finding[]
}

/** The parts of a source that are kept for reporting problems in it. */
export interface LabFileWithLineLocator {
  readonly text: string
  readonly value: unknown
  span(finding: Finding): TextSpan
  /** Set for a guest whose `value` includes defaults. */
  readonly findOrigin?: GuestWithDefaults['findOrigin']
}

/** Parses all files. An error in one file does not stop the others. */
export function parseLabFiles(sources: readonly LabSourceFile[], renderers: readonly Renderer[]): ParsedLabFiles {
  const check = getSchemaValidator(renderers)
  const defaultsSource = sources.find(({ path }) => path === guestDefaultsFile)
  const defaults = parseDefaults(defaultsSource, renderers, check)
  const last = lastResults.get(renderers)
  const cache = last?.get(guestDefaultsFile)?.file.text === defaultsSource?.text ? last : undefined
  const results = sources.map((source) => {
    const cached = source.readError === undefined ? cache?.get(source.path) : undefined
    return cached !== undefined && cached.file.text === source.text
      ? cached
      : parseFile(source, renderers, check, defaults)
  })
  const readable = results.filter((_, index) => (sources[index]!.readError ?? defaultsSource?.readError) === undefined)
  lastResults.set(renderers, new Map(readable.map((result) => [result.path, result])))
  return {
    definitions: results.flatMap(({ definition }) => (definition === null ? [] : [definition])),
    byPath: new Map(results.map(({ path, file }) => [path, file])),
    findings: [...missingFileErrors(sources), ...results.flatMap(({ findings }) => findings)],
    warnings: results.flatMap(({ warnings = [] }) => warnings),
  }
}

/**
 * Caches the files of the lab that was parsed last, because the revision it is compared with has nearly the same files.
 */
const lastResults = new WeakMap<readonly Renderer[], ReadonlyMap<string, ParseResult>>()

interface ParseResult {
  readonly path: string
  readonly file: LabFileWithLineLocator
  readonly definition: ParsedLabYamlFile | null
  readonly findings: readonly Finding[]
  readonly warnings?: readonly Finding[]
}

/** With "invalid", nothing can be said about the guests. */
type ParsedDefaults = GuestDefaults | 'none' | 'invalid'

function parseDefaults(
  source: LabSourceFile | undefined,
  renderers: readonly Renderer[],
  check: SchemaValidator,
): ParsedDefaults {
  if (source === undefined) return 'none'
  const { file, findings } = parseFile(source, renderers, check, 'none')
  return findings.length > 0 ? 'invalid' : readGuestDefaults(file.value, check)
}

function parseFile(
  { path, text, readError }: LabSourceFile,
  renderers: readonly Renderer[],
  check: SchemaValidator,
  defaults: ParsedDefaults,
): ParseResult {
  const kind = classifyLabFile(path)
  if (readError !== undefined) {
    const finding = errorFinding(readError.rule, { file: path, path: [] }, readError.message, readError.help)
    const definition = kind.kind === 'definition' ? { path, kind, value: undefined, invalidKeys: null } : null
    return { path, file: wrapText(text), definition, findings: [finding] }
  }
  if (kind.kind === 'text') return { path, file: wrapText(text), definition: null, findings: [] }
  if (kind.kind === 'unexpected')
    return { path, file: wrapText(text), definition: null, findings: [unexpectedFileWarning(path, kind.suggestedPath)] }
  const yaml = parseYaml(text)
  const { file, faults } = wrapYaml(path, text, yaml)
  if (kind.kind === 'secrets') return { path, file, definition: null, findings: faults }
  if (
    kind.defines === 'service' &&
    !renderers.some(({ service, isDefinedInLabFile }) => service === kind.def && isDefinedInLabFile !== true)
  ) {
    const finding = unknownServiceFileError(path, hostOrServiceNameFromYamlPath(path), renderers)
    return {
      path,
      file,
      definition: { path, kind, value: undefined, invalidKeys: null },
      findings: [...faults, finding],
    }
  }
  if (faults.length > 0)
    return { path, file, definition: { path, kind, value: undefined, invalidKeys: null }, findings: faults }
  if (kind.defines.startsWith('guest') && isCommentedOut(text)) return { path, file, definition: null, findings: [] }
  const inherited = kind.defines === 'guest' ? defaults : 'none'
  if (inherited === 'invalid')
    return { path, file, definition: { path, kind, value: file.value, invalidKeys: new Set(['create']) }, findings: [] }
  const isDefaultsFile = kind.defines === 'guest-defaults'
  const context: Omit<TypedTextContext, 'getDefs'> = isDefaultsFile
    ? createDefaultsFileContext(file.value)
    : inherited === 'none'
      ? { locate: (steps) => [kind.def, steps], hasDefault: null }
      : createGuestContext(file.value, inherited)
  const mistakes = reviewTypedText(file.value, yaml.findTypedText(), {
    ...context,
    getDefs: () => getSchemaDefinitions(renderers),
  })
  const { findings: conflicts, ...merged } =
    inherited === 'none' ? { value: file.value, findings: [] } : applyGuestDefaults(path, file.value, inherited)
  const { findings, all } = validateValue(path, merged.value, kind.def, check)
  const definition = { path, kind, value: merged.value, invalidKeys: findInvalidKeys(all) }
  const errors = isDefaultsFile && findings.length === 0 ? readGuestDefaults(file.value, check).findings : findings
  const reported = reportTypingMistakes(path, mistakes, errors)
  return { path, file: { ...file, ...merged }, definition, ...reported, findings: [...conflicts, ...reported.findings] }
}

/**
 * Whether the file contains only comments, which means that its guest is not defined at present. An empty file does not
 * count, because it may have been truncated by accident.
 */
function isCommentedOut(text: string): boolean {
  return text.trim() !== '' && text.split('\n').every((line) => /^\s*(?:#.*)?$/.test(line))
}

function wrapText(text: string): LabFileWithLineLocator {
  return { text, value: undefined, span: () => ({ start: 0, end: 1 }) }
}

function wrapYaml(
  path: string,
  text: string,
  yaml: ParsedYaml,
): { readonly file: LabFileWithLineLocator; readonly faults: readonly Finding[] } {
  const faults = new Map<Finding, YamlProblem>()
  for (const fault of yaml.problems)
    faults.set(errorFinding(fault.rule, { file: path, path: [] }, fault.message, fault.help), fault)
  return { file: { text, value: yaml.value, span: createSpanLocator(text, faults) }, faults: [...faults.keys()] }
}

/**
 * Returns a function that locates findings in the text. The YAML is parsed again on first use, because its position
 * data is many times larger than the text and most files have no findings.
 */
function createSpanLocator(text: string, faults: ReadonlyMap<Finding, YamlProblem>): LabFileWithLineLocator['span'] {
  let parsed: ParsedYaml | null = null
  return (finding) => {
    const fault = faults.get(finding)
    return fault?.at ?? (parsed ??= parseYaml(text)).locate(finding.at.path, finding.onKey ?? false)
  }
}

/**
 * Returns two lists. `findings` is for display, and omits schema errors at paths that already have a control-character
 * error. `all` includes those schema errors, because they still make the file invalid.
 */
function validateValue(path: string, value: unknown, def: string, check: SchemaValidator) {
  const texts = checkControlCharacters(path, value)
  const reportedPaths = new Set(texts.map(({ at }) => JSON.stringify(at.path)))
  const checked = [...check(def, path, value), ...(def === 'guest' ? findRepeatedPaths(path, value) : [])]
  const others = checked.filter(({ at }) => !reportedPaths.has(JSON.stringify(at.path)))
  return { findings: [...texts, ...others], all: [...texts, ...checked] }
}

function findInvalidKeys(findings: readonly Finding[]): ReadonlySet<string> | null {
  const keys = findings.map(({ at }) => at.path[0])
  const affectsWholeFile = ({ rule, at }: Finding) =>
    at.path.length === 0 ? rule === 'wrong-type' : at.path.length === 1 && rule === 'indented-too-little'
  return findings.some(affectsWholeFile) ? null : new Set(keys.map((key) => String(key ?? '')))
}

function unexpectedFileWarning(path: string, suggestion: string | null): Finding {
  const withoutEnding = path.replace(/\.[^./]*$/, '')
  const isOtherEnding = suggestion === `${withoutEnding}.yaml`
  const help = isOtherEnding
    ? `rename it to ${suggestion}, or move its content there if that file exists`
    : suggestion === null
      ? misplacedFileHelp(path)
      : `did you mean ${suggestion}?`
  const message = `quorate ignores ${path}${isOtherEnding ? ', because the name does not end in .yaml' : ''}`
  return { rule: 'unexpected-file', severity: 'warning', at: { file: path, path: [] }, message, help }
}

function misplacedFileHelp(path: string): string {
  if (/^[^/]+\.yaml$/.test(path))
    return 'put nodes in nodes/, guests in guests/ and services in services/; move everything else out of the lab'
  return 'move it out of the lab, which may contain only lab.yaml, networks.yaml, guest-defaults.yaml, requirements.yaml, secrets.yaml, known_hosts, nodes/, guests/, services/, files/ and as-found/'
}

function missingFileErrors(sources: readonly LabSourceFile[]): readonly Finding[] {
  const missing = [labFile, networksFile].filter((file) => !sources.some(({ path }) => path === file))
  return missing.map((file) => {
    const help = `create ${file}; "quorate explain ${file.replace('.yaml', '')}" shows an example`
    return errorFinding('file-missing', { file, path: [] }, `${file} is missing`, help)
  })
}
