/**
 * Checks the simulated pvecm against the behaviour of pve-cluster 9.1.6 (src/PVE/CLI/pvecm.pm, API2/ClusterConfig.pm
 * and Cluster/Setup.pm).
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { smallNodeAddress, smallLabNodes } from './small-lab.ts'
import { withInstalledLab, type InstalledLab } from './installed-lab.ts'

const facts = 'corosync-quorumtool -s | sed -n "s/^Nodes: *//p; s/^Quorate: *//p; s/^Total votes: *//p"'
const add = (peer: string, ...more: readonly string[]) =>
  `pvecm add ${smallNodeAddress(peer)} --use_ssh 1 ${more.join(' ')}`

/** Copies pve2's current authorized keys to authorized_keys2. */
function keyOnDisk(file: InstalledLab['file']): void {
  writeFileSync(file('pve2', 'root/.ssh/authorized_keys2'), readFileSync(file('pve2', 'etc/pve/priv/authorized_keys')))
}

test('pvecm joins three standalone nodes into one cluster with a shared /etc/pve', () =>
  withInstalledLab(async ({ ask, join, file }) => {
    for (const node of smallLabNodes) await ask(node, `echo ${node} | tee /etc/pve/who`)
    assert.equal(await Promise.all(smallLabNodes.map((node) => ask(node, 'cat /etc/pve/who'))), [
      'pve1\n',
      'pve2\n',
      'pve3\n',
    ])
    await join(...smallLabNodes)
    assert.equal(await Promise.all(smallLabNodes.map((node) => ask(node, 'cat /etc/pve/who'))), [
      'pve1\n',
      'pve1\n',
      'pve1\n',
    ])
    assert.equal(await Promise.all(smallLabNodes.map((node) => ask(node, facts))), Array(3).fill('3\nYes\n3\n'))
    await ask('pve3', 'echo new | tee /etc/pve/new')
    assert.is(await ask('pve1', 'cat /etc/pve/new'), 'new\n')
    assert.match(readFileSync(file('pve2', 'etc/corosync/corosync.conf'), 'utf8'), smallNodeAddress('pve3'))
    assert.match(await ask('pve2', 'pvecm status'), /^Name: +small\nConfig Version: +3\n/m)
    assert.match(await ask('pve2', 'pvecm nodes'), / 2 +1 pve2 \(local\)\n/)
  }))

test('pvecm add lists every reason against joining at once, and still exits with 0', () =>
  withInstalledLab(async ({ ask, on, join, trust, file }) => {
    await join('pve1')
    trust('pve2', 'pve1')
    writeFileSync(file('pve2', 'etc/pve/nodes/pve2/lxc/100.conf'), '')
    writeFileSync(file('pve2', 'etc/pve/corosync.conf'), 'totem {\n}\n')
    await ask('pve2', 'mkdir -p /etc/corosync; echo key >/etc/corosync/authkey')
    const { code, stdout, stderr } = await on('pve2', add('pve1', '--link0 198.51.100.99'))
    assert.is(code, 0)
    assert.equal((stdout + stderr).split('\n'), [
      'detected the following error(s):',
      "* authentication key '/etc/corosync/authkey' already exists",
      "* cluster config '/etc/pve/corosync.conf' already exists",
      '* this host already contains virtual guests',
      "* link0: cannot use IP '198.51.100.99', not found on local node!",
      'Check if node may join a cluster failed!',
      '',
    ])
    assert.match((await on('pve1', add('pve2'))).stdout, '* corosync is already running')
    const second = await on('pve1', 'pvecm create other')
    assert.is(second.code, 255)
    assert.match(second.stderr, "cluster config '/etc/pve/corosync.conf' already exists")
  }))

test("a joining node needs its key authorized on the peer, and the peer's host key in known_hosts", () =>
  withInstalledLab(async ({ on, join, trust, file }) => {
    await join('pve1')
    const refused = async () => assert.is((await on('pve2', add('pve1'))).stderr, 'unable to copy ssh ID\n')
    await refused()
    trust('pve2', 'pve1')
    const known = file('pve2', 'root/.ssh/known_hosts')
    const line = readFileSync(known, 'utf8')
    rmSync(known)
    await refused()
    writeFileSync(file('pve2', 'etc/ssh/ssh_known_hosts'), line)
    assert.match((await on('pve2', add('pve1'))).stdout, "successfully added node 'pve2' to cluster.")
  }))

test('pvecm addnode refuses a used address, mismatched links, and an existing name with other votes', () =>
  withInstalledLab(async ({ on, join }) => {
    await join('pve1')
    const refused = async (words: string, why: string) => {
      const { code, stderr } = await on('pve1', `pvecm addnode ${words}`)
      assert.equal([code, stderr], [255, `${why}\n`])
    }
    await refused(
      'pve2 --link0 198.51.100.11',
      "corosync: address '198.51.100.11' already used on link ring0_addr by node 'pve1'",
    )
    await refused(
      'pve2 --link0 203.0.113.12 --link1 10.0.0.12',
      "corosync: link 1 specified for new node doesn't exist in cluster config",
    )
    await refused('pve1 --link0 198.51.100.11 --votes 2 --force 1', "can't add existing node 'pve1'")
    await refused('pve2', 'no links and no fallback ip (new_node_ip) given, cannot join cluster')
  }))

test('an interrupted join leaves the first node without quorum, and "expected" and "delnode" fix it', () =>
  withInstalledLab(async ({ ask, on, join }) => {
    await join('pve1')
    await ask('pve1', `pvecm addnode pve2 --link0 ${smallNodeAddress('pve2')}`)
    assert.is(await ask('pve1', `${facts}; cat /etc/pve/.members | grep -o '"quorate": .'`), '1\nNo\n1\n"quorate": 0\n')
    const refused = await on('pve1', 'pvecm delnode pve2')
    assert.equal([refused.code, refused.stderr], [255, 'cluster not ready - no quorum?\n'])
    await ask('pve1', 'pvecm expected 1 && echo x | tee /etc/pve/x && pvecm delnode pve2')
    assert.is(await ask('pve1', facts), '1\nYes\n1\n')
    assert.not.match(await ask('pve1', 'cat /etc/pve/corosync.conf'), 'pve2')
    assert.match((await on('pve1', 'pvecm delnode pve1')).stderr, 'Cannot delete myself from cluster!')
    assert.match((await on('pve1', 'pvecm delnode pve2')).stderr, 'Node/IP: pve2 is not a known host of the cluster.')
  }))

test('a joining node waits for quorum in a background unit, and finishes once it has quorum', () =>
  withInstalledLab(async ({ ask, join, trust, lab, file }) => {
    await join('pve1')
    trust('pve2', 'pve1')
    // Until pve2 is quorate, its /etc/pve contains no key.
    keyOnDisk(file)
    // The latency prevents pve2's corosync from reaching the other nodes.
    writeFileSync(file('pve2', 'run/sim/latency'), '9000\n')
    await ask('pve2', `systemd-run --unit=joining ${add('pve1')}`)
    const until = async (command: string, wanted: string) => {
      while ((await ask('pve2', `${command} || true`)) !== wanted) await lab.clock.sleep(500)
    }
    await until('grep -o "waiting for quorum..." run/sim/journal', 'waiting for quorum...\n')
    assert.is(
      await ask('pve2', 'systemctl is-active joining; cat /etc/pve/corosync.conf | grep -c ring0'),
      'active\n2\n',
    )
    rmSync(file('pve2', 'run/sim/latency'))
    await until('systemctl is-active joining', 'inactive\n')
    assert.is(await ask('pve2', facts), '2\nYes\n2\n')
  }))

test('a join that is stopped while it waits leaves its node in the cluster, with a read-only /etc/pve', () =>
  withInstalledLab(async ({ ask, join, trust, lab, file, on }) => {
    await join('pve1')
    trust('pve2', 'pve1')
    keyOnDisk(file)
    writeFileSync(file('pve2', 'run/sim/latency'), '9000\n')
    await ask('pve2', `systemd-run --unit=joining ${add('pve1')}`)
    while (!readFileSync(file('pve2', 'run/sim/journal'), 'utf8').includes('waiting for quorum'))
      await lab.clock.sleep(500)
    await ask('pve2', 'systemctl stop joining')
    assert.is(await ask('pve2', `${facts}; ls /etc/corosync`), '1\nNo\n1\nauthkey\ncorosync.conf\n')
    assert.match((await on('pve2', add('pve1'))).stdout, 'corosync is already running')
  }))

test('pvecm accepts a duplicate node ID, and the join then fails to start pve-cluster', () =>
  withInstalledLab(async ({ on, join, trust }: InstalledLab) => {
    await join('pve1')
    trust('pve2', 'pve1')
    assert.match((await on('pve2', add('pve1', '--nodeid 1'))).stderr, 'starting pve-cluster failed')
  }))

test.run()
