/** Checks the simulated /etc/pve against the behaviour of pve-cluster 9.1.6 (src/pmxcfs). */
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { loginTestClient } from './client.ts'
import { smallNodeAddress, smallLabNodes } from './small-lab.ts'
import { withInstalledLab } from './installed-lab.ts'

const conf = `totem {\n  cluster_name: small\n  config_version: 1\n}\nnodelist {\n${smallLabNodes
  .map(
    (name, at) =>
      `  node {\n    name: ${name}\n    nodeid: ${at + 1}\n    ring0_addr: ${smallNodeAddress(name)}\n  }\n`,
  )
  .join('')}}\n`

test('a corosync.conf written in local mode takes effect at the next boot, and leaves /etc/pve read-only', () =>
  withInstalledLab(async ({ lab, ask, on, file }) => {
    writeFileSync(file('pve1', 'etc/pve/corosync.conf'), conf)
    await ask('pve1', 'echo x | tee /etc/pve/x')
    assert.is(await ask('pve1', 'ls /etc/corosync 2>/dev/null | wc -l'), '0\n')
    assert.is(await ask('pve2', 'ls /etc/pve/corosync.conf 2>/dev/null | wc -l'), '0\n')
    await lab.node('pve1').kill()
    await lab.node('pve1').boot()
    const stdout = await ask(
      'pve1',
      'corosync-quorumtool -s | grep Quorate:; stat -c %a /etc/pve/x /etc/pve/nodes /etc/pve/priv',
    )
    assert.is(stdout, 'Quorate:          No\n440\n555\n500\n')
    for (const change of ['echo y | tee /etc/pve/x', 'mkdir /etc/pve/y', 'mv /etc/pve/x /etc/pve/y', 'rm /etc/pve/x']) {
      assert.match((await on('pve1', change)).stderr, 'Permission denied', change)
    }
  }))

test('an isolated node keeps the old content of /etc/pve until it rejoins', () =>
  withInstalledLab(async ({ ask, file, lab }) => {
    const read = (node: string) => readFileSync(file(node, 'etc/pve/x'), 'utf8')
    await ask('pve1', 'echo old | tee /etc/pve/x')
    writeFileSync(file('pve3', 'run/sim/latency'), '9000\n')
    while (!(await ask('pve3', 'stat -c %a /etc/pve/x')).startsWith('4')) await lab.clock.sleep(500)
    await ask('pve1', 'echo new | tee /etc/pve/x')
    assert.equal(smallLabNodes.map(read), ['new\n', 'new\n', 'old\n'])
    writeFileSync(file('pve3', 'run/sim/latency'), '0\n')
    while (read('pve3') !== 'new\n') await lab.clock.sleep(500)
  }, 'clustered'))

test('a corosync.conf in /etc/pve is copied to every node, unless its config_version is older', () =>
  withInstalledLab(async ({ lab, ask, file }) => {
    const own = (node: string) => readFileSync(file(node, 'etc/corosync/corosync.conf'), 'utf8')
    const text = own('pve1')
    const write = async (version: number) => {
      const edited = text.replace(/config_version: \d+/, `config_version: ${version}`)
      await ask('pve1', `tee /etc/pve/corosync.conf <<'CONF'\n${edited}CONF`)
      return edited
    }
    const newer = await write(9)
    while (!smallLabNodes.every((node) => own(node) === newer)) await lab.clock.sleep(500)
    await write(8)
    await lab.clock.sleep(20_000)
    assert.equal(smallLabNodes.map(own), [newer, newer, newer])
  }, 'clustered'))

test('a write just after the loss of quorum fails late with EPERM, and later writes fail with EACCES', () =>
  withInstalledLab(async ({ on }) => {
    const first = await on(
      'pve3',
      'systemctl stop corosync; read -r a _ <$QUORATE_ROOT/proc/uptime; echo x | tee /etc/pve/x; read -r b _ <$QUORATE_ROOT/proc/uptime; echo "$((${b%.*} - ${a%.*}))"',
    )
    assert.match(first.stderr, 'Operation not permitted')
    assert.ok(Number(first.stdout) >= 5, first.stdout)
    assert.match((await on('pve3', 'echo x | tee /etc/pve/x')).stderr, 'Permission denied')
  }, 'clustered'))

test('a VMID is unique in the cluster, and .vmlist names its node', () =>
  withInstalledLab(async ({ ask, on, lab }) => {
    await ask('pve1', 'echo a | tee /etc/pve/nodes/pve1/lxc/100.conf')
    for (const place of ['nodes/pve2/qemu-server', 'nodes/pve1/qemu-server'])
      assert.match((await on('pve2', `echo b | tee /etc/pve/${place}/100.conf`)).stderr, 'File exists', place)
    await ask('pve2', 'mv /etc/pve/nodes/pve1/lxc/100.conf /etc/pve/nodes/pve3/lxc/100.conf')
    const list = async () =>
      JSON.parse(await ask('pve3', 'cat /etc/pve/.vmlist')) as { ids?: Record<string, { node: string }> }
    while ((await list()).ids?.['100']?.node !== 'pve3') await lab.clock.sleep(500)
  }, 'clustered'))

test('a lock is a folder that only one node can create, and it can be broken after 120 s', () =>
  withInstalledLab(async ({ ask, on, lab }) => {
    const lock = '/etc/pve/priv/lock/file-storage_cfg'
    const early = `mkdir -p /etc/pve/priv/lock && mkdir ${lock} && touch -d @0 ${lock}`
    assert.match((await on('pve1', early)).stderr, 'Permission denied')
    assert.match((await on('pve2', `mkdir ${lock}`)).stderr, 'File exists')
    await lab.clock.sleep(122_000)
    await ask('pve2', `touch -d @0 ${lock} && mkdir ${lock}`)
  }, 'clustered'))

test('without its database, pmxcfs starts empty and imports the local corosync.conf', () =>
  withInstalledLab(async ({ ask, file }) => {
    const seen = 'ls /etc/pve | grep -c -e who -e corosync.conf || true'
    writeFileSync(
      file('pve1', 'root/.ssh/authorized_keys2'),
      readFileSync(file('pve1', 'etc/pve/priv/authorized_keys')),
    )
    await ask('pve1', 'echo x | tee /etc/pve/who; systemctl restart pve-cluster')
    assert.is(await ask('pve1', seen), '1\n')
    const anew = 'systemctl stop pve-cluster; rm /var/lib/pve-cluster/config.db; systemctl start pve-cluster'
    await ask('pve1', anew)
    assert.is(await ask('pve1', seen), '0\n')
    await ask('pve1', `mkdir -p /etc/corosync; echo "totem {" >/etc/corosync/corosync.conf; ${anew}`)
    assert.is(await ask('pve1', seen), '1\n')
  }))

test('root logs in with the keys that are currently in /etc/pve, or with those on the local disk', () =>
  withInstalledLab(async ({ ask, lab, file }) => {
    const enters = () =>
      loginTestClient(lab, smallNodeAddress('pve1')).then(
        async (client) => client.end().then(() => true),
        () => false,
      )
    const keys = readFileSync(file('pve1', 'etc/pve/priv/authorized_keys'), 'utf8')
    assert.is(await enters(), true)
    await ask('pve1', 'systemctl stop pve-cluster')
    assert.is(await enters(), false)
    writeFileSync(file('pve1', 'root/.ssh/authorized_keys2'), keys)
    assert.is(await enters(), true)
    await ask('pve1', 'rm /root/.ssh/authorized_keys2; systemctl start pve-cluster')
    assert.is(await enters(), true)
    writeFileSync(file('pve1', 'etc/pve/priv/authorized_keys'), '')
    assert.is(await enters(), false)
  }))

test.run()
