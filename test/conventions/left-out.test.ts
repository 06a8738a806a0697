/** `without` has only the hosts of the request. A deployment asks engine/left-out.ts, which knows all reasons. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from './source-tree.ts'

const isRawReading = (line: string) =>
  /\w\??\.(?:without|leftOut)\b|\{[^{}]*\b(?:without|leftOut)\b[^{}]*\}(?::| =)/.test(line)

/** Below scripts/lib/. */
const owners = [
  'engine/left-out.ts',
  // They have a request, and no run.
  'deploy/destruction/deferred-return.ts',
  'deploy/git-refs.ts',
].map((path) => `scripts/lib/${path}`)

test('a deployment does not read "without" to learn which hosts it leaves out', () => {
  const faults = [
    'run.without.includes(host)',
    'const { session, without } = run',
    'function check({ target, without: lost }: DeploymentRun)',
    'progress.leftOut?.has(host)',
  ]
  assert.equal(faults.filter(isRawReading), faults, 'the rule finds what it is for')

  const files = ['deploy', 'engine'].flatMap((folder) => readSourceTree(`scripts/lib/${folder}`, /\.ts$/))
  const readers = files.filter(({ text }) => text.split('\n').some(isRawReading)).map(({ path }) => path)
  assert.equal(readers.toSorted(), owners.toSorted())
})

test.run()
