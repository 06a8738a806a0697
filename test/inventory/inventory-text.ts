import * as assert from 'uvu/assert'
import type { LabImportResult } from '../../scripts/lib/inventory/inventory.ts'
import { buildImportJsonOutput, formatLabImportReport } from '../../scripts/lib/review/text/import-text.ts'
import { assertContract } from '../contracts/contract.ts'

/**
 * Returns the report that the user sees. Asserts that the output contains no secrets, because only SOPS may receive
 * them.
 */
export function checkedInventoryText(inventory: LabImportResult): string {
  const unset = inventory.secrets.slice(0, 2).map((secret) => ({ secret, why: 'the program "sops" is not installed' }))
  const document = buildImportJsonOutput('lab', inventory, { encrypted: [], unset })
  assertContract('inventory', document)
  const printed = JSON.stringify(document) + JSON.stringify(inventory.sources)
  for (const { value } of inventory.seenSecrets) assert.not.match(printed, value.split('\n')[1] ?? value)
  assert.not.match(printed, 'hunter22')
  return formatLabImportReport(document, false)
}
