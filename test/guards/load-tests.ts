/** Loads test files with a replacement for uvu, which cannot run a single test by its name, or run a test twice. */
import type { Plugin } from 'esbuild'
import { importBundled } from '../tools/bundle.js'

export interface LoadedTest {
  readonly name: string
  /** Runs it with the hooks of its suite. Rejects if it fails. */
  run(): Promise<void>
}

type Handler = (context: object) => unknown

/** The returned function loads one of `files` and returns its tests, without the skipped ones. */
export async function createTestLoader(files: readonly string[], plugin: Plugin) {
  const collected: LoadedTest[] = []
  Object.assign(globalThis, { collectingSuite: (_title?: string, context = {}) => suite(context, collected) })
  const imports = files.map((file) => `() => import(${JSON.stringify(file)})`)
  const bundle = await importBundled(`export const loads = [${imports.join()}]`, [plugin, replaceUvu])
  const { loads } = bundle as { loads: readonly (() => Promise<void>)[] }
  const loaded = new Map<string, readonly LoadedTest[]>()
  return async (file: string): Promise<readonly LoadedTest[]> => {
    await loads[files.indexOf(file)]?.()
    if (!loaded.has(file)) loaded.set(file, collected.splice(0))
    return loaded.get(file) ?? []
  }
}

const replaceUvu: Plugin = {
  name: 'replace-uvu',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^uvu$/ }, ({ path }) => ({ path, namespace: 'uvu' }))
    onLoad({ filter: /^uvu$/, namespace: 'uvu' }, () => ({
      contents: 'export const suite = collectingSuite, test = suite()',
    }))
  },
}

const emptySuite = () => ({
  tests: [] as (readonly [string, Handler])[],
  before: [] as Handler[],
  beforeEach: [] as Handler[],
  afterEach: [] as Handler[],
  after: [] as Handler[],
})

function suite(context: object, collected: LoadedTest[]) {
  let current = emptySuite()
  const adder = (list: 'before' | 'beforeEach' | 'afterEach' | 'after') => (hook: Handler) => current[list].push(hook)
  const runInOrder = async (handlers: readonly Handler[]) => {
    for (const handler of handlers) await handler(context)
  }
  return Object.assign((name: string, handler: Handler) => current.tests.push([name, handler]), {
    before: Object.assign(adder('before'), { each: adder('beforeEach') }),
    after: Object.assign(adder('after'), { each: adder('afterEach') }),
    skip() {},
    run() {
      const { tests, before, beforeEach, afterEach, after } = current
      current = emptySuite()
      for (const [name, handler] of tests) {
        const run = async () => {
          try {
            await runInOrder([...before, ...beforeEach, handler])
          } finally {
            await runInOrder([...afterEach, ...after])
          }
        }
        collected.push({ name, run })
      }
    },
  })
}
