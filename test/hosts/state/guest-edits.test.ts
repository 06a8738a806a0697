import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { applyGuestRenamesToFacts, collectGuestRenames } from '../../../scripts/lib/hosts/state/guest-edits.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { formatLabFiles, initialLab } from '../../deployment/histories/lab-model.ts'

/** The container wiki (110) is deployed and becomes "docs". The removed guest 200 returns as "archive". */
function listRenames(name: string, recordedName: string, keys: object = { existing: true }) {
  const manifest = renderLabFiles(formatLabFiles(initialLab)).hosts['pve1']
  const guests = [{ vmid: 200, name, recordedName, recordedState: 'made' }]
  const facts = new Map([['pve1', { host: 'pve1', manifest, guests }]])
  const target = { hosts: { docs: {}, archive: {} }, guests: { docs: { vmid: 110 }, archive: { vmid: 200, ...keys } } }
  return Object.fromEntries(collectGuestRenames(applyGuestRenamesToFacts(facts as never, target as never)))
}

test('a removed guest is known by the name in its creation record, as long as it has that name', () => {
  assert.equal(listRenames('old', 'old'), { wiki: 'docs', old: 'archive' })
  assert.equal(listRenames('other', 'old'), { wiki: 'docs' })
})

test('only a file with "existing" renames a removed guest', () => {
  assert.equal(listRenames('old', 'old', {}), { wiki: 'docs' })
})

test('a name that a removed and a deployed guest share belongs to the deployed one', () => {
  assert.equal(listRenames('wiki', 'wiki'), { wiki: 'docs' })
})

test.run()
