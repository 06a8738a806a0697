import { spawnSync } from 'node:child_process'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createTempFolder } from '../tools/folders.ts'
import { repositoryRoot } from './source-tree.ts'

const folder = createTempFolder()

const passes = (count: number) => `echo '${count} passed, 0 failed, 0 skipped'`

/**
 * Runs .ci/run with all tools installed and a fake npm, which runs the given commands for `npm ci`, `npm test` and any
 * other suite. Returns the exit code, the last output line, and the output with the npm calls.
 */
function outcomeOf(
  { install = 'true', quick = passes(7), other = passes(30) },
  ...words: readonly string[]
): { readonly exit: number | null; readonly last: string; readonly out: string } {
  program('dpkg-query', `printf 'install ok installed'`)
  program('act', 'echo act version 0.2.87')
  program('sops', 'true')
  program('docker-compose', 'echo Docker Compose version 5.5.1')
  program('ruff', 'echo ruff 0.16.9')
  program('mypy', 'echo mypy 2.3.0 compiled')
  program('micromamba', 'exit 1')
  program('kube-apiserver', 'true')
  program('npm', `echo "npm $*"\ncase "$1 $2" in\nci*) ${install} ;;\n*test) ${quick} ;;\n*) ${other} ;;\nesac`)
  const { status, stdout } = spawnSync('bash', [join(repositoryRoot, '.ci/run'), ...words], {
    env: { PATH: `${folder}:${process.env['PATH']}` },
    encoding: 'utf8',
  })
  return { exit: status, last: stdout.trimEnd().split('\n').at(-1) ?? '', out: stdout }
}

function program(name: string, body: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${body}\n`)
  chmodSync(join(folder, name), 0o755)
}

const suitesIn = (out: string) => out.match(/(?<=^npm --silent ).*/gm)

test('.ci/run runs npm test, the rest and one scenario of the workflows, and prints the sum of their counts last', () => {
  const { exit, last, out } = outcomeOf({})
  assert.equal([exit, last], [0, '67 passed, 0 failed, 0 skipped'])
  assert.match(out, 'npm ci')
  assert.equal(suitesIn(out), [
    'test -- --no-skips',
    'run test:rest -- --no-skips --bare',
    'run test:workflows -- --again failed-merge',
  ])
  assert.match(
    out,
    /\ninstallation: \d+ s\nnpm test .*: \d+ s, 7 passed.*\nnpm run test:rest .*\nnpm run test:workflows .*\n67 passed/,
  )
})

test('with a part such as 2/8, .ci/run runs that part of the long suite', () => {
  const { exit, out } = outcomeOf({}, '2/8')
  assert.equal([exit, suitesIn(out)], [0, ['run test:long -- --no-skips --part 2/8']])
})

test('the modes "quick" and "rest" divide the suites of a plain run', () => {
  assert.equal(suitesIn(outcomeOf({}, 'quick').out), [
    'test -- --no-skips',
    'run test:workflows -- --again failed-merge',
  ])
  assert.equal(suitesIn(outcomeOf({}, 'rest', '2/3').out), ['run test:rest -- --no-skips --bare --part 2/3'])
})

for (const name of ['vm', 'guards', 'workflows']) {
  test(`with "${name}", .ci/run runs only test:${name}`, () => {
    const { exit, out } = outcomeOf({}, name)
    assert.equal([exit, suitesIn(out)], [0, [`run test:${name}`]])
  })
}

test('failing tests fail the run, and a failure of npm test is repeated after the rest', () => {
  const fails = `echo 'the reason'; echo '6 passed, 2 failed, 1 skipped'; exit 1`
  const [first, second] = [outcomeOf({ quick: fails }), outcomeOf({ other: fails })]
  assert.equal([first.exit, first.last], [1, '66 passed, 2 failed, 1 skipped'])
  assert.equal([second.exit, second.last], [1, '19 passed, 4 failed, 2 skipped'])
  assert.match(first.out, /\ninstallation: [^]*\nthe reason\n/)
})

test('a suite that fails without a failed test fails the run, and counts as one failure', () => {
  const { exit, last } = outcomeOf({ quick: `${passes(7)}; exit 2` })
  assert.equal([exit, last], [2, '67 passed, 1 failed, 0 skipped'])
})

test('a run that prints no counts fails', () => {
  const { exit, last } = outcomeOf({ quick: `echo 'all well'` })
  assert.equal([exit, last], [1, '60 passed, 1 failed, 0 skipped'])
})

test('a failed npm ci ends the run, and counts as one failure', () => {
  const { exit, last, out } = outcomeOf({ install: 'exit 3' })
  assert.equal([exit, last, suitesIn(out)], [3, '0 passed, 1 failed, 0 skipped', null])
})

test.run()
