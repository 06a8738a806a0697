import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers as own } from '../../renderers/index.ts'
import { loadServiceRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { freshBuild } from '../../scripts/build/build.js'
import type { runCli } from '../../scripts/quorate.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'

/** Creates a repository with this registry, or without one if it is null. */
function repository(registry: string | null): string {
  const folder = createTempFolder()
  symlinkSync(join(quoratePackageRoot, 'node_modules'), join(folder, 'node_modules'))
  if (registry === null) return folder
  rmSync(join(folder, 'node_modules'))
  mkdirSync(join(folder, 'node_modules'))
  mkdirSync(join(folder, 'renderers'))
  writeFileSync(join(folder, 'renderers/index.ts'), registry)
  writeFileSync(join(folder, 'renderers/motd.njk'), 'hello {{ name }}\n')
  return folder
}

const motd = `import { noEffect } from 'quorate/renderer'
import file from './motd.njk'
export const renderers = [{ service: 'motd', effect: noEffect, file }]`

test("the built-in renderers are used in quorate's repository, and in one without a registry", async () => {
  assert.is(await loadServiceRenderers(quoratePackageRoot), own)
  assert.is(await loadServiceRenderers(repository(null)), own)
})

/** Returns the renderers that a build loads for a repository. Only a build has the modules that a registry imports. */
async function loadedByBuild(registry: string): Promise<unknown> {
  const folder = repository(`${registry}\nglobalThis.loaded = renderers`)
  writeFileSync(join(folder, 'package.json'), '{}')
  const built = (await import(await freshBuild())) as { readonly runCli: typeof runCli }
  await built.runCli(['check', '--lab', join(folder, 'lab')], recordingTerminal().terminal, plainCliHooks)
  return (globalThis as { loaded?: unknown }).loaded
}

test("a repository's registry replaces the built-in one, and can import templates and quorate/renderer", async () => {
  const loaded = JSON.parse(JSON.stringify(await loadedByBuild(motd))) as unknown
  const effect = { acts: [], interrupts: [], maxSeconds: 0 }
  const file = { name: 'renderers/motd.njk', text: 'hello {{ name }}\n' }
  assert.equal(loaded, [{ service: 'motd', effect, file }])
})

test('an import that quorate/renderer lacks is refused with its name and a pointer to the changelog', async () => {
  const folder = repository(motd.replaceAll('noEffect', 'quiet'))
  writeFileSync(join(folder, 'package.json'), '{}')
  const launcher = join(quoratePackageRoot, 'scripts/launcher.js')
  const { status, stderr } = spawnSync(process.execPath, [launcher, 'check'], { cwd: folder, encoding: 'utf8' })
  assert.is(status, 1, stderr)
  assert.match(stderr, /'quiet'[^]*CHANGELOG\.md/)
})

test("quorate/renderers in a registry resolves to the running build's list", async () => {
  const built = (await import(new URL('renderers.js', await freshBuild()).href)) as { readonly renderers: unknown }
  assert.is(await loadedByBuild(`import { renderers } from 'quorate/renderers'\nexport { renderers }`), built.renderers)
})

test('a changed registry is rebuilt, an unchanged one is cached, and no partial file remains', async () => {
  const folder = repository(`export const renderers = [{ service: 'one' }]`)
  await Promise.all([loadServiceRenderers(folder), loadServiceRenderers(folder)])
  writeFileSync(join(folder, 'renderers/index.ts'), `export const renderers = [{ service: 'two' }]`)
  const [two] = await loadServiceRenderers(folder)
  assert.is(two?.service, 'two')
  const kept = readdirSync(join(folder, 'node_modules/.cache/quorate'))
  assert.is(kept.length, 2)
  assert.ok(kept.every((name) => /^renderers-[0-9a-f]{16}\.mjs$/.test(name)))
})

const unusable: readonly (readonly [what: string, registry: string, says: string])[] = [
  ['does not parse', 'export const renderers = [', 'renderers/index.ts:1'],
  ['imports a missing file', `import './gone.ts'\nexport const renderers = []`, './gone.ts'],
  ['exports no list', 'export const services = []', 'does not export an array named "renderers"'],
  ['throws', `throw new Error('on purpose')`, 'on purpose'],
]

for (const [what, registry, says] of unusable) {
  test(`a registry that ${what} is refused with its path and the reason`, async () => {
    const folder = repository(registry)
    try {
      await loadServiceRenderers(folder)
      assert.unreachable('it was accepted')
    } catch (error) {
      assert.instance(error, FailureError)
      const { failure, exit } = error as FailureError
      assert.is(exit, 1)
      assert.match(failure.what, says)
      assert.is(failure.where, join(folder, 'renderers/index.ts'))
    }
  })
}

test.run()
