/** Tests the files rendered for Proxmox VE, which skips entries that it cannot parse. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { parseSharedEntries } from '../../../scripts/lib/bundle/entries/format.ts'
import { emptyLabDesiredState, renderLab } from '../../../scripts/lib/bundle/render.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'
import { selectEntryFormat } from '../../../scripts/lib/bundle/entries/pve-formats.ts'

const office = await loadTestLab('office')

function rendered(lab: Lab) {
  const { rendering, findings } = renderLab(lab, renderers, {})
  assert.equal(findings, [])
  return rendering
}

/** The entries of a file as Proxmox VE reads it. */
function read(lab: Lab, path: string): readonly string[] {
  const { hosts, contents } = rendered(lab)
  const file = hosts['rack1']?.parts.flatMap(({ files }) => files).find((each) => each.path === `/etc/pve/${path}`)
  if (file?.own === undefined) return []
  return [
    ...parseSharedEntries(selectEntryFormat(file.own), formatWithPlaceholders(contents[file.content] ?? [])).keys(),
  ]
}

test('rendered files parse back into the expected entries', () => {
  assert.equal(read(office, 'storage.cfg'), ['fast', 'local', 'shared', 'tank'])
  assert.equal(read(office, 'domains.cfg'), ['office'])
  assert.equal(read(office, 'ha/resources.cfg'), ['201', '110'])
  assert.equal(read(office, 'datacenter.cfg'), ['console', 'email_from', 'ha', 'keyboard', 'mac_prefix', 'migration'])
  const users = read(office, 'user.cfg')
  assert.ok(users.includes('group admins backup@pve') && users.includes('acl /pool/desktops @all-office Desk'))
})

test('HA places guests by groups up to version 8, and by rules from 9 on', () => {
  assert.equal([read(office, 'ha/groups.cfg'), read(office, 'ha/rules.cfg')], [['disks'], []])
  const nine = withLabValue(office, ['services', 'proxmox', 'version'], 9)
  assert.equal([read(nine, 'ha/groups.cfg'), read(nine, 'ha/rules.cfg')], [[], ['disks']])
})

test('files below /etc/pve are written only after corosync provides quorum', () => {
  const corosync = { cluster: 'office', links: ['storage'], twoNode: true }
  const lab = withLabValue(office, ['services', 'corosync'], corosync)
  const target = rendered(lab)
  const bare = emptyLabDesiredState(lab.name)
  const result = planRollout(bare, target, listRenderedFileChanges(bare, target), renderers, { last: [] })
  assert.is(result.kind, 'rollout')
  if (result.kind !== 'rollout') return
  const parts = result.rollout.waves.flat().map(({ part }) => part)
  assert.equal(parts, ['corosync', 'corosync.unit', 'corosync.unit', 'proxmox', 'proxmox.guests', 'proxmox.ha'])
})

test.run()
