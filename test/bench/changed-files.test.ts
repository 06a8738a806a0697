import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertWorkloadFilesChanged, renderWorkloadFiles } from '../../scripts/lib/bench/workloads.ts'
import { createFakeSecrets } from '../../scripts/lib/secrets/fake-secrets.ts'

const files = [
  { path: '/etc/whole', mode: '0644', text: ['new\n'] },
  { path: '/etc/shared', mode: '0644', text: null },
]
const workloads = [{ host: 'a', creation: [], files, commands: [] }]

function check(after: Readonly<Record<string, string>>): void {
  assertWorkloadFilesChanged(workloads, {
    before: new Map([['a/etc/shared', 'old\n']]),
    after: new Map(Object.entries(after)),
    expected: renderWorkloadFiles(workloads, createFakeSecrets()),
  })
}

test('a run counts only if every file has its new content', () => {
  check({ 'a/etc/whole': 'new\n', 'a/etc/shared': 'old\nmore\n' })
  assert.throws(() => check({ 'a/etc/shared': 'old\nmore\n' }), /: a\/etc\/whole$/)
  assert.throws(() => check({ 'a/etc/whole': 'other\n', 'a/etc/shared': 'old\nmore\n' }), /: a\/etc\/whole$/)
  assert.throws(() => check({ 'a/etc/whole': 'new\n', 'a/etc/shared': 'old\n' }), /: a\/etc\/shared$/)
})

test.run()
