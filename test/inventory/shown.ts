import * as assert from 'uvu/assert'
import type { Inventory } from '../../scripts/lib/inventory/inventory.ts'
import { inventoryDocument } from '../../scripts/lib/review/inventory-document.ts'
import { inventoryText } from '../../scripts/lib/review/text/inventory-text.ts'
import { assertContract } from '../contracts/contract.ts'

/** What a person gets, without the secrets, which are for SOPS alone. */
export function shown(inventory: Inventory): string {
  const unset = inventory.secrets.slice(0, 2).map((secret) => ({ secret, why: 'the program "sops" is not installed' }))
  const document = inventoryDocument('lab', inventory, { kept: [], unset })
  assertContract('inventory', document)
  const printed = JSON.stringify(document) + JSON.stringify(inventory.sources)
  for (const { value } of inventory.hidden) assert.not.match(printed, value.split('\n')[1] ?? value)
  assert.not.match(printed, 'hunter22')
  return inventoryText(document, false)
}
