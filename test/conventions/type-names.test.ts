import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree, type SourceFile } from './source-tree.ts'

/** The type names that more than one file exports, each with its files. */
function findAmbiguousTypeNames(files: readonly SourceFile[]): readonly string[] {
  const filesByName = new Map<string, string[]>()
  for (const { path, text } of files) {
    for (const [, name = ''] of text.matchAll(/^export (?:interface|type|class) (\w+)/gm))
      filesByName.set(name, [...(filesByName.get(name) ?? []), path])
  }
  return [...filesByName].flatMap(([name, paths]) => (paths.length > 1 ? [`${name}: ${paths.join(', ')}`] : []))
}

test('no two files export a type under the same name', () => {
  const files = [...readSourceTree('scripts', /\.ts$/), ...readSourceTree('renderers', /\.ts$/)]
  assert.equal(findAmbiguousTypeNames(files.filter(({ path }) => path !== 'renderers/deprecated-names.ts')), [])
})

test('a name that two files export is reported', () => {
  const files = [
    { path: 'a.ts', text: 'export interface Route {}' },
    { path: 'b.ts', text: 'export type Route = string' },
  ]
  assert.equal(findAmbiguousTypeNames(files), ['Route: a.ts, b.ts'])
})

test.run()
