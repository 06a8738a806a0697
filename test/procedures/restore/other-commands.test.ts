/** `restore`, `restore-test` and `rebuild` meet what another command has left on the nodes. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { rebuildLab } from '../../../scripts/lib/procedures/restore/rebuild.ts'
import type { RecoveryTools } from '../../../scripts/lib/procedures/restore/recovery.ts'
import type { RestoreTestResult } from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { runRestoreTestCommand } from '../../../scripts/commands/restore-test.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { maintenanceRecord } from '../maintenance/record.ts'
import { withBackedUpLab } from './recovery-bench.ts'

test('a rebuild stops if a guest has appeared before it takes the lease', () => {
  const empty = { nodes: ['pve1'], guests: [], foreign: [] }
  const tools: RecoveryTools = {
    survey: () => Promise.resolve(empty),
    deploy: () => Promise.resolve(0),
    onNodes: (work) => work({} as never, { ...empty, foreign: [{ vmid: 140, node: 'pve1' } as never] }),
  }
  const request = { apply: true, offForGood: true, createEmpty: [], archives: [] }
  return assertRefused(rebuildLab(tools, request), 'node-has-guests', ['140 on pve1'])
})

test('no backup is restored or started on a node in maintenance', () =>
  withBackedUpLab(async (bench) => {
    for (const node of ['pve1', 'pve2'])
      bench.write(node, 'var/lib/quorate/maintenance', JSON.stringify({ ...maintenanceRecord, node: 'pve2' }))
    const positionals = ['shop']
    const tested = await bench.run(runRestoreTestCommand, { positionals })
    const { guests } = tested.document as { readonly guests: readonly RestoreTestResult[] }
    assertFailure(guests[0]!.failure, 'node-in-maintenance', ['pve2'])

    bench.sh('pve2', 'qm stop 120')
    bench.write('pve2', 'etc/pve/quorate/recovery/120', '{"state":"stopped"}\n')
    assert.equal((await bench.restore({ positionals })).results, ['shop node-in-maintenance'])

    bench.sh('pve2', 'qm destroy 120; rm etc/pve/quorate/recovery/120')
    const { exit, results } = await bench.restore({ positionals })
    assert.equal([exit, results, bench.readVolumes('pve2')], [4, ['shop node-in-maintenance'], []])
  }))

test.run()
