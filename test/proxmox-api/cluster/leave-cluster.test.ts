/** A node either leaves its cluster or remains a full member. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { removeDeadNodeFromCluster } from '../../../scripts/lib/proxmox/cluster/change-membership.ts'
import { createLocalHost, type LocalHost } from '../../deployment/local-host.ts'
import { useAndClose } from '../../tools/closing.ts'
import { rawWrite } from '../../deployment/raw-calls.ts'

const files = {
  '/etc/corosync/corosync.conf': 'totem {}\n',
  '/etc/corosync/authkey': 'key\n',
  '/var/lib/pve-cluster/config.db': 'database\n',
  '/var/lib/pve-cluster/config.db-wal': 'its last entries\n',
}

/** Creates a node whose two daemons are running, with a fake systemd that tracks their state. */
async function member(): Promise<LocalHost> {
  const host = await createLocalHost()
  for (const [path, content] of Object.entries(files)) host.write(path, content)
  mkdirSync(join(host.root, 'units'))
  for (const unit of ['corosync', 'pve-cluster']) writeFileSync(join(host.root, 'units', unit), '')
  host.replace(
    'systemctl',
    `case $1 in
is-active) [ -e '${host.root}/units/'"$2" ] ;;
stop) rm -f '${host.root}/units/'"$2" ;;
start) : >'${host.root}/units/'"$2" ;;
esac`,
  )
  host.replace('pvecm', 'exit 0')
  return host
}

const running = ({ root }: LocalHost) => readdirSync(join(root, 'units')).toSorted()
const leave = ({ session }: LocalHost) => rawWrite(session, 'host', 'cluster-leave', [], [['node', 'host']], 60_000)
const kept = ({ root }: LocalHost) => join(root, 'var/lib/quorate/adopted/left-cluster.1')

test('a leaving node saves its cluster files, and starts only pve-cluster again', () =>
  useAndClose(member(), async (host) => {
    await leave(host)
    assert.equal(running(host), ['pve-cluster'])
    for (const [path, content] of Object.entries(files)) {
      assert.is(host.read(path), null, path)
      assert.is(host.read(join('/var/lib/quorate/adopted/left-cluster.1', path.replace(/.*\//, ''))), content)
    }
  }))

for (const path of Object.keys(files)) {
  test(`if ${path} cannot be moved away, the node stays in its cluster unchanged`, () =>
    useAndClose(member(), async (host) => {
      // mv cannot overwrite a non-empty folder, so it fails as on a full disk.
      mkdirSync(join(kept(host), path.replace(/.*\//, ''), 'something'), { recursive: true })
      let said = ''
      await leave(host).catch((error: unknown) => (said = String(error)))
      assert.match(said, `cannot move ${path} away; the node is unchanged`)
      for (const [each, content] of Object.entries(files)) assert.is(host.read(each), content, each)
      assert.equal(running(host), ['corosync', 'pve-cluster'])
      assert.ok(existsSync(kept(host)))
    }))
}

test("a dead node's SSH key is revoked, and the deployer's key is kept even if it has the same comment", () =>
  useAndClose(member(), async (host) => {
    const keys = '/etc/pve/priv/authorized_keys'
    const [dead, own, other] = ['ssh-rsa AAAA root@gone', 'ssh-ed25519 BBBB root@gone', 'ssh-rsa CCCC root@host']
    const input = [
      ['server', 'gone'],
      ['own', 'BBBB'],
      ['left', '120 db whole'],
      ['definition', 'nodes/gone/lxc/110.conf', 'replaced/gone/lxc/110.conf'],
    ]
    host.write(keys, `${dead}\n${own}\n${other}\n`)
    host.write('/etc/pve/nodes/gone/lxc/110.conf', 'hostname: wiki\n')
    // Runs twice, as it would after a killed run.
    for (const _ of ['first', 'again']) await rawWrite(host.session, 'host', 'cluster-rescue', [], input, 60_000)
    assert.is(host.read(keys), `${own}\n${other}\n`)
    assert.is(host.read('/etc/pve/replaced/gone/authorized_keys'), `${dead}\n`)
    assert.is(host.read('/etc/pve/replaced/gone/guests'), '120 db whole\n')
    assert.is(host.read('/etc/pve/replaced/gone/lxc/110.conf'), 'hostname: wiki\n')
  }))

test('a failed pvecm delnode is ignored if the dead node is gone from corosync.conf, and reported otherwise', () =>
  useAndClose(member(), async (host) => {
    const list = (...nodes: readonly string[]) => nodes.map((node) => `  node {\n    name: ${node}\n  }\n`).join('')
    const clock = { now: () => 0, sleep: () => Promise.resolve() }
    const forget = () => removeDeadNodeFromCluster({ session: host.session, clock }, 'gone', 'host')
    mkdirSync(join(host.root, 'etc/pve'), { recursive: true })
    host.write('/etc/corosync/corosync.conf', list('host', 'gone'))
    host.replace('pvecm', 'echo "cluster not ready - no quorum?" >&2; exit 255')
    let said = ''
    await forget().catch((error: unknown) => (said = String(error)))
    assert.match(said, 'pvecm delnode gone failed on host: cluster not ready')
    const conf = join(host.root, 'etc/corosync/corosync.conf')
    host.replace(
      'pvecm',
      `sed -i /gone/d '${conf}'; echo 'Could not kill node (error = CS_ERR_NOT_EXIST)' >&2; exit 255`,
    )
    await forget()
  }))

test.run()
