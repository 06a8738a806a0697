/** What the host script refuses when a node's settings cannot be kept across a join or a leave. */
import { after, failing, file, folderAt, program, refusalSuite, stateFolder } from './refusal-cases.ts'

const { test, refuses } = refusalSuite("host script: a node's settings")

const storage = file('/etc/pve/storage.cfg', 'dir: a\n')
const mounted = [file('/etc/pve/.version'), storage]
const stopped = program('systemctl', '[ "$1" != is-active ]')
const leave = ['cluster-leave', 'node n1']

refuses('a join does not start if /etc/pve cannot be saved', {
  given: [storage, failing('cp')],
  call: 'cluster-save',
  says: 'state: cannot save /etc/pve before the join: broken',
})

refuses('a storage whose ID is a path is not carried over', {
  given: [storage],
  call: ['cluster-save', 'carry ../a Og=='],
  says: 'input: this is not the ID of a storage',
})

refuses('a join does not start if a storage cannot be noted', {
  given: [storage, failing('mv', '*/storages/*')],
  call: ['cluster-save', 'carry a Og=='],
  says: 'state: cannot note the storage a',
})

refuses('a join does not start if the saved folder cannot be noted', {
  given: [storage, failing('mv', '*/saved')],
  call: 'cluster-save',
  says: 'state: cannot write in /var/lib/quorate',
})

refuses("the cluster's storage.cfg is not replaced if it cannot be read", {
  given: [
    storage,
    after('cluster-save'),
    file(`${stateFolder}/joining/storages/b`),
    file('/etc/pve/corosync.conf'),
    failing('cat', '*storage.cfg'),
  ],
  call: 'cluster-settled',
  says: 'pmxcfs: cannot read /etc/pve/storage.cfg',
})

refuses('a node does not leave if it cannot save /etc/pve', {
  given: [...mounted, failing('cp')],
  call: leave,
  says: 'state: cannot save /etc/pve before it leaves: broken',
})

refuses('a node does not leave while HA holds its watchdog', {
  given: [folderAt('/run/watchdog-mux.active'), stopped, program('sleep', ':')],
  call: leave,
  says: 'state: HA has not released its watchdog',
})

refuses('a node that has left says so if it cannot restore its storage', {
  given: [...mounted, folderAt('/etc/corosync'), stopped, failing('awk', '*storage.cfg')],
  call: leave,
  says: 'state: cannot read',
})

refuses('a key is not revoked if it cannot be kept', {
  given: [file(`${stateFolder}/adopted`)],
  call: ['cluster-revoke', 'server n2'],
  says: 'state: cannot write in /var/lib/quorate',
})

refuses("a replacement stops if the quorum device's certificates cannot be read", {
  given: [folderAt('/etc/corosync/qdevice/net/nssdb'), failing('tar')],
  call: 'cluster-certificates',
  says: "state: cannot read the quorum device's certificates: broken",
})

refuses("a replacement stops if the quorum device's certificates cannot be written", {
  call: ['cluster-certify', 'certificates Og=='],
  says: "state: cannot write the quorum device's certificates",
})

test.run()
