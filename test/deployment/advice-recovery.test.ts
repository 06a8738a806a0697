/** Advice after a lost node, a Ceph daemon that stays down, and a refused call. Ceph is a test double. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { refusedCallError } from '../../scripts/lib/hosts/call-errors.ts'
import type { ReplacementPlan } from '../../scripts/lib/procedures/replace-node.ts'
import {
  buildNodeReplacementJsonOutput,
  formatNodeReplacementReport,
} from '../../scripts/lib/review/text/replacement-text.ts'
import { useAndClose } from '../tools/closing.ts'
import { createCephUpkeepHosts } from '../procedures/upkeep/ceph-hosts.ts'

test('the advice for a refused host call names no specific command, because any command can cause it', () => {
  const { failure } = refusedCallError('n1', 'start a task', { code: 'busy', text: 'a task is running' })
  assert.is(failure.next, 'fix the reported problem and run the command again')
})

test('the restore that replace suggests leaves out a guest without a backup', () => {
  const lostGuest = (id: string, volume?: string) =>
    ({
      id,
      kind: 'lxc',
      name: '',
      recoverability: { kind: 'lost', storage: 'local-lvm' },
      from: `nodes/pve2/lxc/${id}.conf`,
      to: `replaced/pve2/lxc/${id}.conf`,
      backup: volume === undefined ? null : { volume, node: null },
    }) as const
  const plan = {
    membership: { node: 'pve2', state: 'taken', onlineNodes: ['pve1'] },
    guests: [lostGuest('110', 'nas:backup/wiki.tar.zst'), lostGuest('120')],
    queryErrors: [],
    without: [],
    labGuests: new Map(Object.entries({ 110: 'wiki', 120: 'shop' })),
  } as unknown as ReplacementPlan
  const report = formatNodeReplacementReport(buildNodeReplacementJsonOutput('small', plan, { deployment: 0 }))
  assert.match(report, 'next, run: quorate restore wiki --apply\n')
  assert.match(report, 'no backup was found; to see your options, run: quorate restore shop (')
  const offline = buildNodeReplacementJsonOutput(
    'small',
    { ...plan, queryErrors: ['"nas" is disabled'] },
    { deployment: 0 },
  )
  assert.match(offline.guests[1]?.next ?? '', 'its disks are lost, and its backups are unknown')
})

test('if an OSD stays down and noout cannot be unset, the advice states the risk and how to clear the flag', () =>
  useAndClose(Promise.resolve(createCephUpkeepHosts({ 'ceph-osd': '1.1' })), async (hosts) => {
    const { run, ceph, hooks, progress } = hosts
    hooks.afterInterruption = (what) => {
      if (what !== 'pve1 osd') return
      ceph.breakDaemon('osd.0')
      ceph.hang('osd unset-group')
    }
    assert.match((await run()).failure?.next ?? '', /Ceph may then stop[^;]*--accept-outage ceph\.data;/)
    assert.match(progress.join('\n'), 'the next run removes it or says how to')
    hooks.afterInterruption = () => {}
    ceph.stopHanging()
    ceph.repairDaemon('osd.0')
    assert.match(JSON.stringify(await run({ apply: false })), 'ceph osd unset-group noout osd.1')
    assert.equal(ceph.listNoout(), ['osd.0', 'osd.1'])
    ceph.unsetNoout('osd.1')
    assert.equal([(await run({ only: ['pve1'] })).failure, ceph.listNoout()], [null, []])
  }))

test.run()
