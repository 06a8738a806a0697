import { spawnSync } from 'node:child_process'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { repositoryRoot } from './source-tree.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-ci-'))
test.after(() => rmSync(folder, { recursive: true, force: true }))

/**
 * Runs .ci/run with all tools installed and a fake npm whose tests, installation and static checks run the given
 * commands. Returns the exit code, the last output line and the npm calls.
 */
function outcomeOf(
  npmTest: string,
  npmCi = 'true',
  npmStatic = 'true',
  ...words: readonly string[]
): { readonly exit: number | null; readonly last: string; readonly out: string } {
  program('dpkg-query', `printf 'install ok installed'`)
  program('sops', 'true')
  program('ruff', 'echo ruff 0.16.9')
  program('mypy', 'echo mypy 2.3.0 compiled')
  program('micromamba', 'exit 1')
  program('kube-apiserver', 'true')
  program(
    'npm',
    `echo "npm $*"\ncase "$*" in\n"--silent test "*) (${npmStatic}) && { ${npmTest}; } ;;\n*test*) ${npmTest} ;;\nci*) ${npmCi} ;;\nesac`,
  )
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

test('.ci/run runs the whole suite with --no-skips, and prints the counts last', () => {
  const { exit, last, out } = outcomeOf(`echo '7 passed, 0 failed, 0 skipped'`)
  assert.is(exit, 0)
  assert.is(last, '7 passed, 0 failed, 0 skipped')
  assert.match(out, 'npm ci')
  assert.match(out, 'npm --silent test -- --bare --no-skips\n')
  assert.match(out, /\ninstallation \d+ s, checks and tests \d+ s\n7 passed/)
})

test('npm test runs the static checks first, and passes its arguments to the tests', () => {
  const { scripts } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as {
    scripts: { test: string }
  }
  assert.match(scripts.test, /test:static && .*test:all --$/)
})

test('with a part such as 2/8, .ci/run runs that part of the long suite', () => {
  const { exit, out } = outcomeOf(`echo '7 passed, 0 failed, 0 skipped'`, 'true', 'exit 1', '2/8')
  assert.is(exit, 0)
  assert.match(out, 'run test:long -- --no-skips --part 2/8\n')
})

test('with "vm", .ci/run runs only the tests that boot a virtual machine', () => {
  const { exit, out } = outcomeOf(`echo '7 passed, 0 failed, 0 skipped'`, 'true', 'exit 1', 'vm')
  assert.is(exit, 0)
  assert.equal(out.match(/run test:.*/g), ['run test:vm'])
})

test('failing tests fail the run', () => {
  const { exit, last } = outcomeOf(`echo '6 passed, 1 failed, 0 skipped'; exit 1`)
  assert.equal([exit, last], [1, '6 passed, 1 failed, 0 skipped'])
})

test('a failed static check fails the run, and counts as one failure', () => {
  const { exit, last } = outcomeOf(`echo '7 passed, 0 failed, 0 skipped'`, 'true', `echo 'a lint error'; exit 2`)
  assert.equal([exit, last], [2, '0 passed, 1 failed, 0 skipped'])
})

test('a run that prints no counts fails', () => {
  const { exit, last } = outcomeOf(`echo 'all well'`)
  assert.equal([exit, last], [1, '0 passed, 1 failed, 0 skipped'])
})

test('a failed npm ci ends the run, and counts as one failure', () => {
  const { exit, last, out } = outcomeOf(`echo '7 passed, 0 failed, 0 skipped'`, 'exit 3')
  assert.equal([exit, last], [3, '0 passed, 1 failed, 0 skipped'])
  assert.not.match(out, '7 passed')
})

test.run()
