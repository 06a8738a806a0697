/** The parts of `npm run test:release` that need no earlier commit. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runCli } from '../../scripts/quorate.ts'
import { findExportingFile, repositoryRoot } from '../conventions/source-tree.ts'
import {
  compareObservations,
  formatDifferences,
  hasLine,
  sortOutIntended,
  type IntendedDifference,
} from './differences.ts'
import { intendedDifferences } from './intended-differences.ts'
import { harnessExports } from './with-hosts.ts'
import { observeHelp, observeLab } from './without-hosts.ts'

test('equal observations have no difference', () => {
  assert.equal(compareObservations('lab', { check: 'a\n' }, { check: 'a\n' }), [])
})

test('a changed, a missing and an added output are differences, even if the output is empty', () => {
  assert.equal(compareObservations('lab', { check: 'a\nb\n', gone: '' }, { check: 'a\nc\n', added: 'x\n' }), [
    { where: 'lab: check', lines: ['-b', '+c'] },
    { where: 'lab: gone', lines: ['+(absent)'] },
    { where: 'lab: added', lines: ['-(absent)', '+x'] },
  ])
})

test('a JSON document on one line shows only its changed values', () => {
  assert.equal(compareObservations('lab', { plan: '{"a":1,"b":2}\n' }, { plan: '{"a":1,"b":"2"}\n' }), [
    { where: 'lab: plan', lines: ['-  "b": 2', '+  "b": "2"'] },
  ])
})

test('a change in nothing but spacing or the final line break is a difference', () => {
  assert.is(compareObservations('lab', { plan: '{"a":1}\n' }, { plan: '{"a": 1}\n' }).length, 1)
  assert.is(compareObservations('lab', { file: 'a\n' }, { file: 'a' }).length, 1)
})

test('a changed effect of a plan is one line, however it is wrapped and wherever it moves', () => {
  const compare = (label: string, old: string, now: string) =>
    compareObservations('lab', { [label]: old }, { [label]: now }).flatMap(({ lines }) => lines)
  const old = 'Adds a. Adds b.\n  - a is new.\n  - b is new.\n\nrollout 1\n'
  const now = 'Adds b. Adds\n  a.\n  ! b is\n    open.\n  - a is new.\n\nrollout 1\n'
  assert.equal(compare('plan: stdout', old, now).toSorted(), ['+  ! b is open.', '-  - b is new.'])

  const toJson = (...effects: object[]) => `${JSON.stringify({ effects, format: 1 })}\n`
  const [a, b] = [{ kind: 'a' }, { kind: 'b', severity: 'info' }]
  assert.equal(compare('plan --json: stdout', toJson(a, b), toJson({ ...b, severity: 'notice' }, a)), [
    '-effect b: {"severity":"info"}',
    '+effect b: {"severity":"notice"}',
  ])
  assert.not.equal(compare('plan --json: stdout', toJson(a, b), toJson(b, a)), [])
})

test('an intended difference hides only its own lines, and only in its own places', () => {
  const entry = { reason: 'reworded', where: /^help/, lines: /^(-old|\+new)$/ }
  const { used, unexplained } = sortOutIntended(
    [
      { where: 'help: deploy', lines: ['-old', '+new', '+other'] },
      { where: 'lab: check', lines: ['-old', '+new'] },
    ],
    [entry],
  )
  assert.is(used.get(entry), 1)
  assert.equal(unexplained, [
    { where: 'help: deploy', lines: ['+other'] },
    { where: 'lab: check', lines: ['-old', '+new'] },
  ])
})

test('a consequence is intended only in an output that has its cause', () => {
  const entry = { reason: 'counted', where: /check/, beside: /^\+new warning$/, lines: /^\+(new warning|2 warnings)$/ }
  const alone = { where: 'b: check', lines: ['+2 warnings'] }
  const explained = ['+2 warnings', '+new warning'].map((line) => ({ where: 'a: check', lines: [line] }))
  assert.equal(sortOutIntended([...explained, alone], [entry]).unexplained, [alone])
})

test('no intended difference accepts lines that it does not name', () => {
  const texts = [
    'zebra',
    '  zebra crossing 42',
    '    "zebra": "crossing",',
    '# zebra',
    'headline: Zebra.',
    '  - Zebra.',
    'effect zebra: {}',
  ]
  const acceptsAnyLine = (lines: IntendedDifference['lines']) =>
    texts.some((text) => hasLine({ lines }, `+${text}`) || hasLine({ lines }, `-${text}`))
  for (const lines of [/^/, /^\+/, /^-.*$/, /^[-+] +"\w+": /, [/^-old$/, /^\+/]])
    assert.ok(acceptsAnyLine(lines), String(lines))
  for (const { reason, lines } of Object.values(intendedDifferences).flat()) assert.not(acceptsAnyLine(lines), reason)
})

test('the same change in several places is printed once', () => {
  const differences = ['a', 'b', 'c'].map((where) => ({ where, lines: ['-old', '+new'] }))
  assert.is(formatDifferences(differences), '\na, and in 2 more places\n  -old\n  +new\n')
})

test('this checkout has the exports that a later version needs to compare itself with it', () => {
  for (const name of ['freshBuild', 'importBundled', 'runDeployer', ...harnessExports])
    assert.match(findExportingFile(name), /\.[jt]s$/)
  assert.throws(() => findExportingFile('noSuchFunction'), /must export noSuchFunction, but 0 do/)
})

test('the help of commands and subcommands is observed', async () => {
  const seen = await observeHelp(runCli, repositoryRoot)
  assert.match(seen['deploy --help: stdout'] ?? '', '--apply')
  assert.match(seen['maintenance start --help: stdout'] ?? '', '--apply')
})

test('a change of a lab is observed with the same text and commit in every run', async () => {
  const lab = (address: string) => ({
    'lab.yaml': 'name: small\nplatform: debian\nmanagement: { network: public }\n',
    'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24] }\n',
    'nodes/n1.yaml': `id: 1\naddresses: { public: { port: eno1, address: ${address} } }\n`,
    'services/hosts.yaml': 'network: public\nhosts: [nodes]\n',
  })
  const lines = ['diff --base HEAD', 'check --lab missing']
  const change = { kind: 'lab', name: '', before: lab('192.0.2.11'), files: lab('192.0.2.12'), lines } as const
  const seen = await observeLab(runCli, change)
  assert.match(seen['diff --base HEAD: stdout'] ?? '', /^\s*\+\s*192\.0\.2\.12\s/m)
  assert.match(seen['check --lab missing: stderr'] ?? '', '<repository>/missing')
  assert.equal(await observeLab(runCli, change), seen)
})

test.run()
