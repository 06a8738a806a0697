import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../scripts/lib/bundle/write-bundles.ts'
import { assertContract } from '../contracts/contract.ts'
import { sampleFile, sampleHost, sampleLab, samplePart, toyRenderer } from './sample.ts'
import { expectFailureMessage, assertRefused } from '../tools/assert-refused.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('writing bundles')

function rendering(hosts: readonly string[], path = '/etc/toy/a'): LabRendering {
  const text = ['password ', { secret: 'toy', kind: 'text', half: 'whole' } as const, '\n']
  return renderLab(
    sampleLab(hosts.map((name) => sampleHost(name))),
    [toyRenderer(() => [samplePart('toy', [sampleFile(path, text)])])],
    {},
  ).rendering
}

test('every host gets a folder with its files and its manifest, with placeholders for secrets', async ({ folder }) => {
  const out = join(folder, 'deep', 'out')
  assert.is(await writeHostBundlesToFolder(rendering(['n1', 'n2']), out), 2)
  assert.is(await readFile(join(out, 'n2', 'etc/toy/a'), 'utf8'), 'password <secret toy>\n')
  assertContract('manifest', JSON.parse(await readFile(join(out, 'n1', 'manifest.json'), 'utf8')))
})

test('writing again removes the hosts and files that are no longer rendered', async ({ folder }) => {
  const out = join(folder, 'out')
  await writeHostBundlesToFolder(rendering(['n1', 'n2'], '/etc/old'), out)
  await writeHostBundlesToFolder(rendering(['n1']), out)
  assert.equal((await readdir(out)).toSorted(), ['.quorate-bundles.json', 'n1'])
  assert.equal(await readdir(join(out, 'n1', 'etc')), ['toy'])
})

test('a folder with foreign files is refused and left unchanged', async ({ folder }) => {
  await writeFile(join(folder, 'letter.txt'), 'mine')
  assert.match(await expectFailureMessage(writeHostBundlesToFolder(rendering(['n1']), folder)), /letter\.txt/)
  assert.equal(await readdir(folder), ['letter.txt'])
  const out = join(folder, 'out')
  await writeHostBundlesToFolder(rendering(['n1']), out)
  await mkdir(join(out, 'n3'))
  assert.match(await expectFailureMessage(writeHostBundlesToFolder(rendering(['n1']), out)), /"n3"/)
  assert.ok((await readdir(out)).includes('n1'))
})

test('a forged marker file cannot cause deletions outside the folder', async ({ folder }) => {
  const out = join(folder, 'out')
  await mkdir(out)
  await writeFile(join(folder, 'keep'), 'mine')
  await writeFile(join(out, '.quorate-bundles.json'), JSON.stringify({ hosts: ['../keep', '..', '.', '', 3] }))
  await writeHostBundlesToFolder(rendering(['n1']), out)
  assert.is(await readFile(join(folder, 'keep'), 'utf8'), 'mine')
})

test('a symlink in place of a host folder is removed or refused, but never followed', async ({ folder }) => {
  const out = join(folder, 'out')
  const outside = join(folder, 'outside')
  await mkdir(outside)
  await writeHostBundlesToFolder(rendering(['n1']), out)
  await rm(join(out, 'n1'), { recursive: true })
  await symlink(outside, join(out, 'n1'))
  await writeHostBundlesToFolder(rendering(['n1']), out)
  assert.equal(await readdir(outside), [])
  await symlink(outside, join(out, 'n2'))
  await expectFailureMessage(writeHostBundlesToFolder(rendering(['n1', 'n2']), out))
  assert.equal(await readdir(outside), [])
})

for (const path of ['/../outside', '/etc/../../outside', 'etc/a', '/etc//a', '/manifest.json', '/a\0b']) {
  test(`an untrusted rendering with the path ${JSON.stringify(path)} is refused before anything is written`, async ({
    folder,
  }) => {
    const legal = rendering(['n1'])
    const hostile = JSON.parse(
      JSON.stringify(legal).replace('"/etc/toy/a"', () => JSON.stringify(path)),
    ) as LabRendering
    await expectFailureMessage(writeHostBundlesToFolder(hostile, join(folder, 'out')))
    assert.equal(await readdir(folder), [])
  })
}

test('an untrusted rendering whose host name is a path is refused', async ({ folder }) => {
  const hostile = JSON.parse(JSON.stringify(rendering(['n1'])).replaceAll('"n1"', '"../n1"')) as LabRendering
  await assertRefused(writeHostBundlesToFolder(hostile, join(folder, 'out')), 'unsafe-path', ['"../n1"'], 2)
})

test.run()
