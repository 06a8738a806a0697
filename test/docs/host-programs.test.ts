/** Checks that the security model names the systemd units that quorate installs on hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from '../conventions/source-tree.ts'
import { parseTextArchive } from '../tools/text-archive.ts'
import { readPage } from './manual.ts'

const quorateUnit = /\bquorate-[a-z-]+@?\.(?:service|timer|path|socket)\b/g

const [, section = ''] = /^## What runs on the hosts\n([^]*?)^## /m.exec(readPage('docs/reference/security.md')) ?? []

const findUndocumented = (units: readonly string[]) =>
  [...new Set(units)].filter((unit) => !section.includes(`\`${unit}\``))

/** Leaves out drop-ins, and the units of `custom`, which are the user's. */
const goldenUnits = readSourceTree('renderers', /^renderers\/(?!custom\/)[^/]+\/golden\//)
  .flatMap(({ path, text }) => [...parseTextArchive(text, path).keys()])
  .flatMap((path) => /(?<=\/systemd\/system\/)[^/]+\.(?:service|timer|path|socket)$/.exec(path) ?? [])

/** The golden labs do not use every feature, and the host script writes units of its own. */
const sourceUnits = ['renderers', 'scripts']
  .flatMap((folder) => readSourceTree(folder, /\.(?:ts|sh|njk)$/))
  .flatMap(({ text }) => text.match(quorateUnit) ?? [])

test('the security model names every unit in the golden files', () => {
  assert.ok(goldenUnits.includes('quorate-acme.timer'), 'the search finds units')
  assert.equal(findUndocumented(goldenUnits), [])
})

test('the security model names every quorate unit in the source', () => {
  assert.ok(sourceUnits.includes('quorate-guard.service'), 'the search finds units')
  assert.equal(findUndocumented(sourceUnits), [])
})

test('the security model names no unit that does not exist', () => {
  const existing = new Set([...goldenUnits, ...sourceUnits])
  assert.equal(
    (section.match(quorateUnit) ?? []).filter((unit) => !existing.has(unit)),
    [],
  )
})

test.run()
