import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { fullHostShellScript } from '../../scripts/lib/host-script/host-script.ts'
import { simulatedProgramsFolder } from '../../scripts/lib/simulator/lab.ts'
import { withoutComments } from '../../scripts/build/text-files.js'
import { isExhaustiveRun } from '../tools/cases.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { createTempFolder } from '../tools/folders.ts'
import { readSourceTree, repositoryRoot } from './source-tree.ts'

const missing = spawnSync('shellcheck', ['--version']).error !== undefined
const shellcheckTest = testUnlessSkipped(missing ? 'shellcheck is not installed' : null, test)
const simulatedFolder = relative(repositoryRoot, simulatedProgramsFolder)
const simulated = readSourceTree(simulatedFolder).filter(({ text }) => /^#!.*sh\n/.test(text))
const ends = ['scripts', 'renderers', '.github', 'test'].flatMap((folder) => readSourceTree(folder, /\.sh$/))
/** These files form one script and are checked together, because one part reads variables that another sets. */
const isPart = ({ path }: { readonly path: string }) => /^scripts\/.*\/host-script\//.test(path)
const upkeepParts = ends.filter(({ path }) => /\/upkeep\/(ceph-daemons|kernel-trial-boot|upkeep)\.sh$/.test(path))
const appParts = ends.filter(({ path }) => /^renderers\/(apps\/program|shared\/applications)\//.test(path))
const scripts = [
  ...ends.filter((file) => !isPart(file) && !upkeepParts.includes(file) && !appParts.includes(file)),
  ...simulated.filter(({ path }) => !path.endsWith('.sh')),
  ...readSourceTree('.ci'),
]
const isPlayed = (path: string) => path.startsWith(`${simulatedFolder}/`)
const placeOf = ({ text }: { readonly text: string }) => fullHostShellScript.indexOf(withoutComments(text))
const parts = ends.filter(isPart).toSorted((a, b) => placeOf(a) - placeOf(b))
const folder = createTempFolder()
const hostSide = join(folder, 'host-side.sh')
writeFileSync(hostSide, parts.map(({ text }) => text).join('\n'))
const upkeep = join(folder, 'upkeep.sh')
writeFileSync(upkeep, upkeepParts.map(({ text }) => text).join('\n'))
const appProgram = join(folder, 'quorate-app.sh')
writeFileSync(appProgram, appParts.map(({ text }) => text).join('\n'))

const withSources = ['--external-sources', '--source-path', 'SCRIPTDIR']
/**
 * Following the same sourced files for every simulated program takes most of the time, so only the nightly run checks
 * their variables.
 */
const ofSimulated = isExhaustiveRun ? withSources : ['--exclude', 'SC1091,SC2034,SC2154']

/** The shellcheck output for scripts in one shell dialect. Empty if there are no findings. */
function findings(shell: 'sh' | 'bash', paths: readonly string[], how = withSources): string {
  const words = ['--shell', shell, ...how, ...paths]
  const { stdout, stderr } = spawnSync('shellcheck', words, { cwd: repositoryRoot, encoding: 'utf8' })
  return stdout + stderr
}

for (const shell of ['sh', 'bash'] as const) {
  shellcheckTest(`every script for ${shell} passes shellcheck`, () => {
    const isBash = (text: string) =>
      /^#!\/usr\/bin\/env bash|^# shellcheck shell=bash$/m.test(text.split('\n', 2).join('\n'))
    const paths = scripts.filter(({ text }) => isBash(text) === (shell === 'bash')).map(({ path }) => path)
    assert.ok(paths.length > 0)
    const [played, real] = [paths.filter(isPlayed), paths.filter((path) => !isPlayed(path))]
    assert.is(findings(shell, shell === 'sh' ? [...real, hostSide, upkeep, appProgram] : real), '')
    if (played.length > 0) assert.is(findings(shell, played, ofSimulated), '')
  })
  shellcheckTest(`shellcheck reports an unquoted variable in a ${shell} script`, () => {
    writeFileSync(join(folder, 'planted.sh'), '#!/bin/sh\nrm -rf $1/bin\n')
    assert.match(findings(shell, [join(folder, 'planted.sh')]), 'SC2086')
  })
}

test('the checked scripts include the host script, the simulated programs and .ci/run', () => {
  const paths = scripts.map(({ path }) => path)
  assert.equal(
    parts.filter((part) => placeOf(part) < 0).map(({ path }) => path),
    [],
  )
  assert.is(parts.map(({ text }) => withoutComments(text)).join('\n').length, fullHostShellScript.length)
  assert.is(upkeepParts.length, 3)
  assert.ok(appParts.length > 0)
  assert.ok(paths.includes('.ci/run'))
  assert.ok(simulated.length > 0)
})

test.run()
