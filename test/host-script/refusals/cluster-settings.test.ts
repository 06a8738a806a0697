/** What the host script refuses when a node's settings cannot be kept across a join or a leave. */
import * as assert from 'uvu/assert'
import {
  givenCall,
  givenFailingProgram,
  givenFile,
  givenFolder,
  givenProgram,
  refusalSuite,
  hostStateFolder,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite("host script: a node's settings")

const storage = givenFile('/etc/pve/storage.cfg', 'dir: a\n')
const mounted = [givenFile('/etc/pve/.version'), storage]
const stopped = givenProgram('systemctl', '[ "$1" != is-active ]')
const leave = ['cluster-leave', 'node n1']

refuses('a secret that cannot be deleted is not reported as deleted', {
  given: [givenFile(`${hostStateFolder}/keys/a.pem`), givenFailingProgram('rm', '*/keys*')],
  call: 'cluster-forget',
  says: 'state: cannot delete /var/lib/quorate/keys: broken',
})

refuses('a saved cluster that cannot be listed is not reported as deleted', {
  given: [givenFile(`${hostStateFolder}/adopted/left-cluster.1/config.db`), givenFailingProgram('find')],
  call: ['cluster-forget', 'member'],
  says: 'state: cannot list /var/lib/quorate/adopted/left-cluster.1',
})

refuses('a join does not start if /etc/pve cannot be saved', {
  given: [storage, givenFailingProgram('cp')],
  call: 'cluster-save',
  says: 'state: cannot save /etc/pve before joining the cluster: broken',
})

refuses('a storage whose ID is a path is not carried over', {
  given: [storage],
  call: ['cluster-save', 'carry ../a Og=='],
  says: 'input: invalid storage ID',
})

refuses('a join does not start if a storage cannot be recorded', {
  given: [storage, givenFailingProgram('mv', '*/storages/*')],
  call: ['cluster-save', 'carry a Og=='],
  says: 'state: cannot record the storage a',
})

refuses('a join does not start if the saved folder cannot be recorded', {
  given: [storage, givenFailingProgram('mv', '*/saved')],
  call: 'cluster-save',
  says: 'state: cannot write to /var/lib/quorate',
})

refuses("the cluster's storage.cfg is not replaced if it cannot be read", {
  given: [
    storage,
    givenCall('cluster-save'),
    givenFile(`${hostStateFolder}/joining/storages/b`),
    givenFile('/etc/pve/corosync.conf'),
    givenFailingProgram('cat', '*storage.cfg'),
  ],
  call: 'cluster-settled',
  says: 'pmxcfs: cannot read /etc/pve/storage.cfg',
})

const givenReplacedBackupKey = [
  storage,
  givenFile('/etc/pve/priv/storage/safe.enc', '{"fingerprint":"ab:cd"}'),
  givenCall('cluster-save'),
  givenFile('/etc/pve/priv/storage/safe.enc', "the cluster's"),
]

test("a joining node's backup key stays under its fingerprint if the cluster has another one", async ({ host }) => {
  for (const setUp of [...givenReplacedBackupKey, givenCall('cluster-settled')]) await setUp(host)
  assert.is(host.read('/etc/pve/priv/storage/ab:cd.enc'), '{"fingerprint":"ab:cd"}')
})

refuses("a join stays unfinished if the node's backup key cannot be kept", {
  given: [...givenReplacedBackupKey, givenFailingProgram('tee')],
  call: 'cluster-settled',
  says: 'pmxcfs: cannot copy the backup key',
})

refuses('a node does not leave if it cannot save /etc/pve', {
  given: [...mounted, givenFailingProgram('cp')],
  call: leave,
  says: 'state: cannot save /etc/pve before leaving the cluster: broken',
})

refuses('a node does not leave while HA holds its watchdog', {
  given: [givenFolder('/run/watchdog-mux.active'), stopped, givenProgram('sleep', ':')],
  call: leave,
  says: 'state: HA has not released its watchdog',
})

refuses('a node that has left says so if it cannot restore its storage', {
  given: [...mounted, givenFolder('/etc/corosync'), stopped, givenFailingProgram('awk', '*storage.cfg')],
  call: leave,
  says: 'state: cannot read',
})

refuses('a key is not revoked if it cannot be kept', {
  given: [givenFile(`${hostStateFolder}/adopted`)],
  call: ['cluster-revoke', 'server n2'],
  says: 'state: cannot write to /var/lib/quorate',
})

refuses("a replacement stops if the quorum device's certificates cannot be read", {
  given: [givenFolder('/etc/corosync/qdevice/net/nssdb'), givenFailingProgram('tar')],
  call: 'cluster-certificates',
  says: "state: cannot read the quorum device's certificates: broken",
})

refuses("a replacement stops if the quorum device's certificates cannot be written", {
  call: ['cluster-certify', 'certificates Og=='],
  says: "state: cannot write the quorum device's certificates",
})

test.run()
