/** What the commands advise for a host that is down for maintenance. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withBackedUpLab } from '../../procedures/restore/recovery-bench.ts'
import { maintenanceRecord } from '../../procedures/maintenance/record.ts'
import { runCommandLine } from '../../deployment/labs/cli-lab.ts'

for (const command of ['release', 'restore'])
  test(`${command} names the maintenance of a node that is off`, () =>
    withBackedUpLab(async (bench) => {
      bench.write('pve2', 'var/lib/quorate/maintenance', JSON.stringify({ ...maintenanceRecord, down: ['wiki'] }))
      bench.sh('pve1', 'pct stop 110')
      await bench.hosts.node('pve1').kill()
      const lab = join(bench.folders.repository, 'lab')
      const { exit, note } = await runCommandLine(bench.transport, `${command} wiki --lab ${lab}`)
      assert.is(exit, 4, note)
      assert.match(note.replace(/\s+/g, ' '), 'pve1 is in maintenance, so run "quorate maintenance end pve1 --apply"')
    }))

test.run()
