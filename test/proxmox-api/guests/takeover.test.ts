/** A new file with the VMID of the container notes, from made-up reports of a node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { applyGuestRenamesToFacts } from '../../../scripts/lib/hosts/state/guest-edits.ts'
import { addUncreatedGuests, type ExistenceInput } from '../../../scripts/lib/proxmox/guests/missing-guests.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { notesFile, releasedRecords, reportGuest, type StoredGuest } from '../../hosts/state/released-records.ts'

const render = (name: string, keys: object = {}) =>
  renderGuestLab({ 'guests/wiki.yaml': null, [`guests/${name}.yaml`]: notesFile(keys) })

const labs = {
  notes: render('notes'),
  forum: render('forum'),
  existing: render('forum', { create: { existing: true } }),
  withoutCreate: render('forum', { create: undefined }),
}

function isRefused(stored: StoredGuest, lab: keyof typeof labs, more: Partial<ExistenceInput> = {}, deployed?: object) {
  const target = labs[lab]
  const facts = applyGuestRenamesToFacts(reportGuest(stored, deployed), target)
  const input = { target, without: [], previousRoutes: {}, isCommitUnknown: false, ...more }
  try {
    addUncreatedGuests({ facts, unreachable: new Map(), reachableErrors: new Map() }, input)
    return false
  } catch (error) {
    if (!(error instanceof FailureError) || error.failure.code !== 'guest-conflict') throw error
    assert.match(error.message, /140.*notes[^]*existing: true/)
    return true
  }
}

const left = { runsAs: 'notes', marker: 'released notes' }

test('only the same name or "existing" takes over a guest that has left the lab', () => {
  const ways: readonly StoredGuest[] = [
    left,
    // The run that removed it was killed, or had --only.
    { runsAs: 'notes', marker: 'made notes' },
    { ...left, destroyed: releasedRecords.calledOff },
    { ...left, destroyed: releasedRecords.stopping },
  ]
  for (const stored of ways) {
    const verdicts = [isRefused(stored, 'forum'), isRefused(stored, 'notes'), isRefused(stored, 'existing')]
    assert.equal(verdicts, [true, false, false], JSON.stringify(stored))
  }
})

test('a file without "create", --without and a half-destroyed guest make no difference', () => {
  assert.ok(isRefused(left, 'withoutCreate'))
  assert.ok(isRefused(left, 'forum', { without: ['forum'] }))
  assert.ok(isRefused({ marker: 'released notes', destroyed: releasedRecords.removing }, 'forum'))
})

test('a guest that is in the deployed lab can be renamed', () => {
  assert.not(isRefused({ runsAs: 'notes', marker: 'made notes' }, 'forum', {}, labs.notes.hosts['pve1']))
  assert.not(isRefused(left, 'withoutCreate', { deployedVmids: [140] }))
  assert.not(isRefused(left, 'withoutCreate', {}, labs.withoutCreate.hosts['pve1']))
})

test('the VMID is free once the guest is gone', () => {
  assert.not(isRefused({ marker: 'released notes' }, 'forum'))
})

test.run()
