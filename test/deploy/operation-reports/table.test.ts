/** Every kind of operation that a deployment can report has an observation, and a scenario in which it is done. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from '../../conventions/source-tree.ts'
import { observations } from './observations.ts'

const sources = readSourceTree('scripts/lib', /\.ts$/)

/** The first argument of each call that defines an operation, as it is written. */
function listKindExpressions(): readonly string[] {
  const call = /(?<!function )\bdefine(?:Operation|Resumption|Bookkeeping)\(\s*([^,]+),/g
  const definitions = sources.filter(({ path }) => !path.endsWith('operation-kinds/define.ts'))
  const defined = definitions.flatMap(({ text }) => [...text.matchAll(call)])

  // The engine cannot import define.ts.
  const engine = sources.filter(({ path }) => path.startsWith('scripts/lib/engine/'))
  const literals = engine.flatMap(({ text }) => [...text.matchAll(/\bkind: ('[\w-]+'),\s+subject\b/g)])
  return [...defined, ...literals].map((match) => match[1]!)
}

function toPattern(expression: string): RegExp {
  const declaration = /^\w+$/.test(expression) ? new RegExp(`const ${expression} = ('.*')`) : null
  const literal = declaration?.exec(sources.map(({ text }) => text).join('\n'))?.[1] ?? expression
  assert.match(literal, /^['`].*['`]$/, `the kind ${expression} is neither a string nor a constant`)
  return new RegExp(`^${literal.slice(1, -1).replaceAll(/\$\{.*?\}/g, '\\w+')}(?:-for-rollback)?$`)
}

test('observations.ts has a row for each kind of operation in the source, and no other', () => {
  const patterns = listKindExpressions().map(toPattern)
  const kinds = Object.keys(observations)
  const withoutRow = patterns.filter((pattern) => !kinds.some((kind) => pattern.test(kind))).map(String)
  const withoutSource = kinds.filter((kind) => !patterns.some((pattern) => pattern.test(kind)))
  assert.equal({ withoutRow, withoutSource }, { withoutRow: [], withoutSource: [] })
})

test('each kind of operation is done in a scenario', () => {
  const scenarios = readSourceTree('test/deploy/operation-reports', /\.test\.ts$/)
  const done = scenarios.flatMap(({ text }) => [...text.matchAll(/'([\w-]+):[^']+': 'done'/g)].map((match) => match[1]))
  assert.equal(
    Object.keys(observations).filter((kind) => !done.includes(kind)),
    [],
  )
})

test.run()
