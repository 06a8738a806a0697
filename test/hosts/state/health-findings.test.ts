/** `status` compares what a node stored minutes ago with what the cluster says now. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import {
  describeHealthCheck,
  parseHealthCheck,
  reconcileFindings,
  type LiveGuest,
} from '../../../scripts/lib/hosts/state/host-problems.ts'

const test = suite('stored findings')

const mail: LiveGuest = { name: 'mail', node: 'n1', hasHaError: true, overdueOn: 'nas', mayHaveOtherBackups: false }
// These are the sentences of the first release, which nodes keep until their next deployment.
const haError = ['HA has given mail up: ha-manager set 140 --state disabled']
const backups = ['mail has no backup: vzdump 140 --storage nas', 'the newest backup of mail is 50 h old: vzdump 140']
const failover = [
  'n2 has no copy of mail yet, and cannot start it: pvesr status',
  'the copy of mail on n2 is 40 min old, and 15 are promised: see /var/log/pve/replicate/140-0',
  'the replication of mail to n2 has failed 3 times in a row: see /var/log/pve/replicate/140-0',
  'mail cannot start on another node, because mp0 is not on ZFS: pct move-volume 140 mp0 STORAGE',
]
const others = ['the pool mail is DEGRADED: zpool status mail', 'mail2 has no backup: vzdump 141 --storage nas']
const all = [...haError, ...backups, ...failover, ...others]
const reconcile = (now: Partial<LiveGuest>, findings = all) => reconcileFindings(findings, 'n1', [{ ...mail, ...now }])

test('a finding stays unless the cluster contradicts it', () => {
  assert.equal(reconcile({}), all)
  assert.equal(reconcileFindings(all, 'n1', []), all)
  assert.equal(reconcile({ hasHaError: false }), [...backups, ...failover, ...others])
  assert.equal(reconcile({ overdueOn: null }), [...haError, ...failover, ...others])
  for (const node of ['n2', null]) assert.equal(reconcile({ node }), others)
})

test('a late backup names its storage if the table may show a backup on another one', () => {
  assert.equal(
    reconcile({ mayHaveOtherBackups: true }, backups),
    backups.map((text) => `on "nas", ${text}`),
  )
})

test('only guests that are still missing are named, and the advice is not to run status', () => {
  const stored = ['the cluster does not list db, mail, so their replicas and backups are not checked: quorate status']
  assert.match(reconcile({}, stored).join(), /^the cluster does not list db, so .*"quorate deploy"/)
  assert.match(reconcile({ node: null }, stored).join(), 'list db, mail, so')
  assert.not.match(reconcileFindings(stored, 'n1', []).join(), 'quorate status')
  assert.equal(reconcileFindings(stored, 'n1', [mail, { ...mail, name: 'db', node: 'n2' }]), [])
})

test('a result that is absent, old or from the future is not taken for a healthy one', () => {
  const describe = (writtenAt: number | null, lines = '') =>
    describeHealthCheck(parseHealthCheck({ writtenAt, now: 10_000, lines }))
  for (const writtenAt of [null, 8799, 13_600]) assert.match(describe(writtenAt).join(), 'start quorate-health.timer')
  for (const writtenAt of [8800, 10_001]) assert.equal(describe(writtenAt, 'a\nb\n'), ['a', 'b'])
})

test.run()
