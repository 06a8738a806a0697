/** What a review says about changes to a Proxmox Backup Server storage. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listLabChangeEffects } from '../../scripts/lib/analysis/effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { auditSecrets, type SecretsAuditInput } from '../../scripts/lib/secrets/audit.ts'
import { renderBackupLab, type BackupLab } from '../deployment/labs/backup-lab.ts'

function listEffects(from: BackupLab, to: BackupLab, field: 'kind' | 'action' = 'kind'): string {
  const [old, next] = [renderBackupLab(from), renderBackupLab(to)]
  const changes = listRenderedFileChanges(old.rendering, next.rendering)
  const plan = planRollout(old.rendering, next.rendering, changes, renderers, { last: [] })
  if (plan.kind === 'refused') return 'refused'
  return listLabChangeEffects({ before: old.lab, after: next.lab, rollout: plan.rollout, renderers })
    .filter(({ kind }) => !kind.startsWith('storage-'))
    .map((effect) => `${effect.severity} ${effect[field]}`)
    .join(', ')
}

const server = (keys: object) => ({ servers: { safe: keys } })
const encrypted = { keys: { safe: 'one' } }
const token = server({ username: 'lab@pbs!nodes' })
const keepAll = { backups: { keep: { all: true } } }
const renamed = (more: object) => ({ servers: { vault: {} }, backups: { storage: 'vault', ...more } })

for (const [title, from, to, expected] of [
  ['a new password deploys on a cluster', {}, { password: 'second' }, ''],
  ['a new key is a loss', encrypted, { keys: { safe: 'two' } }, 'loss backup-key-replaced'],
  ['a first key may replace one from the web interface', {}, encrypted, 'notice backup-key-added'],
  ['backups stay encrypted without the key in the lab', encrypted, {}, 'unprotected backup-key-dropped'],
  ["a token does not own its user's backups", {}, token, 'unprotected backup-owner-changed'],
  ["a user owns its tokens' backups", token, {}, ''],
  ['another namespace is another place', {}, server({ namespace: 'lab' }), 'info backups-moved'],
  ['another ID is the same place', {}, renamed({}), ''],
  ['a shorter retention under another ID is a loss', {}, renamed({ keep: { days: 1 } }), 'loss retention-shortened'],
  ['leaving the pruning to the server is no loss', {}, keepAll, 'info pruning-stopped'],
  ['pruning again is a loss', keepAll, {}, 'loss retention-shortened'],
] as const)
  test(title, () => assert.is(listEffects(from, to), expected))

test('another datastore is not announced as another storage', () => {
  assert.is(listEffects({}, server({ datastore: 'other' }), 'action'), 'info Changes the location of')
})

test('a lab that leaves the pruning to the server has keep-all=1', () => {
  assert.match(JSON.stringify(renderBackupLab(keepAll).rendering.contents), 'prune-backups keep-all=1\\n')
})

test('an unused backup key is not reported for removal, but an unused Ceph key is', () => {
  const sizes = { 'proxmox.storage.safe.key': 190, 'proxmox.storage.ceph.key': 40 }
  const metadata = { fingerprints: sizes, sizes, wrappedKeys: [] } as unknown as SecretsAuditInput['metadata']
  const unused = auditSecrets({ text: '', metadata, rule: null }, {}, 'secrets.yaml').filter(
    ({ rule }) => rule === 'secret-unused',
  )
  assert.equal(
    unused.map(({ at }) => at.path.join('.')),
    ['proxmox.storage.ceph.key'],
  )
})

test.run()
