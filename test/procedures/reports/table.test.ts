/** Every kind of operation of the commands other than `deploy` has a row in a file that compares its report with the hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree, type SourceFile } from '../../conventions/source-tree.ts'
import { downtimeClaims } from './downtime.ts'
import { powerResults } from './power.ts'
import { recoveryObservations } from './recovery.ts'
import { replacementObservations } from './replacement.ts'

/** deploy/operation-reports/table.test.ts has the kinds of the engine, and those that define.ts builds. */
const sources = readSourceTree('scripts', /\.ts$/).filter(
  ({ path }) =>
    /^scripts\/(?:lib\/(?:procedures|deploy)|cli|commands)\//.test(path) && !path.endsWith('/deferred-return.ts'),
)

/** An operation is an object whose kind has a title or a `run` close by, or is added to a node's operations. */
const definitions = [
  /\bkind: (['`][^'`]+['`]),(?:\s*(?:\/\/.*|subject\b.*))*\s*(?:title\b|\.\.\.titles|async run\b|run:)/g,
  /\boperations\.add\(\s*([^,]+),/g,
]

function listKinds({ text }: SourceFile): readonly string[] {
  const written = definitions.flatMap((pattern) => [...text.matchAll(pattern)]).map((match) => match[1]!.slice(1, -1))
  return written.flatMap((kind) => ['shutdown', 'startup'].map((action) => kind.replace('${action}', action)))
}

test('each kind of operation in the source has a row, and no other', () => {
  const tables = [downtimeClaims, powerResults, recoveryObservations, replacementObservations]
  const rows = tables.flatMap((table) => Object.keys(table))
  assert.equal([...new Set(sources.flatMap(listKinds))].toSorted(), rows.toSorted())
})

test.run()
