/** Checks the first line of the pull request comment for common edits. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { stringify } from 'yaml'
import type { Json } from '../../renderers/renderer.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { formatFileDiffsAsMarkdown } from '../../scripts/lib/review/markdown/changes-markdown.ts'
import { buildRolloutTableRows } from '../../scripts/lib/review/rollout-rows.ts'
import { formatFileDiffs } from '../../scripts/lib/review/text/changes-text.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { reviewEdit, everydayLab, docker, proxmox, wiki } from '../review/everyday-lab.ts'

const db = {
  type: 'lxc',
  vmid: 112,
  node: 'pve2',
  addresses: { lan: { address: '192.0.2.112', gateway: '192.0.2.1' } },
}
const pve4 = { id: 4, addresses: { lan: { port: 'eno1', address: '192.0.2.14', gateway: '192.0.2.1' } } }
const alerts = { 'lab.yaml': { notify: { phone: { ntfy: { secretUrl: true } } } } }
const sysctl = { 'services/sysctl.yaml': { values: { nodes: { 'vm.swappiness': 10 } } } }
const motd = {
  'services/custom.yaml': {
    motd: { title: 'A greeting', hosts: ['nodes'], layer: 'monitoring', files: ['/etc/motd'] },
  },
  'files/nodes/etc/motd': 'Hello\n',
}
const inProxmox = (keys: Json) => ({ [proxmox]: keys })

// prettier-ignore
const edits: readonly (readonly [edit: LabValues, headline: string, before?: LabValues])[] = [
  [{ [wiki]: { title: 'Our wiki' } }, '✅ Nothing changes on the hosts.'],
  [{ 'guests/db.yaml': { ...db, create: {}, backup: false } }, '✅ Creates db.'],
  [{ 'guests/db.yaml': db }, '✅ Adds db.'],
  [{ 'guests/db.yaml': { ...db, create: {} } }, '✅ Creates db. Starts backups of db.'],
  [{ [docker]: null }, '⚠️ Stops backups of docker. Stops managing docker.'],
  [{ [docker]: { vmid: 119, backup: false } }, '⚠️ The deployment will be refused. Cannot change the VMID or type of docker.', { [docker]: { backup: false } }],
  [{ [docker]: { memory: '8GiB' } }, '⚠️ Reboots docker (about 1 min). Resizes docker.'],
  [{ [docker]: { create: { cores: 4 } } }, '⚠️ Reboots docker (about 1 min). Resizes docker.'],
  [{ [docker]: { memory: '8GiB' }, [wiki]: { create: { features: ['keyctl'] } } }, '⚠️ Reboots docker, wiki (about 1 min each). Resizes docker. Changes the hardware of wiki.'],
  [{ [docker]: { memory: '8GiB', create: { restart: false } } }, '✅ Resizes docker.'],
  [{ [wiki]: { memory: '2GiB' } }, '✅ Resizes wiki.'],
  [{ [wiki]: { create: { disk: '20GiB' } } }, '✅ Adds disk space to wiki.'],
  [{ [wiki]: { create: { disk: '4GiB' } } }, '❌ 1 file on 1 host: 1 changed: not safe in any order'],
  [{ [wiki]: { create: { features: ['keyctl'] } } }, '⚠️ Reboots wiki (about 1 min). Changes the hardware of wiki.'],
  [{ [wiki]: { addresses: { lan: { address: '192.0.2.99' } } } }, '✅ Changes the network of wiki.'],
  [{ [wiki]: { tags: ['web'] } }, '✅ Changes the tags of wiki.'],
  [{ [wiki]: { node: 'pve2' } }, '⚠️ Moves and restarts wiki (about 1 min).'],
  [{ [wiki]: { node: 'pve2', create: { restart: false } } }, '⚠️ Ignores a change to wiki.'],
  [{ [docker]: { node: 'pve1' } }, '✅ Moves docker.'],
  [{ [wiki]: null, 'guests/docs.yaml': everydayLab[wiki]! }, '✅ Renames wiki.'],
  [{ [docker]: null, 'guests/apps.yaml': everydayLab[docker]! }, '⚠️ Reboots apps (about 1 min). Renames docker.'],
  [{ [wiki]: { create: { template: 'debian-12-standard' } } }, '⚠️ Ignores a change to wiki.'],
  [{ [docker]: { create: { storage: 'tank' } } }, '⚠️ Ignores a change to docker.'],
  [{ [wiki]: { backup: false }, [docker]: { backup: false } }, '⚠️ Stops backups of docker, wiki.'],
  [{ [wiki]: { backup: null } }, '✅ Nothing changes on the hosts.'],
  [{ [wiki]: { backup: 'weekly' } }, '⚠️ Reduces backups of wiki.'],
  [inProxmox({ backups: { keep: { days: 1 } } }), '⚠️ Deletes older backups on nas.'],
  [inProxmox({ backups: { keep: { days: 7, weeks: 4, months: 6 } } }), '✅ Configures proxmox on 3 hosts.'],
  [{ [wiki]: { survives: null } }, '⚠️ Stops replication of wiki. Turns off HA for wiki.'],
  [{ [wiki]: { survives: { node: '1h' } } }, '⚠️ Reduces replication of wiki.'],
  [{ 'guests/db.yaml': { ...db, create: {}, survives: { node: '15m' } } }, '✅ Creates db. Starts backups of db. Starts replication of db. Turns on HA for db.'],
  [inProxmox({ ha: { resources: { wiki: { state: 'stopped' } } } }), '⚠️ Shuts down wiki.'],
  [inProxmox({ storage: { isos: { dir: '/srv/isos', content: ['iso'] } } }), '✅ Adds the storage isos.'],
  [inProxmox({ storage: { spare: null } }), '⚠️ Removes the storage spare.'],
  [inProxmox({ storage: { fast: { zfspool: 'fast', content: ['rootdir'] } } }), '⚠️ Ignores a change to wiki. Adds the storage fast.'],
  [inProxmox({ groups: { ops: { members: ['anna@pve', 'ben@pve'] } } }), '✅ Grants access to 1 account.'],
  [inProxmox({ access: null }), '⚠️ Revokes access for 2 accounts.'],
  [{ ...inProxmox({ version: 9 }), 'lab.yaml': { debian: 13 } }, '⚠️ Needs all nodes on Proxmox VE 9. Records the Debian release of 5 hosts.', { ...inProxmox({ version: 8 }), 'lab.yaml': { debian: 12 } }],
  [inProxmox({ repository: 'no-subscription' }), '✅ Switches updates to no-subscription.'],
  [{ 'nodes/pve4.yaml': pve4 }, '✅ Adds the node pve4. Starts replication of wiki. Quorum is maintained.'],
  [{ 'nodes/pve4.yaml': null }, '⚠️ Reduces replication of wiki. Removes the node pve4. Quorum is maintained.', { 'nodes/pve4.yaml': pve4 }],
  [{ 'services/firewall.yaml': { flows: { web: { from: ['anywhere'], to: ['pve1'], tcp: [443] } } } }, '⚠️ Opens tcp 443.'],
  [{ 'services/firewall.yaml': null }, '⚠️ Removes the firewall of pve1, pve2, pve3.'],
  [{ 'lab.yaml': { upkeep: { window: 'Sun 03:00-05:00' } } }, '✅ Changes the update policy.'],
  [alerts, '✅ Sends alerts to phone.'],
  [{ 'lab.yaml': { notify: null } }, '✅ Stops sending alerts to phone.', alerts],
  [{ ...alerts, 'services/firewall.yaml': { flows: { web: { from: ['anywhere'], to: ['pve1'], tcp: [443] } } } }, '⚠️ Opens tcp 443, tcp 5490. Sends alerts to phone.'],
  [{ ...alerts, [docker]: { memory: '8GiB' } }, '⚠️ Reboots docker (about 1 min). Resizes docker. Sends alerts to phone.'],
  [{ 'services/firewall.yaml': { flows: { iperf: { from: ['nodes'], to: ['nodes'], tcp: [5201] } } } }, '✅ Opens tcp 5201.'],
  [{ 'nodes/pve1.yaml': { tags: ['web'] } }, '⚠️ Opens tcp 443. Changes the tags of pve1.', { 'nodes/pve2.yaml': { tags: ['web'] }, 'services/firewall.yaml': { flows: { web: { from: ['anywhere'], to: ['web'], tcp: [443] } } } }],
  [{ ...sysctl, [wiki]: { memory: '2GiB' } }, '✅ Resizes wiki. Configures sysctl on 3 hosts.'],
  [motd, '✅ Configures motd on 3 hosts.'],
  [{ 'files/nodes/etc/motd': 'Welcome\n', [wiki]: { memory: '2GiB' } }, '✅ Resizes wiki. Configures motd on 3 hosts.', motd],
  [{ 'services/custom.yaml': null, 'files/nodes/etc/motd': null }, '✅ Removes motd from 3 hosts.', motd],
  [{ 'guests/db.yaml': { ...db, timeoutFactor: 2 } }, '✅ Adds db.'],
  [{ 'services/interfaces.yaml': { vlanAware: ['vmbr0'] } }, '⚠️ Changes the VLAN mode of vmbr0. Interrupts corosync, interfaces, proxmox (up to 5 s). Quorum is maintained.', { 'services/interfaces.yaml': { hosts: ['nodes'] } }],
]

for (const [edit, headline, more = {}] of edits) {
  test(`${stringify(edit, { collectionStyle: 'flow', lineWidth: 0 }).trim().slice(0, 120)}: ${headline}`, () => {
    const before = applyMergePatch(everydayLab, more)
    const review = reviewEdit(before, applyMergePatch(before, edit))
    assert.is(formatReviewVerdict(review), headline)
    const [unfolded = ''] = reviewCommentBody(review, null).split('<details>')
    assert.ok(unfolded.split('\n').length <= 25, unfolded)
  })
}

test('for an edit that has no effect, the comment names the command that applies it', () => {
  const body = reviewCommentBody(
    reviewEdit(everydayLab, applyMergePatch(everydayLab, { [docker]: { create: { storage: 'tank' } } })),
    null,
  )
  assert.match(body, '`qm disk move 111 scsi0 tank --delete 1`')
})

test('the configuration of a guest that leaves the lab is listed as no longer managed', () => {
  const body = reviewCommentBody(reviewEdit(everydayLab, applyMergePatch(everydayLab, { [docker]: null })), null)
  assert.match(body, /#### .*no longer managed\n\n- .*111\.conf/)
})

test("the diffs and the plan only name quorate's own programs, and show the lab's settings", () => {
  const review = reviewEdit(everydayLab, applyMergePatch(everydayLab, alerts))
  const diffs = review.changes?.diffs ?? []
  assert.match(JSON.stringify(diffs), 'import json')
  const comment = reviewCommentBody(review, null)
  for (const text of [formatFileDiffs(diffs, { colour: false }), formatFileDiffsAsMarkdown(diffs), comment]) {
    assert.not.match(text, 'import json')
    assert.match(text, 'alerts.py')
    assert.match(text, /^\s*\+ +"phone": \{$/m)
  }
  const plan = formatRolloutPlan(review.plan!, { columns: 200, from: null, to: null, lines: () => null })
  assert.match(plan, 'notify/settings.json new')
  assert.not.match(plan, '.py')
  const steps = review.plan?.kind === 'rollout' ? buildRolloutTableRows(review.plan.rollout, () => null) : []
  assert.match(steps.flatMap(({ changes }) => changes).join('\n'), /^quorate's own programs, \d+ new$/m)
})

test('a comment counts its files once', () => {
  const body = reviewCommentBody(reviewEdit(everydayLab, applyMergePatch(everydayLab, alerts)), null)
  assert.is(body.match(/<summary>[^<]*\d files/g)?.length, 1)
})

test('renaming an etcd member is refused', () => {
  const members = (first: string) => ({
    'services/etcd.yaml': { cluster: 'data', network: 'lan', hosts: [first, 'docker', 'pve3'] },
  })
  const before = applyMergePatch(everydayLab, members('wiki'))
  const { plan } = reviewEdit(
    before,
    applyMergePatch(before, { [wiki]: null, 'guests/docs.yaml': everydayLab[wiki]!, ...members('docs') }),
  )
  assert.match(JSON.stringify(plan), /"refused".*wiki cannot be renamed to docs, because etcd/)
})

test('the comment warns about VLANs in use if "VLAN aware" is turned on or off, and not otherwise', () => {
  const withBridges = (vlanAware: Json) =>
    applyMergePatch(everydayLab, { 'services/interfaces.yaml': { hosts: ['nodes'], vlanAware } })
  const [plain, aware] = [withBridges(null), withBridges(['vmbr0'])]
  const warns = (before: LabValues, after: LabValues) =>
    reviewCommentBody(reviewEdit(before, after), null).includes('stop working until the node reboots')
  assert.equal([warns(plain, aware), warns(aware, plain), warns(everydayLab, aware)], [true, true, true])
  const resized = applyMergePatch(aware, { [wiki]: { memory: '2GiB' } })
  assert.equal([warns(everydayLab, plain), warns(aware, resized)], [false, false])
})

test.run()
