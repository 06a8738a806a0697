/** Runs the contract table on the shipped test doubles. `npm run test:proxmox` runs the same rows on the real programs. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runSection, type ContractTarget } from '../../proxmox/contract/runner.ts'
import { selectedSections } from '../../proxmox/contract/table.ts'
import { namespaceNodesTest } from '../../rehearsal/namespaces/nodes.ts'
import { withRehearsalNodes } from './rehearsal.ts'
import { withSimulatedHosts } from './simulated.ts'

async function assertContract(target: ContractTarget): Promise<void> {
  const differences: string[] = []
  for (const section of selectedSections()) differences.push(...(await runSection(target, section)))
  assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
}

test('simulated hosts behave as the contract table says', () => withSimulatedHosts(assertContract))

namespaceNodesTest('the nodes of a rehearsal behave as the contract table says', () =>
  withRehearsalNodes(assertContract),
)

test.run()
