/**
 * Parses each source according to its kind: as YAML that is validated against its schema definition, or as plain text.
 */
import { labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import { warningFinding, type Finding, type Renderer } from '../../../renderers/renderer.ts'
import { acceptableErrorFinding, errorFinding } from '../../../renderers/shared/model/findings.ts'
import { findClosestName } from '../../../renderers/shared/did-you-mean.ts'
import { classifyLabFile, type DefinitionFile } from './file-kind.ts'
import { findRepeatedPaths } from './resolve/resolve-creation.ts'
import { checkControlCharacters } from './rules/text-rules.ts'
import { getSchemaDefinitions, getSchemaValidator, type SchemaValidator } from './schema/schema-validator.ts'
import type { LabSourceFile, LabFileReadError } from './read-sources.ts'
import type { YamlProblem } from '../../../renderers/shared/yaml/yaml-errors.ts'
import { parseYaml, type ParsedYaml } from './yaml/parse-yaml.ts'
import {
  applyGuestDefaults,
  guestDefaultsFile,
  readGuestDefaults,
  createDefaultsFileContext,
  createGuestContext,
  type GuestWithDefaults,
  type GuestDefaults,
} from './guest-defaults/defaults.ts'
import { reportTypingMistakes, reviewTypedText, type TypedTextContext } from './yaml/review-typed-text.ts'
import type { SeparableText } from './yaml/typed-text.ts'
import { spanAt, type TextSpan } from '../../../renderers/shared/text-span.ts'

export interface ParsedLabFiles {
  readonly definitions: readonly DefinitionFile[]
  readonly byPath: ReadonlyMap<string, LocatableFile>
  readonly findings: readonly Finding[]
  /** About what was typed. Unlike `findings`, they are no reason to omit other problems at the same place. */
  readonly warnings: readonly Finding[]
  readonly separableTexts: readonly LabText[]
}

export interface LabText extends SeparableText {
  readonly file: string
  readonly schemaLocation: ReturnType<TypedTextContext['locate']>
}

/** The parts of a source that are kept for reporting problems in it. */
export interface LocatableFile {
  readonly text: string
  readonly value: unknown
  span(finding: Finding): TextSpan
  /** Set for a guest whose `value` includes defaults. */
  readonly findOrigin?: GuestWithDefaults['findOrigin']
}

/** Parses all files. An error in one file does not stop the others. */
export function parseLabFiles(sources: readonly LabSourceFile[], renderers: readonly Renderer[]): ParsedLabFiles {
  const defaultsSource = sources.find(({ path }) => path === guestDefaultsFile)
  const defaults = parseDefaults(defaultsSource, renderers)
  const last = lastResults.get(renderers)
  const cache = last?.get(guestDefaultsFile)?.file.text === defaultsSource?.text ? last : undefined
  const results = sources.map((source) => {
    const cached = source.readError === undefined ? cache?.get(source.path) : undefined
    return cached?.file.text === source.text ? cached : parseFile(source, renderers, defaults)
  })
  const readable = results.filter((_, index) => (sources[index]!.readError ?? defaultsSource?.readError) === undefined)
  lastResults.set(renderers, new Map(readable.map((result) => [result.path, result])))
  return {
    definitions: results.flatMap(({ definition }) => definition ?? []),
    byPath: new Map(results.map(({ path, file }) => [path, file])),
    findings: [...missingFileErrors(sources), ...results.flatMap(({ findings }) => findings)],
    warnings: results.flatMap(({ warnings = [] }) => warnings),
    separableTexts: results.flatMap(({ separableTexts = [] }) => separableTexts),
  }
}

/**
 * Caches the files of the lab that was parsed last, because the revision it is compared with has nearly the same files.
 */
const lastResults = new WeakMap<readonly Renderer[], ReadonlyMap<string, ParseResult>>()

interface ParseResult {
  readonly path: string
  readonly file: LocatableFile
  readonly definition?: DefinitionFile
  readonly findings: readonly Finding[]
  readonly warnings?: readonly Finding[]
  readonly separableTexts?: readonly LabText[]
}

/** With "invalid", nothing can be said about the guests. */
type ParsedDefaults = GuestDefaults | 'none' | 'invalid'

function parseDefaults(source: LabSourceFile | undefined, renderers: readonly Renderer[]): ParsedDefaults {
  if (source === undefined) return 'none'
  const { file, findings } = parseFile(source, renderers, 'none')
  return findings.length > 0 ? 'invalid' : readGuestDefaults(file.value, getSchemaValidator(renderers))
}

function parseFile(source: LabSourceFile, renderers: readonly Renderer[], defaults: ParsedDefaults): ParseResult {
  const { path, text, readError } = source
  const kind = classifyLabFile(path)
  const toError = ({ rule, message, help }: LabFileReadError | YamlProblem) =>
    errorFinding(rule, { file: path, path: [] }, message, help)
  const unusable = kind.kind === 'definition' ? { definition: { path, kind, value: undefined, invalidKeys: null } } : {}
  const plain = { text, value: undefined, span: () => spanAt(0) }
  if (readError !== undefined) return { path, file: plain, ...unusable, findings: [toError(readError)] }
  if (kind.kind === 'text' || kind.kind === 'application')
    return { path, file: { ...plain, span: createTextLocator(text) }, findings: [] }
  if (kind.kind === 'unexpected')
    return { path, file: plain, findings: [unexpectedFileFinding(path, kind.suggestedPath)] }

  const yaml = parseYaml(text)
  const faultSpans = new Map(yaml.problems.map((problem) => [toError(problem), problem.at]))
  const file = { text, value: yaml.value, span: createSpanLocator(text, faultSpans) }
  const faults = [...faultSpans.keys()]
  if (kind.kind === 'secrets') return { path, file, findings: faults }
  if (kind.defines === 'service') faults.push(...checkServiceName(path, kind.def, renderers))
  if (faults.length > 0) return { path, file, ...unusable, findings: faults }
  if (kind.defines.startsWith('guest') && isCommentedOut(text)) return { path, file, findings: [] }
  const inherited = kind.defines === 'guest' ? defaults : 'none'
  if (inherited === 'invalid')
    return { path, file, definition: { path, kind, value: file.value, invalidKeys: new Set(['create']) }, findings: [] }

  const isDefaultsFile = kind.defines === 'guest-defaults'
  let context: TypedTextContext = { locate: (steps) => [kind.def, steps], hasDefault: null }
  if (isDefaultsFile) context = createDefaultsFileContext(file.value)
  else if (inherited !== 'none') context = createGuestContext(file.value, inherited)
  const typed = yaml.findTypedText()
  const { locate } = context
  const texts = typed.separableTexts.map((each) => ({ ...each, file: path, schemaLocation: locate(each.path) }))
  const mistakes = reviewTypedText(file.value, typed, context, () => getSchemaDefinitions(renderers))
  const { findings: conflicts, ...merged } =
    inherited === 'none' ? { value: file.value, findings: [] } : applyGuestDefaults(path, file.value, inherited)
  const check = getSchemaValidator(renderers)
  const { findings, all } = validateValue(path, merged.value, kind.def, check)
  const definition = { path, kind, value: merged.value, invalidKeys: findInvalidKeys(all) }
  const errors = isDefaultsFile && findings.length === 0 ? readGuestDefaults(file.value, check).findings : findings
  const reported = reportTypingMistakes(path, mistakes, errors)
  return {
    path,
    file: { ...file, ...merged },
    definition,
    findings: [...conflicts, ...reported.findings],
    warnings: reported.warnings,
    separableTexts: texts,
  }
}

/**
 * Whether the file contains only comments, which means that its guest is not defined at present. An empty file does not
 * count, because it may have been truncated by accident.
 */
function isCommentedOut(text: string): boolean {
  return text.trim() !== '' && text.split('\n').every((line) => /^\s*(?:#.*)?$/.test(line))
}

/**
 * Returns a function that locates findings in the text. The YAML is parsed again on first use, because its position
 * data is many times larger than the text and most files have no findings.
 */
function createSpanLocator(text: string, faults: ReadonlyMap<Finding, TextSpan>): LocatableFile['span'] {
  let parsed: ParsedYaml | null = null
  return (finding) =>
    faults.get(finding) ?? (parsed ??= parseYaml(text)).locate(finding.at.path, finding.onKey ?? false)
}

/** For a file that need not be YAML. */
function createTextLocator(text: string): LocatableFile['span'] {
  const locateInYaml = createSpanLocator(text, new Map())
  return (finding) => finding.span ?? (finding.at.path.length === 0 ? spanAt(0) : locateInYaml(finding))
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

function unexpectedFileFinding(path: string, suggestion: string | null): Finding {
  let message = `quorate ignores ${path}`
  let help =
    'move it out of the lab, which may contain only lab.yaml, networks.yaml, guest-defaults.yaml, requirements.yaml, secrets.yaml, known_hosts, nodes/, guests/, services/, apps/, files/ and as-found/'
  if (suggestion === `${path.replace(/\.[^./]*$/, '')}.yaml`) {
    message += ', because the name does not end in .yaml'
    help = `rename it to ${suggestion}, or move its content there if that file exists`
  } else if (suggestion !== null) help = `did you mean ${suggestion}?`
  else if (/^[^/]+\.yaml$/.test(path))
    help = 'put nodes in nodes/, guests in guests/ and services in services/; move everything else out of the lab'
  // Another ending, such as .off, may be meant to disable the file.
  const isMisnamed = /\.ya?ml$/i.test(path) && suggestion === path.replace(/\w+$/, 'yaml')
  return (isMisnamed ? acceptableErrorFinding : warningFinding)(
    'unexpected-file',
    { file: path, path: [] },
    message,
    help,
  )
}

function missingFileErrors(sources: readonly LabSourceFile[]): readonly Finding[] {
  const missing = [labFile, networksFile].filter((file) => !sources.some(({ path }) => path === file))
  return missing.map((file) => {
    const help = `create ${file}; "quorate explain ${file.replace('.yaml', '')}" shows an example`
    return errorFinding('file-missing', { file, path: [] }, `${file} is missing`, help)
  })
}

/** The error for a file in services/ that matches no service. */
function checkServiceName(path: string, service: string, renderers: readonly Renderer[]): readonly Finding[] {
  const known = renderers.filter((each) => each.isDefinedInLabFile !== true).map((each) => each.service)
  if (known.includes(service)) return []
  if (renderers.some((renderer) => renderer.service === service)) {
    const help = `move its content under "${service}:" in lab.yaml, and remove this file`
    return [errorFinding('unknown-service', { file: path, path: [] }, `"${service}" is a key of lab.yaml`, help)]
  }
  const suggestion = findClosestName(service, known)
  const help = suggestion === null ? `choose one of ${known.join(', ')}` : `did you mean services/${suggestion}.yaml?`
  return [errorFinding('unknown-service', { file: path, path: [] }, `there is no service "${service}"`, help)]
}
