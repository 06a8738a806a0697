/** Finds out what a test file uses, from its text and that of its helpers. Paths are relative to the repository. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export interface TestSources {
  /** Whether the file runs other cases with QUORATE_EVERY_CASE=1, which also gives fast-check a random seed. */
  hasMoreCases(file: string): boolean
  /** Whether the file may read any file of the repository, including the manual and the other tests. */
  readsEverything(file: string): boolean
  /** The pages that the file names. */
  listPages(file: string, pages: readonly string[]): readonly string[]
}

interface Module {
  readonly text: string
  /** The strings that look like the name of a module or a page. */
  readonly names: readonly string[]
}

/** A string such as "guides/guests.md" names every path that ends with it. */
const isNamedBy = (path: string, name: string) => `/${path}`.endsWith(`/${name}`)

/** Errs on the safe side: a helper counts if it is imported, or if it is only named, as a program that a test starts is. */
export function readTestSources(root: string): TestSources {
  const testFolder = join(root, 'test')
  const paths = existsSync(testFolder) ? readdirSync(testFolder, { recursive: true, encoding: 'utf8' }) : []
  const helpers = paths.filter((path) => /(?<!\.test)\.ts$/.test(path)).map((path) => `test/${path}`)

  const readModule = memoize((path): Module => {
    const text = readFileSync(join(root, path), 'utf8').replaceAll(/^import type [^']*'.*'$/gm, '')
    return { text, names: text.match(/(?<=['"`}])[\w./-]+\.(?:ts|md)(?=['"`])/g) ?? [] }
  })
  const listUsedHelpers = memoize((path) =>
    readModule(path).names.flatMap((name) => {
      const neighbour = join(dirname(path), name)
      if (helpers.includes(neighbour)) return [neighbour]
      return name.startsWith('.') ? [] : helpers.filter((helper) => isNamedBy(helper, stripFolders(name)))
    }),
  )
  const listModules = memoize((file) => {
    const found = new Set([file])
    for (const path of found) for (const helper of listUsedHelpers(path)) found.add(helper)
    return [...found].map(readModule)
  })
  const mentions = (file: string, pattern: RegExp) => listModules(file).some(({ text }) => pattern.test(text))

  return {
    hasMoreCases: (file) => mentions(file, /env\['QUORATE_EVERY_CASE'\]|from 'fast-check'/),
    readsEverything: (file) =>
      /^test\/(docs|package)\//.test(file) || mentions(file, /^import \{[^}]*\breadSourceTree\b/m),
    listPages(file, pages) {
      const names = listModules(file).flatMap((module) => module.names.map(stripFolders))
      return pages.filter((page) => names.some((name) => isNamedBy(page, name)))
    },
  }
}

/** Removes a leading "/" or "../". */
const stripFolders = (name: string) => name.replace(/^(\.*\/)+/, '')

function memoize<Value>(compute: (path: string) => Value): (path: string) => Value {
  const values = new Map<string, Value>()
  return (path) => {
    const value = values.get(path) ?? compute(path)
    values.set(path, value)
    return value
  }
}
