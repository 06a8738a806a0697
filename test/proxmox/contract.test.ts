/** The contract table on Proxmox VE's real programs. QUORATE_CONTRACT=backups,node selects sections. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import guestAgent from './contract/guest-agent.py'
import realSetUp from './contract/real.sh'
import { runSection, type ContractTarget } from './contract/runner.ts'
import { selectedSections } from './contract/table.ts'
import { bootNodes, templateVolume } from './harness/nodes.ts'

const sections = selectedSections()
const nodes = await bootNodes(sections.every((section) => section.nodes === 'one') ? 1 : 2)

const prelude = `${realSetUp.text}
address1=192.0.2.11 address2=192.0.2.12 template=${templateVolume}
guest_agent=${Buffer.from(guestAgent.text).toString('base64')}`
const target: ContractTarget = { name: 'real', prelude, run: (node, script) => nodes.run(node, `set +e\n${script}`) }

for (const section of sections) {
  test(`${section.name}: ${section.rows.length} rows`, async () => {
    const began = performance.now()
    const differences = await runSection(target, section)
    process.stdout.write(`${section.name}: ${Math.round((performance.now() - began) / 1000)} s\n`)
    assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
  })
}

test.after(() => nodes.twin.close())
test.run()
