import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertContract } from '../../contracts/contract.ts'
import type { LabEdit } from '../edited-lab.ts'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const file = 'nodes/n4.yaml'
const node = `title: Server 4
id: 4
addresses:
  public:
    port: eno1
    address: 192.0.2.24/24
    gateway: 192.0.2.1
  cluster: 10.7.0.14
`
const comes: LabEdit = [file, null, node]
const goes: LabEdit = [file, node, null]

const cases: readonly (readonly [what: string, base: readonly LabEdit[], edit: LabEdit, fewest: number])[] = [
  ['a fourth node is added, and at least three votes stay up', [], comes, 3],
  ['the fourth node is removed, and at least three votes stay up', [comes], goes, 3],
]
for (const [what, base, edit, fewest] of cases) {
  twinTest(what, () =>
    withLabRepository(
      'test/labs/trio',
      [edit],
      async (folder) => {
        const { exit, report, log } = await runRehearseCommand(folder)
        assertContract('rehearsal', report)
        assert.equal(report.violations, [], log.slice(-3000))
        assert.is(exit, 0)
        assert.is(report.deployment.exit, 0)
        assert.ok(
          (report.groups.find(({ id }) => id === 'corosync')?.fewest ?? 0) >= fewest,
          JSON.stringify(report.groups),
        )
        assert.equal(rehearsalLeftovers(), [])
      },
      base,
    ),
  )
}

test.run()
