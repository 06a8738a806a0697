/**
 * The strict nunjucks environment that renders all templates. Undefined names, null, lists and maps cannot be printed,
 * a value cannot add a line, and templates cannot compute or call functions. Each placeholder becomes a separate
 * segment of the output, or rendering fails.
 */
import { runInThisContext } from 'node:vm'
import nunjucks from 'nunjucks'
import type { FileContent } from '../model/managed-file.ts'
import {
  describePlaceholderForError,
  findPlaceholdersInValue,
  encodeTemplatePlaceholder,
  splitOutputAtPlaceholders,
  placeholderSentinelPattern,
  type Placeholder,
} from './placeholder.ts'
import {
  guardTemplateLoopIterable,
  guardTemplatePropertyAccess,
  TemplateRuntimeError,
  guardTemplatePrintedValue,
  guardTemplateFilterInput,
  formatAvailableKeys,
} from './template-guard.ts'
import {
  analyzeTemplateAst,
  serializeTemplateCode,
  type TemplateVariableUsage,
  type TemplateAstNode,
} from './template-inspection.ts'

export interface Template {
  /** The template's path, for error messages. */
  readonly name: string
  readonly text: string
  /** The precompiled form, if the build has produced one. */
  readonly compiled?: CompiledTemplate
}

export type { Placeholder }

interface CompiledTemplate {
  readonly inspected: TemplateVariableUsage
  /** The render functions that nunjucks generated. */
  readonly code: object
}

/** An error in a template or in a value that it prints. The message names the template, line and variable. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError'
  readonly template: string
  /** The 1-based line number, or null if nunjucks does not report one. */
  readonly line: number | null
  readonly problem: string

  constructor(name: string, line: number | null, problem: string) {
    super(`${name}${line === null ? '' : `:${line}`}: ${problem}`)
    this.template = name
    this.line = line
    this.problem = problem
  }
}

/**
 * Renders a template with the given values. Placeholders may appear anywhere in the values, and each must be printed
 * intact at least once. The result is deterministic. Throws a TemplateError.
 */
export function template(file: Template, values: object): FileContent {
  const loaded = loadTemplate(file)
  for (const { name, line } of loaded.analysis.free) {
    if (!Object.hasOwn(values, name))
      throw new TemplateError(file.name, line, `"${name}" is not defined; available: ${formatAvailableKeys(values)}`)
  }
  const text = splitOutputAtPlaceholders(render(file, loaded, values))
  if (text === null)
    throw new TemplateError(file.name, null, 'a placeholder for a secret or serial was only partly printed')
  const printed = new Set(text.filter((part) => typeof part !== 'string').map(encodeTemplatePlaceholder))
  for (const placeholder of findPlaceholdersInValue(values)) {
    if (!printed.has(encodeTemplatePlaceholder(placeholder)))
      throw new TemplateError(file.name, null, `${describePlaceholderForError(placeholder)} is never printed`)
  }
  return text
}

const options = {
  autoescape: false,
  throwOnUndefined: true,
  trimBlocks: true,
  lstripBlocks: true,
  // Only set so that nunjucks rethrows errors unchanged.
  dev: true,
}

/**
 * The maximum number of arguments of each filter, besides its input. Filters that look up attributes by name are
 * excluded, because they can reach constructors.
 */
const allowedFilters: Readonly<Record<string, number>> = {
  first: 0,
  join: 1,
  last: 0,
  length: 0,
  lower: 0,
  replace: 2,
  reverse: 0,
  sort: 0,
  trim: 0,
  upper: 0,
}

interface LoadedTemplate {
  readonly instance: nunjucks.Template
  readonly analysis: TemplateVariableUsage
}

/** nunjucks exports these, but its type definitions omit them. */
const nunjucksInternals = nunjucks as unknown as {
  readonly parser: { parse(text: string, extensions: readonly never[], options: object): TemplateAstNode }
  readonly compiler: {
    Compiler: new (
      name: string,
      throwOnUndefined: boolean,
    ) => { compile(tree: TemplateAstNode): void; getCode(): string }
  }
}

const environment = strictEnvironment()
/**
 * The cache is keyed by template text, then by template name. A single combined key would have to be rebuilt and hashed
 * at every use.
 */
const templateCache = new Map<string, Map<string, LoadedTemplate>>()

function loadTemplate(file: Template): LoadedTemplate {
  const byName = templateCache.get(file.text) ?? new Map<string, LoadedTemplate>()
  const loaded = byName.get(file.name) ?? compile(file)
  templateCache.set(file.text, byName.set(file.name, loaded))
  return loaded
}

function compile(file: Template): LoadedTemplate {
  const { inspected: analysis, code } = file.compiled ?? evaluateModule(translateTemplate(file))
  // The nunjucks type definitions do not cover precompiled templates.
  const source = { type: 'code', obj: code } as unknown as string
  return { analysis, instance: new nunjucks.Template(source, environment, file.name, true) }
}

function evaluateModule({ inspected, body }: TranslatedTemplate): CompiledTemplate {
  return { inspected, code: runInThisContext(`(() => {${body}})()`) as object }
}

function render(file: Template, { instance, analysis }: LoadedTemplate, values: object): string {
  try {
    return instance.render(values)
  } catch (error) {
    if (!(error instanceof TemplateRuntimeError)) throw error
    const line = error.lineno > 0 ? error.lineno : (analysis.members.get(error.member ?? '')?.[0] ?? null)
    throw new TemplateError(file.name, line, error.message)
  }
}

function strictEnvironment(): nunjucks.Environment {
  const strict = new nunjucks.Environment(null, options)
  for (const name of Object.keys(allowedFilters)) {
    const filter = strict.getFilter(name) as (...input: unknown[]) => unknown
    strict.addFilter(name, (...input: unknown[]) => {
      for (const value of input) guardTemplateFilterInput(name, value)
      return filter(...input)
    })
  }
  // Compiled templates call these three hooks for every value that they print, index or iterate over.
  Object.assign(nunjucks.runtime, {
    ensureDefined: guardTemplatePrintedValue,
    memberLookup: guardTemplatePropertyAccess,
    fromIterator: guardTemplateLoopIterable,
  })
  return strict
}

interface TranslatedTemplate {
  readonly inspected: TemplateVariableUsage
  /** The body of a function that returns the nunjucks render functions. */
  readonly body: string
}

/**
 * Checks the template's syntax tree and compiles that same tree. Throws a TemplateError if the template uses forbidden
 * syntax.
 */
function translateTemplate(file: Template): TranslatedTemplate {
  if (placeholderSentinelPattern.test(file.text))
    throw new TemplateError(file.name, null, 'the template contains a character that is reserved for placeholders')
  const tree = parse(file)
  const inspected = analyzeTemplateAst(tree, allowedFilters)
  const violation = inspected.faults[0]
  if (violation !== undefined) throw new TemplateError(file.name, violation.line, violation.problem)
  const compiler = new nunjucksInternals.compiler.Compiler(file.name, options.throwOnUndefined)
  compiler.compile(tree)
  return { inspected, body: compiler.getCode() }
}

function parse(file: Template): TemplateAstNode {
  try {
    return nunjucksInternals.parser.parse(file.text, [], options)
  } catch (error) {
    const { message, lineno } = error as Error & { lineno?: number }
    throw new TemplateError(file.name, lineno ?? null, message.replace(/\s+/g, ' ').trim())
  }
}

/**
 * Whether two texts differ only in literal text, comments and plain `{{ secrets.NAME }}`. False if either is not a valid
 * template. Neither is compiled or run.
 */
export function hasSameTemplateCode(one: string, other: string): boolean {
  const [code, otherCode] = [one, other].map(readTemplateCode)
  return code !== null && code === otherCode
}

function readTemplateCode(text: string): string | null {
  try {
    const tree = parse({ name: '', text })
    return analyzeTemplateAst(tree, allowedFilters).faults.length === 0 ? serializeTemplateCode(tree) : null
  } catch (error) {
    // A RangeError means that the nesting is too deep.
    if (error instanceof TemplateError || error instanceof RangeError) return null
    throw error
  }
}

/**
 * Generates the source of a module that exports the precompiled template. The template is then compiled once at build
 * time instead of on every run. Throws a TemplateError.
 */
export function compileTemplateModule(file: Template): string {
  const { inspected, body } = translateTemplate(file)
  const { free, members, faults } = inspected
  const analysisSource = `{ free: ${JSON.stringify(free)}, members: new Map(${JSON.stringify([...members])}), faults: ${JSON.stringify(faults)} }`
  const { name, text } = file
  return `const code = (() => {\n${body}\n})()
export default { name: ${JSON.stringify(name)}, text: ${JSON.stringify(text)}, compiled: { inspected: ${analysisSource}, code } }\n`
}
