/** A test must be able to start every program that it detects, even for a user without /usr/sbin in PATH. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findSystemProgram } from './system-path.ts'
import { nodeTypeScriptArgs } from './typescript.ts'
import { testUnlessSkipped } from './unless.ts'

const it = testUnlessSkipped(findSystemProgram('ldconfig') === null ? 'ldconfig not installed' : null, test)

it("a program in /usr/sbin starts by its name, with an ordinary Debian user's PATH", () => {
  if (process.env['QUORATE_INNER_RUN'] === '1') return assert.is(spawnSync('ldconfig', ['--version']).status, 0)
  const args = [...nodeTypeScriptArgs(join(import.meta.dirname, '../run.ts')), 'tools/system-path']
  const env = { ...process.env, PATH: '/usr/local/bin:/usr/bin:/bin', QUORATE_INNER_RUN: '1' }
  const { status, stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' })
  assert.is(status, 0, stdout)
})

test.run()
