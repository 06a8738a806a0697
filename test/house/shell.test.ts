import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hostScript } from '../../scripts/lib/deployment/host-script/host-script.ts'
import { withoutComments } from '../../scripts/build/text-files.js'
import { filesBelow, top } from './source-tree.ts'

const missing = spawnSync('shellcheck', ['--version']).error !== undefined
const simulated = filesBelow('scripts/lib/twin/embedded/bin').filter(({ text }) => /^#!.*sh\n/.test(text))
const ends = ['scripts', 'renderers', '.github', 'test'].flatMap((folder) => filesBelow(folder, /\.sh$/))
/** Parts of one script, which is looked at as a whole: what one sets, another reads. */
const isPart = ({ path }: { readonly path: string }) => path.startsWith('scripts/lib/deployment/host-script/')
const scripts = [
  ...ends.filter((file) => !isPart(file)),
  ...simulated.filter(({ path }) => !path.endsWith('.sh')),
  ...filesBelow('.ci'),
]
const placeOf = ({ text }: { readonly text: string }) => hostScript.indexOf(withoutComments(text))
const parts = ends.filter(isPart).toSorted((a, b) => placeOf(a) - placeOf(b))
const folder = mkdtempSync(join(tmpdir(), 'quorate-shell-'))
test.after(() => rmSync(folder, { recursive: true, force: true }))
const hostSide = join(folder, 'host-side.sh')
writeFileSync(hostSide, parts.map(({ text }) => text).join('\n'))

/** What shellcheck says of scripts in one shell; empty when it is content. */
function findings(shell: 'sh' | 'bash', paths: readonly string[]): string {
  const words = ['--shell', shell, '--external-sources', '--source-path', 'SCRIPTDIR', ...paths]
  const { stdout, stderr } = spawnSync('shellcheck', words, { cwd: top, encoding: 'utf8' })
  return stdout + stderr
}

for (const shell of ['sh', 'bash'] as const) {
  const title = `every script for ${shell} passes shellcheck`
  if (missing) {
    test.skip(`${title} (shellcheck is not installed here)`, () => {})
    continue
  }
  test(title, () => {
    const isBash = (text: string) => text.startsWith('#!/usr/bin/env bash')
    const paths = scripts.filter(({ text }) => isBash(text) === (shell === 'bash')).map(({ path }) => path)
    assert.ok(paths.length > 0)
    assert.is(findings(shell, shell === 'sh' ? [...paths, hostSide] : paths), '')
  })
  test(`a script for ${shell} with a fault does not pass`, () => {
    writeFileSync(join(folder, 'planted.sh'), '#!/bin/sh\nrm -rf $1/bin\n')
    assert.match(findings(shell, [join(folder, 'planted.sh')]), 'SC2086')
  })
}

test('no script is overlooked: the host side, the simulated programs and .ci/run are among them', () => {
  const paths = scripts.map(({ path }) => path)
  assert.equal(
    parts.filter((part) => placeOf(part) < 0).map(({ path }) => path),
    [],
  )
  assert.ok(paths.includes('.ci/run'))
  assert.ok(simulated.length > 0)
})

test.run()
