/**
 * For every invalid lab, the precompiled validators of a build report the same errors as those compiled from the
 * sources.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { freshBuild } from '../../scripts/build/build.js'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import type { runCli } from '../../scripts/quorate.ts'
import { recordingTerminal, plainCliHooks } from '../tools/recording-terminal.ts'
import { sampleCases } from '../tools/cases.ts'
import { withTempFolder } from '../tools/folders.ts'
import { brokenLabNames, brokenLabSources } from './broken-lab.ts'

test('the built package reports the same errors as the sources', async () => {
  const built = (await import(await freshBuild())) as { readonly runCli: typeof runCli }
  await withTempFolder(async (folder) => {
    for (const name of sampleCases(brokenLabNames, 3)) {
      const sources = brokenLabSources(name)
      if (sources.some(({ readError }) => readError !== undefined)) continue
      const lab = join(folder, name, 'lab')
      for (const { path, text } of sources) {
        mkdirSync(dirname(join(lab, path)), { recursive: true })
        writeFileSync(join(lab, path), text)
      }
      const { printed, terminal } = recordingTerminal()
      await built.runCli(['check', '--json', '--lab', lab], terminal, plainCliHooks)
      const { problems } = JSON.parse(printed.out) as { readonly problems: readonly Problem[] }
      const expected = parseAndValidateLab(sources, 'lab', renderers).problems
      // The lab's requirements are checked at a later stage.
      const errors = (all: readonly Problem[]) =>
        all.filter(({ severity, rule }) => severity === 'error' && rule !== 'must-fails')
      assert.equal(errors(problems), errors(expected), name)
    }
  })
})

test.run()
