/** The reports of the operations on a cluster, its keys, its realms and its backup jobs, on simulated hosts. */
import { generateKeyPairSync } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { tinc } from '../../../renderers/tinc/index.ts'
import { addRemovedNodes } from '../../../scripts/lib/hosts/state/removals.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { answerParsers } from '../../deployment/intercept-messages.ts'
import { renderBackupLab, startBackupBench, type BackupLab } from '../../deployment/labs/backup-lab.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { renderPair, startPairWithDevice } from '../../deployment/labs/quorum-device-lab.ts'
import { renderMeshLab } from '../../deployment/labs/small-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { findSystemProgram } from '../../tools/system-path.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { checkReports, onBench, wrapProgram } from './check-reports.ts'

const withOpenssl = testUnlessSkipped(findSystemProgram('openssl') === null ? 'openssl not installed' : null, test)

test('a new cluster and its quorum device are reported', () =>
  useAndClose(startPairWithDevice('proxmox'), async (bench) => {
    await checkReports(onBench(bench, renderPair('proxmox')), {
      'quorum-device:192.0.2.53': 'done',
      'cluster-membership:pair': 'done',
    })
  }))

withOpenssl('a key that a host already had is not reported as generated', () => {
  const lab = renderMeshLab(['n1', 'n2'], {}, { keys: 'on-host' })
  return useAndClose(startTestBench(lab, 40, [tinc]), async (bench) => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const key = privateKey.export({ type: 'pkcs1', format: 'pem' })
    writeWithFolders(hostFilePath(bench, 'n2', 'etc/tinc/mesh/rsa_key.priv'), key)

    const expected = { 'host-keys:n1': 'done', 'host-keys:n2': 'done' } as const
    const { operations = [] } = await checkReports(onBench(bench, lab, { adopt: true }), expected)
    const verbs = operations.filter(({ kind }) => kind === 'host-keys').map(({ result }) => result?.split(' ')[0])
    assert.equal(verbs, ['generated', 'adopted'])
  })
})

test('the deletion of the secrets on a leaving node is reported', () => {
  const both = renderMeshLab(['n1', 'n2'], {})
  return useAndClose(startTestBench(both, 40, [tinc]), async (bench) => {
    await expectSuccess(bench.deployOnce(both, {}))
    const leaving = addRemovedNodes(renderMeshLab(['n1'], {}), both.hosts)
    await checkReports(onBench(bench, leaving), { 'delete-secrets:n2': 'done' })
  })
})

test('the sync of a realm is reported as done only if it has worked', () => {
  const render = (baseDn?: string) => {
    const people = { servers: ['192.0.2.55'], baseDn, userAttribute: 'uid', sync: {} }
    return renderGuestLab({
      'nodes/pve2.yaml': null,
      'guests/wiki.yaml': null,
      'services/hosts.yaml': null,
      'services/proxmox.yaml': JSON.stringify({ version: 9, realms: { people } }),
    })
  }
  return useAndClose(startTestBench(render('dc=lab'), 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const answer = (path: string, json: string) =>
      writeWithFolders(hostFilePath(bench, 'pve1', `run/sim/api/${path}.json`), json)
    answer('access/domains', '[{"realm":"people"}]')
    answer('cluster/jobs/realm-sync', '[{"id":"quorate-sync-people"}]')
    const request = { connect: answerParsers(bench.connect) }
    await checkReports(onBench(bench, render('dc=wrong'), request), { 'realm-sync:people on pve1': 'failed' })

    const corrected = onBench(bench, render('dc=lab'), request)
    const sync = `echo user:anna@people:1:0:::::: >>"$QUORATE_ROOT/etc/pve/user.cfg"; echo 'successfully updated users'`
    wrapProgram(corrected, 'pvesh', `if [ "$2" = /access/domains/people/sync ]; then ${sync}; exit; fi`)
    await checkReports(corrected, { 'realm-sync:people on pve1': 'done' })
  })
})

test('the pause of a backup job that moves, and its end, are reported', () =>
  useAndClose(startBackupBench(), async (bench) => {
    const deploy = (lab: BackupLab) => {
      const { rendering, secrets } = renderBackupLab(lab)
      return onBench(bench, rendering, { secrets })
    }
    bench.haveBackups([])
    await expectSuccess(deploy({}).run(true))

    const servers = { safe: { datastore: 'archive' } }
    const files = customItemFiles({
      last: { hosts: ['pve1'], files: { '/etc/motd': 'Hello\n' }, onChange: [{ run: ['false'] }] },
    })
    await checkReports(deploy({ servers, files }), { 'pause-pruning:pve1': 'done', 'undo-pause:pve1': 'done' }, 3)
    await checkReports(deploy({ servers }), { 'resume-pruning:safe on pve1': 'done' })
  }))

test.run()
