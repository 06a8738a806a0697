import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importFromFiles } from './found-lab.ts'
import { handConfiguredFiles } from './hand-made.ts'
import { checkedInventoryText } from './shown.ts'
import { assertGolden } from '../tools/golden.ts'

test('a lab that was set up by hand is understood: what the services would write another way stays as it was found', () => {
  const inventory = importFromFiles(handConfiguredFiles())
  const sources = inventory.sources.map(({ path, text }) => `== ${path}\n${text}`).join('')
  assertGolden('inventory/hand-made.txt', checkedInventoryText(inventory) + sources)
  assert.equal([...new Set(inventory.definition.problems.map(({ rule }) => rule))], ['as-found', 'slow-takeover'])
})

test.run()
