import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importFromFiles } from './import-from-files.ts'
import { handConfiguredFiles } from './hand-configured-files.ts'
import { checkedInventoryText } from './inventory-text.ts'
import { assertGolden } from '../tools/golden.ts'

test('a manually configured lab is imported, and files that would render differently are kept as found', () => {
  const inventory = importFromFiles(handConfiguredFiles())
  const sources = inventory.sources.map(({ path, text }) => `== ${path}\n${text}`).join('')
  assertGolden('inventory/hand-made.txt', checkedInventoryText(inventory) + sources)
  assert.equal([...new Set(inventory.definition.problems.map(({ rule }) => rule))], ['as-found'])
})

test.run()
