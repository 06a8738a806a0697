import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { summarizeTestFailures } from './summary.ts'

test('every failed test is listed, even after a failure with long output', () => {
  const output = `a.test.ts\n   FAIL  "one"\n${'much\n'.repeat(500)}why\n    at a.ts\n   FAIL  "two"\n  no\n  Total: 2\n`
  assert.match(
    summarizeTestFailures(output),
    /^ +FAIL {2}"one"\n(much\n){3}…\n(much\n){4}why\n +FAIL {2}"two"\n {2}no\n$/,
  )
})

test('the last output of an aborted run is kept', () => {
  assert.match(summarizeTestFailures(`${'well\n'.repeat(500)}out of memory\n`), /…\n(well\n){4}out of memory\n$/)
})

test.run()
