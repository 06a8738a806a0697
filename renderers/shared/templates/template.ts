/**
 * The one nunjucks environment, made strict: a name nobody gave, nothing, a list or a map never reaches a file, no value can add a line,
 * and templates can neither compute nor call. A hole comes out as a segment of its own, or the template is refused.
 */
import { runInThisContext } from 'node:vm'
import nunjucks from 'nunjucks'
import { holeName, holesIn, seal, segmentsOf, sentinels, type Hole } from './hole.ts'
import type { Text } from '../../renderer.ts'
import { list, loopable, member, Misuse, printable, refuseInFilter } from './template-guard.ts'
import { inspectTemplate, type Inspected, type Node } from './template-inspection.ts'

export interface Template {
  /** Its path, for messages. */
  readonly name: string
  readonly text: string
  /** What a build has made of the text. */
  readonly compiled?: Compiled
}

export type { Hole }

interface Compiled {
  readonly inspected: Inspected
  /** nunjucks' functions. */
  readonly code: object
}

/** What is wrong with a template or with a value that it prints; the message names template, line and variable. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError'
  readonly template: string
  /** From 1; null where nunjucks does not say. */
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
 * The template's text with the values in it. Holes may stand anywhere in the values; each must be printed, whole and at least once.
 * Deterministic; throws a TemplateError.
 */
export function template(file: Template, values: object): Text {
  const { made, found } = hold(file)
  for (const { name, line } of found.free) {
    if (!Object.hasOwn(values, name)) {
      throw new TemplateError(file.name, line, `"${name}" is not defined; there is ${list(Object.keys(values))}`)
    }
  }
  const text = segmentsOf(render(file, { made, found }, values))
  if (text === null) throw new TemplateError(file.name, null, 'a hole was cut')
  const printed = new Set(text.filter((part) => typeof part !== 'string').map(seal))
  for (const hole of holesIn(values)) {
    if (!printed.has(seal(hole))) throw new TemplateError(file.name, null, `${holeName(hole)} is never printed`)
  }
  return text
}

const options = {
  autoescape: false,
  throwOnUndefined: true,
  trimBlocks: true,
  lstripBlocks: true,
  // Only so that errors come out as they were thrown.
  dev: true,
}

/** What a filter may be told, at most, besides its input. Filters that look up attributes by name are left out: they reach constructors. */
const filters: Readonly<Record<string, number>> = {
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

interface Held {
  readonly made: nunjucks.Template
  readonly found: Inspected
}

/** What nunjucks exports, and its types do not know of. */
const inner = nunjucks as unknown as {
  readonly parser: { parse(text: string, extensions: readonly never[], options: object): Node }
  readonly compiler: {
    Compiler: new (name: string, throwOnUndefined: boolean) => { compile(tree: Node): void; getCode(): string }
  }
}

const environment = strictEnvironment()
/** By text, then by name: a key made of both would have to be read through at every use. */
const held = new Map<string, Map<string, Held>>()

function hold(file: Template): Held {
  const named = held.get(file.text) ?? new Map<string, Held>()
  const made = named.get(file.name) ?? compile(file)
  held.set(file.text, named.set(file.name, made))
  return made
}

function compile(file: Template): Held {
  const { inspected: found, code } = file.compiled ?? evaluated(translated(file))
  // Its types do not know of what is compiled already.
  const source = { type: 'code', obj: code } as unknown as string
  return { found, made: new nunjucks.Template(source, environment, file.name, true) }
}

function evaluated({ inspected, body }: Translated): Compiled {
  return { inspected, code: runInThisContext(`(() => {${body}})()`) as object }
}

function render(file: Template, { made, found }: Held, values: object): string {
  try {
    return made.render(values)
  } catch (error) {
    if (!(error instanceof Misuse)) throw error
    const line = error.lineno > 0 ? error.lineno : (found.members.get(error.member ?? '')?.[0] ?? null)
    throw new TemplateError(file.name, line, error.message)
  }
}

function strictEnvironment(): nunjucks.Environment {
  const made = new nunjucks.Environment(null, options)
  for (const name of Object.keys(filters)) {
    const filter = made.getFilter(name) as (...input: unknown[]) => unknown
    made.addFilter(name, (...input: unknown[]) => {
      for (const value of input) refuseInFilter(name, value)
      return filter(...input)
    })
  }
  // The compiled templates ask these three for every value they print, look into or loop over.
  Object.assign(nunjucks.runtime, { ensureDefined: printable, memberLookup: member, fromIterator: loopable })
  return made
}

interface Translated {
  readonly inspected: Inspected
  /** Of a function that returns nunjucks' functions. */
  readonly body: string
}

/** What is compiled is the very tree that was inspected. Throws a TemplateError where the template may not be used. */
function translated(file: Template): Translated {
  if (sentinels.test(file.text)) throw new TemplateError(file.name, null, 'it holds a character reserved for holes')
  const tree = parse(file)
  const inspected = inspectTemplate(tree, filters)
  const fault = inspected.faults[0]
  if (fault !== undefined) throw new TemplateError(file.name, fault.line, fault.problem)
  const compiler = new inner.compiler.Compiler(file.name, options.throwOnUndefined)
  compiler.compile(tree)
  return { inspected, body: compiler.getCode() }
}

function parse(file: Template): Node {
  try {
    return inner.parser.parse(file.text, [], options)
  } catch (error) {
    const { message, lineno } = error as Error & { lineno?: number }
    throw new TemplateError(file.name, lineno ?? null, message.replace(/\s+/g, ' ').trim())
  }
}

/** The template as a build has it: a module that exports it compiled, so that no run has to do that. Throws a TemplateError. */
export function compiledModule(file: Template): string {
  const { inspected, body } = translated(file)
  const { free, members, faults } = inspected
  const found = `{ free: ${JSON.stringify(free)}, members: new Map(${JSON.stringify([...members])}), faults: ${JSON.stringify(faults)} }`
  const { name, text } = file
  return `const code = (() => {\n${body}\n})()
export default { name: ${JSON.stringify(name)}, text: ${JSON.stringify(text)}, compiled: { inspected: ${found}, code } }\n`
}
