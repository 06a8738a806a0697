/** The state of a guest, from records as 0.3.0 wrote them. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { haWatchdogRisk } from '../../../renderers/proxmox/ha/watchdog.ts'
import { isRiskOfReturningGuest } from '../../../scripts/lib/deploy/refusals/outages.ts'
import { listGuestsToCreateEmpty, listReturningGuests } from '../../../scripts/lib/hosts/open-work/destructions.ts'
import { indexGuestStates } from '../../../scripts/lib/hosts/state/guest-state.ts'
import { addUncreatedGuests } from '../../../scripts/lib/proxmox/guests/missing-guests.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import {
  destroyedAt,
  finalBackup,
  notesFile,
  releasedRecords,
  reportGuest,
  type StoredGuest,
} from './released-records.ts'

const { notBegun, stopping, calledOff, removing, destroyed, restored, waived, recreated } = releasedRecords
const target = renderGuestLab({ 'guests/wiki.yaml': null, 'guests/notes.yaml': notesFile() })
const managed = { runsAs: 'notes', marker: 'made notes' }
const recovery = (state: string, backup = finalBackup) => JSON.stringify({ state, backup })
const olderBackup = finalBackup.replace('11-20', '11-19')

/** The records, the state with the stage of its destruction, and what a deployment with the guest's file does first. */
const cases: readonly (readonly [StoredGuest, string, ('returns' | 'is created empty')?])[] = [
  [{ runsAs: 'notes' }, 'unrecorded'],
  [{ marker: 'making notes' }, 'creating'],
  [{ runsAs: 'notes', marker: 'stopped notes' }, 'creating'],
  [managed, 'managed'],
  [{ marker: 'made notes' }, 'lost'],
  [{ runsAs: 'notes', marker: 'released notes' }, 'left'],
  [{ marker: 'made notes', recovery: recovery('restoring') }, 'restoring'],
  [{ ...managed, recovery: 'damaged' }, 'restoring'],
  [{ ...managed, recovery: recovery('started') }, 'restored'],
  [{ runsAs: 'notes', recovery: '{"state":"missing"}' }, 'restored'],
  [{ ...managed, recovery: recovery('done') }, 'managed'],

  [{ ...managed, destroyed: notBegun }, 'managed not-begun'],
  [{ runsAs: 'notes', marker: 'released notes', destroyed: calledOff }, 'left called-off'],
  [{ ...managed, destroyed: restored }, 'managed restored'],
  [{ ...managed, destroyed: recreated }, 'managed recreated'],
  [{ ...managed, destroyed: restored, recovery: '{"state":"empty","emptySince":1795200000}' }, 'managed recreated'],
  [{ marker: 'made notes', destroyed: restored }, 'lost restored'],

  [{ ...managed, destroyed: stopping }, 'destroying stopping', 'returns'],
  [{ marker: 'released notes', destroyed: removing }, 'destroying removing', 'returns'],
  [{ destroyed }, 'destroyed destroyed', 'returns'],
  [{ destroyed: waived }, 'destroyed destroyed', 'is created empty'],
  [{ destroyed: '{"state":' }, 'destroyed destroyed'],
  [{ runsAs: 'notes', destroyed }, 'reappeared destroyed'],
  [{ runsAs: 'notes', marker: 'making notes', destroyed: waived }, 'creating recreated'],
  [{ ...managed, destroyed }, 'managed restored'],
  [{ marker: 'made notes', destroyed: waived }, 'lost recreated'],

  [{ destroyed, recovery: recovery('missing') }, 'restoring destroyed', 'returns'],
  [{ ...managed, destroyed, recovery: recovery('stopped') }, 'returning destroyed', 'returns'],
  [{ ...managed, destroyed: restored, recovery: recovery('stopped') }, 'returning restored', 'returns'],
  [
    { runsAs: 'notes', destroyed, recovery: recovery('restoring', finalBackup.replace('safe', 'vault')) },
    'returning destroyed',
    'returns',
  ],
  [{ ...managed, destroyed, recovery: recovery('stopped', olderBackup) }, 'restoring destroyed'],
]

test('every combination of records has one state, and the four meanings of "returned" are distinct', () => {
  for (const [stored, expected] of cases) {
    const { kind, destruction } = indexGuestStates(reportGuest(stored)).get(140)!
    assert.is([kind, destruction?.stage].join(' ').trim(), expected, JSON.stringify(stored))
  }
})

test('the state decides whether a deployment restores a guest, or creates it empty', () => {
  for (const [stored, , action] of cases) {
    const facts = reportGuest(stored)
    const actions = [
      ...listReturningGuests(facts, { target }).map(() => 'returns'),
      ...listGuestsToCreateEmpty(facts, { target }).map(() => 'is created empty'),
    ]
    assert.equal(actions, action === undefined ? [] : [action], JSON.stringify(stored))
  }
})

test('a guest that has returned and is lost later is not replaced with an empty one', async () => {
  for (const record of [notBegun, calledOff, restored, recreated, waived]) {
    const facts = reportGuest({ marker: 'made notes', destroyed: record })
    const input = { target, without: [], previousRoutes: {}, isCommitUnknown: false }
    const inspection = { facts, unreachable: new Map(), reachableErrors: new Map() }
    await assertRefused(() => addUncreatedGuests(inspection, input), 'guest-missing', ['notes'])
  }
})

test('a returning guest brings a risk back for the period that the risk states', () => {
  const isAccepted = (risk: object, days: number) =>
    isRiskOfReturningGuest(
      { ...haWatchdogRisk, ...risk },
      { facts: reportGuest({ destroyed }), target },
      Date.parse(destroyedAt) + days * 86_400_000,
    )
  assert.equal([isAccepted({}, 13), isAccepted({}, 14), isAccepted({ id: 'other' }, 1)], [true, false, false])
  assert.equal([isAccepted({ periodDays: 3 }, 2), isAccepted({ periodDays: 3 }, 4)], [true, false])
})

test.run()
