/** A node that has left deletes the secrets that the remaining nodes have, and nothing else. */
import { createHash } from 'node:crypto'
import { utimesSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createLocalHost } from '../../deployment/local-host.ts'
import { rawWrite } from '../../deployment/raw-calls.ts'
import { useAndClose } from '../../tools/closing.ts'

const state = '/var/lib/quorate'
const [left, joined] = [`${state}/adopted/left-cluster.2`, `${state}/adopted/before-join.1`]

const ofCluster = {
  [`${left}/authkey`]: 'corosync key',
  [`${left}/config.db`]: 'database',
  [`${left}/pve/priv/storage/safe.pw`]: 'password',
  [`${left}/pve/priv/storage/safe.enc`]: 'backup key',
  [`${left}/pve/priv/ceph.client.admin.keyring`]: 'ceph key',
  [`${joined}/priv/storage/safe.pw`]: 'password',
  [`${state}/adopted/000001-1`]: 'earlier tokens',
  [`${state}/adopted/000001-2`]: 'imported VPN key',
  '/etc/ceph/ceph.client.admin.keyring': 'ceph key',
  '/etc/corosync/qdevice/net/nssdb/key4.db': 'key for the quorum device',
  '/var/lib/pve-cluster/backup/config-1.sql.gz': 'dump',
}
const ofNode = {
  [`${state}/keys/tinc.cluster.host.pem`]: 'VPN key',
  [`${state}/acme/wiki/server.pem`]: 'certificate',
  [`${state}/generations/000002-1/old/1`]: 'password',
  '/var/lib/zerotier-one/identity.secret': 'identity',
}
const onlyCopies = {
  [`${left}/pve/priv/storage/other.enc`]: 'backup key that the cluster lacks',
  [`${joined}/user.cfg`]: 'user:carl@pve:',
  [`${joined}/priv/storage/own.pw`]: 'password that the cluster never had',
  [`${state}/adopted/000001-3`]: 'original motd',
  [`${state}/adopted/list`]: '000001-1\t/etc/pve/priv/token.cfg\n000001-2\t/etc/tinc/key\n000001-3\t/etc/motd\n',
  '/etc/ceph/other.keyring': 'key of another Ceph cluster',
}

const held = (text: string) => ['held', createHash('sha256').update(text).digest('hex')]
const [member, corosyncKey, backupKey] = [['member'], held('corosync key'), held('backup key')]

/** Calls the verb twice, as after a killed run. Returns the files that remain. */
function listRemaining(input: readonly string[][], more: Readonly<Record<string, string>> = {}) {
  const files = { ...ofCluster, ...ofNode, ...onlyCopies, ...more }
  return useAndClose(createLocalHost(), async (host) => {
    for (const [path, content] of Object.entries(files)) host.write(path, content)
    utimesSync(join(host.root, joined), 0, 0)
    for (const _ of ['first', 'again'])
      await rawWrite(host.session, 'host', 'cluster-forget', [], [...input, ['secret', '/etc/tinc/key']], 60_000)
    return Object.keys(files).filter((path) => host.read(path) !== null)
  })
}

test('every copy of a secret is deleted, and what exists nowhere else stays', async () => {
  assert.equal(await listRemaining([member, corosyncKey, backupKey]), Object.keys(onlyCopies))
})

test("a node that stays in the lab loses the saved versions of the cluster's secrets, and keeps its own", async () => {
  const generation = `${state}/generations/000001-1`
  const paths = ['/etc/pve/priv/storage/safe.pw', '/etc/pve/domains.cfg', '/etc/pve/priv/storage/old.enc', '/etc/hosts']
  const secrets = ['old/1', 'old/1.edited', 'new/1', 'old/2'].map((name) => `${generation}/${name}`)
  const others = ['old/3', 'old/4'].map((name) => `${generation}/${name}`)
  const plan = {
    [`${generation}/plan`]: paths.map((path, index) => `file\t${index + 1}\tput\t${path}\t0600\n`).join(''),
  }
  const files = { ...plan, ...Object.fromEntries([...secrets, ...others].map((path) => [path, 'earlier'])) }

  const remaining = await listRemaining([['stays'], member, corosyncKey, backupKey], files)
  assert.equal(remaining, [...Object.keys({ ...ofNode, ...onlyCopies, ...plan }), ...others])
})

test("the cluster's files stay unless a member of that same cluster is known", async () => {
  const expected = Object.keys({ ...ofCluster, ...onlyCopies })
  assert.equal(await listRemaining([corosyncKey, backupKey]), expected)
  assert.equal(await listRemaining([member, held('key of another cluster'), backupKey]), expected)
})

test("a node keeps corosync's key while it is a member, and ZeroTier's identity while it is used", async () => {
  const authkey = { '/etc/corosync/authkey': 'corosync key' }
  assert.not.ok((await listRemaining([corosyncKey], authkey)).includes('/etc/corosync/authkey'))

  const inUse = { ...authkey, '/etc/corosync/corosync.conf': 'totem {}', '/var/lib/zerotier-one/networks.d/1.conf': '' }
  const remaining = await listRemaining([member, corosyncKey], inUse)
  for (const path of ['/etc/corosync/authkey', '/var/lib/zerotier-one/identity.secret'])
    assert.ok(remaining.includes(path), path)
})

test.run()
