import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { configureSmallLab, smallCorosyncConf, plantFile } from './configure.ts'
import { loginTestClient } from './client.ts'
import { smallNodeAddress, smallNodeInterfaces, smallLabNodes, withSmallLab } from './small-lab.ts'

const facts = 'corosync-quorumtool -s | sed -n "s/^Nodes: *//p; s/^Quorate: *//p; s/^Total votes: *//p"'
const ring = 'corosync-quorumtool -s | sed -n "s/^Ring ID: *//p"'

test('three nodes form a quorate cluster with one ring ID, the same members and one VIP owner', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ask = async (command: string) =>
      Promise.all(smallLabNodes.map(async (node) => (await clients[node]!.exec(command)).stdout))
    assert.equal(new Set(await ask(ring)).size, 1)
    assert.equal(await ask(facts), ['3\nYes\n3\n', '3\nYes\n3\n', '3\nYes\n3\n'])
    const shown = await clients['pve1']!.exec('corosync-quorumtool -s')
    assert.equal(shown.code, 0)
    assert.match(shown.stdout, /^Date: {13}[A-Z][a-z]{2} [A-Z][a-z]{2} [ 1-3]\d \d\d:\d\d:\d\d 20\d\d$/m)
    assert.match(shown.stdout, /^Expected votes: {3}3$/m)
    assert.match(shown.stdout, /^ {9}1 {10}1 pve1 \(local\)\n {9}2 {10}1 pve2\n {9}3 {10}1 pve3$/m)
    const owners = await ask('ip -o -4 addr show to 10.0.1.1/32')
    assert.equal(
      owners.map((text) => text !== ''),
      [true, false, false],
    )
    assert.match((await ask('bridge link show dev services'))[0]!, ' master vmbr1 ')
    for (const client of Object.values(clients)) await client.end()
  }))

test('a node whose VPN stops loses quorum, the other two keep it, and its return raises the ring ID', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ask = async (node: string, command: string) => (await clients[node]!.exec(command)).stdout
    const before = await ask('pve1', ring)
    await ask('pve3', 'systemctl stop tinc@cluster')
    assert.equal(await ask('pve3', `${facts}; corosync-quorumtool -s >out; echo $?`), '1\nNo\n1\n2\n')
    assert.match(await ask('pve3', 'cat out'), /^Quorum: +2 Activity blocked$/m)
    assert.equal(await ask('pve1', facts), '2\nYes\n2\n')
    const during = await ask('pve1', ring)
    await ask('pve3', 'systemctl start tinc@cluster')
    const after = await ask('pve3', ring)
    assert.equal(await ask('pve1', ring), after)
    const number = (text: string) => Number.parseInt(text.split('.')[1] ?? '', 16)
    assert.ok(number(before) < number(during) && number(during) < number(after), `${before}${during}${after}`)
    // A VPN restart finishes before the token times out, but a corosync restart does not.
    await ask('pve2', 'systemctl restart tinc@cluster')
    assert.equal(await ask('pve1', ring), after)
    await ask('pve2', 'systemctl restart corosync')
    assert.ok(number(await ask('pve1', ring)) > number(after))
    for (const client of Object.values(clients)) await client.end()
  }))

test('a node cannot join with an older config_version, or over a VPN whose keys do not match', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ask = async (node: string, command: string) => (await clients[node]!.exec(command)).stdout
    for (const node of ['pve1', 'pve3']) plantFile(lab, node, '/etc/corosync/corosync.conf', smallCorosyncConf(2))
    assert.equal(await ask('pve1', 'corosync-cfgtool -R'), 'Reloading corosync.conf...\nDone\n')
    assert.equal(await ask('pve2', facts), '1\nNo\n1\n')
    assert.equal(await ask('pve2', 'systemctl restart corosync; echo $?'), '1\n')
    plantFile(lab, 'pve2', '/etc/corosync/corosync.conf', smallCorosyncConf(3))
    await ask('pve2', 'systemctl start corosync')
    assert.equal(await ask('pve2', facts), '3\nYes\n3\n')
    for (const node of ['pve1', 'pve3']) plantFile(lab, node, '/etc/corosync/corosync.conf', smallCorosyncConf(3))
    await ask('pve1', 'corosync-cfgtool -R')
    assert.equal(await ask('pve1', facts), '3\nYes\n3\n')
    const file = '/etc/tinc/cluster/hosts/pve1'
    const good = readFileSync(join(lab.folder('pve1'), file), 'utf8')
    for (const node of ['pve2', 'pve3']) {
      plantFile(lab, node, file, `${good}-----BEGIN RSA PUBLIC KEY-----\nanother\n-----END RSA PUBLIC KEY-----\n`)
      await ask(node, 'systemctl reload tinc@cluster')
    }
    assert.equal(await ask('pve1', 'ping -c 1 -W 2 10.0.0.12 >/dev/null; echo $?'), '1\n')
    assert.equal(await ask('pve1', facts), '1\nNo\n1\n')
    for (const client of Object.values(clients)) await client.end()
  }))

test('after a change, concurrent queries on all members return the same new ring ID', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const rings = async () =>
      Promise.all(
        [...smallLabNodes, ...smallLabNodes].map(
          async (node) => (await clients[node]!.exec('corosync-quorumtool -s')).stdout,
        ),
      ).then((texts) => texts.map((text) => Number.parseInt(/^Ring ID: +1\.([0-9a-f]+)$/m.exec(text)?.[1] ?? '', 16)))
    let last = 0
    for (let turn = 0; turn < 3; turn++) {
      const seen = new Set(await rings())
      assert.is(seen.size, 1, [...seen].join(' '))
      assert.ok([...seen][0]! > last, `${[...seen].join(' ')} after ${last}`)
      last = [...seen][0]!
      assert.equal([...new Set(await rings())], [last])
      await clients['pve2']!.exec('systemctl restart corosync')
    }
    for (const client of Object.values(clients)) await client.end()
  }))

test('two VPN hosts are connected if either has a ConnectTo with the right port, or a third host relays', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ping = async (to: string) => (await clients['pve1']!.exec(`ping -c 1 -W 2 ${to} >/dev/null; echo $?`)).stdout
    const conf = (peers: string) => plantFile(lab, 'pve1', '/etc/tinc/cluster/tinc.conf', `Name = pve1\n${peers}`)
    const reload = (node: string) => clients[node]!.exec('systemctl reload tinc@cluster')
    conf('')
    await reload('pve1')
    // pve2 and pve3 are configured to connect.
    assert.equal(await ping('10.0.0.12'), '0\n')
    for (const node of ['pve1', 'pve2']) plantFile(lab, node, '/etc/tinc/cluster/hosts/pve1', 'Port = 655\n')
    plantFile(lab, 'pve2', '/etc/tinc/cluster/hosts/pve1', 'Port = 700\n')
    await reload('pve2')
    assert.equal(await ping('10.0.0.13'), '0\n')
    assert.equal(await ping('10.0.0.12'), '0\n', 'by way of pve3')
    await clients['pve3']!.exec('systemctl stop tinc@cluster')
    assert.equal(await ping('10.0.0.12'), '1\n')
    conf('ConnectTo = pve2\n')
    await reload('pve1')
    assert.equal(await ping('10.0.0.12'), '0\n')
    // tinc reads its own port only at startup.
    plantFile(lab, 'pve1', '/etc/tinc/cluster/hosts/pve1', 'Port = 700\n')
    conf('')
    await reload('pve1')
    assert.equal(await ping('10.0.0.12'), '1\n')
    await clients['pve1']!.exec('systemctl restart tinc@cluster')
    assert.equal(await ping('10.0.0.12'), '0\n')
    for (const client of Object.values(clients)) await client.end()
  }))

test('the reachable host with the highest priority holds the VIP, and answers pings to it', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ask = async (command: string) =>
      Promise.all(smallLabNodes.map(async (node) => (await clients[node]!.exec(command)).stdout))
    const owners = async () => (await ask('ip -o -4 addr show to 10.0.1.1/32')).map((text) => text !== '')
    const pings = () => ask('ping -c 1 -W 2 10.0.1.1 >/dev/null; echo $?')
    await clients['pve1']!.exec('systemctl stop keepalived')
    assert.equal(await owners(), [false, true, false])
    assert.equal(await pings(), ['0\n', '0\n', '0\n'])
    // pve3 is now isolated, so it also takes the VIP.
    await clients['pve3']!.exec('systemctl stop tinc@services')
    assert.equal(await owners(), [false, true, true])
    for (const node of ['pve2', 'pve3']) await clients[node]!.exec('systemctl stop keepalived')
    assert.equal(await pings(), ['1\n', '1\n', '1\n'])
    for (const client of Object.values(clients)) await client.end()
  }))

test('a host that loses its only gateway is unreachable, and one that loses only its IPv6 gateway is not', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const pve1 = clients['pve1']!
    const sim = (file: string) => join(lab.folder('pve1'), 'run/sim', file)
    const file = smallNodeInterfaces('pve1')
    writeFileSync(sim('public'), 'vmbr0 198.51.100.11/24\nvmbr0 2001:db8::11/64\n')
    writeFileSync(sim('gateways'), '198.51.100.1\n2001:db8::1\n')
    const six = 'iface vmbr0 inet6 static\n  address 2001:db8::11/64 # the second\n'
    plantFile(lab, 'pve1', '/etc/network/interfaces', `${file}${six}  gateway 2001:db8::1  # beside it\n`)
    await pve1.exec('ifreload -a')
    assert.equal(readFileSync(sim('dead'), 'utf8'), '')
    plantFile(lab, 'pve1', '/etc/network/interfaces', `${file}${six}`)
    await pve1.exec('ifreload -a')
    assert.equal(readFileSync(sim('dead'), 'utf8'), '2001:db8::11\n')
    assert.ok(lab.node('pve1').reachable())
    for (const client of Object.values(clients)) client.sftp.on('error', () => {})
    plantFile(lab, 'pve1', '/etc/network/interfaces', file.replace(/ +gateway .*\n/, ''))
    await pve1.exec('ifreload -a').catch(() => {})
    while (lab.node('pve1').reachable()) await lab.clock.sleep(10)
    assert.equal(readFileSync(sim('dead'), 'utf8'), '198.51.100.11\n2001:db8::11\n')
    for (const node of ['pve2', 'pve3']) await clients[node]!.end()
  }))

test('frequently polled commands start no subprocess', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    await clients['pve2']!.exec('corosync-quorumtool -s')
    const questions = [
      'corosync-quorumtool -s',
      'ping -c 1 10.0.0.13',
      'ping -c 1 10.0.1.1',
      'ip -o addr show dev vmbr1',
      'bridge link show dev services',
      'systemctl is-active corosync',
      'sync run/sim/on',
    ]
    for (const question of questions) {
      const bare = `program=$(command -v ${question.split(' ')[0]}) && PATH=/nonexistent && "$program" ${question.replace(/^\S+/, '')}`
      const [usual, alone] = [await clients['pve2']!.exec(question), await clients['pve2']!.exec(bare)]
      const undated = (text: string) => text.replace(/^Date: .*$/m, '')
      assert.equal([alone.code, undated(alone.stdout), alone.stderr], [0, undated(usual.stdout), ''], question)
    }
    for (const client of Object.values(clients)) await client.end()
  }))

test('a restarted node keeps its own config_version while the other nodes are isolated', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const ask = async (node: string, command: string) => (await clients[node]!.exec(command)).stdout
    const hasty = smallCorosyncConf(2).replace('cluster_name: small\n', 'cluster_name: small\n  token: 1000\n')
    for (const node of smallLabNodes) plantFile(lab, node, '/etc/corosync/corosync.conf', hasty)
    await ask('pve1', 'corosync-cfgtool -R')
    for (const node of smallLabNodes) writeFileSync(join(lab.folder(node), 'run/sim/latency'), '2000\n')
    assert.equal(await ask('pve1', facts), '1\nNo\n1\n')
    for (const node of ['pve2', 'pve1', 'pve3']) {
      plantFile(lab, node, '/etc/corosync/corosync.conf', smallCorosyncConf(3))
      await ask(node, 'systemctl restart corosync')
      assert.equal(await ask(node, 'cat "$QUORATE_ROOT/run/sim/loaded/corosync.identity"'), 'small/3\n', node)
    }
    assert.equal(await ask('pve2', facts), '3\nYes\n3\n')
    for (const client of Object.values(clients)) await client.end()
  }))

test('a node that loses its public address is unreachable until its own timer restores the address', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    for (const client of Object.values(clients)) client.sftp.on('error', () => {})
    const pve2 = clients['pve2']!
    await pve2.exec(
      'cp etc/network/interfaces keep; systemd-run --on-active=30 --unit=back /bin/sh -c "cp \\$QUORATE_ROOT/keep \\$QUORATE_ROOT/etc/network/interfaces; ifreload -a"',
    )
    plantFile(lab, 'pve2', '/etc/network/interfaces', smallNodeInterfaces('pve2', '203.0.113.99'))
    const lost = await pve2.exec('ifreload -a').then(() => '', String)
    if (lost === '') while (lab.node('pve2').reachable()) await lab.clock.sleep(10)
    assert.match(await lab.dial(smallNodeAddress('pve2'), 22).then(() => '', String), 'ETIMEDOUT')
    assert.equal((await clients['pve1']!.exec(facts)).stdout, '2\nYes\n2\n')
    while (!lab.node('pve2').reachable()) await lab.clock.sleep(500)
    const again = await loginTestClient(lab, smallNodeAddress('pve2'))
    assert.equal((await again.exec(facts)).stdout, '3\nYes\n3\n')
    await again.end()
  }))

test('ifreload removes a tap from its bridge unless bridge-ports or the condone regex includes it', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const port = async () => (await clients['pve1']!.exec('ifreload -a; bridge link show dev services')).stdout
    assert.match(await port(), 'master vmbr1')
    const bare = smallNodeInterfaces('pve1').replace('bridge-ports services', 'bridge-ports none')
    plantFile(lab, 'pve1', '/etc/network/interfaces', bare)
    assert.match(await port(), 'master vmbr1')
    plantFile(lab, 'pve1', '/etc/network/interfaces', bare.replace(/ *bridge-ports-condone-regex.*\n/, ''))
    assert.equal(await port(), '')
    for (const client of Object.values(clients)) await client.end()
  }))

test('dnsmasq answers from the files that it loaded at its last start or reload', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    plantFile(lab, 'dns1', '/etc/dnsmasq.conf', 'domain=example.lab\nexpand-hosts\naddn-hosts=/etc/dnsmasq.hosts\n')
    plantFile(lab, 'dns1', '/etc/dnsmasq.hosts', '10.0.1.53 dns1\n')
    const ask = async (name: string) =>
      (await clients['pve1']!.exec(`dig +short +time=2 +tries=1 @10.0.1.53 ${name}; echo $?`)).stdout
    assert.match(await ask('dns1.example.lab'), /connection refused\n.*\n9\n$/)
    const { run } = await guest(lab, clients['pve1']!.ssh)
    await run('systemctl start dnsmasq')
    assert.equal(await ask('dns1.example.lab'), '10.0.1.53\n0\n')
    plantFile(lab, 'dns1', '/etc/dnsmasq.hosts', '10.0.1.53 dns1\n10.0.1.21 vdi1\n')
    assert.equal(await ask('vdi1.example.lab'), '0\n')
    await run('systemctl reload dnsmasq')
    assert.equal(await ask('vdi1.example.lab'), '10.0.1.21\n0\n')
    assert.equal((await clients['pve3']!.exec('dig +short @10.0.1.53 vdi1')).stdout, '10.0.1.21\n')
    for (const client of Object.values(clients)) await client.end()
  }))

async function guest(lab: Parameters<typeof loginTestClient>[0], jump: import('ssh2').Client) {
  const sock = await new Promise<import('ssh2').ClientChannel>((resolve, reject) => {
    jump.forwardOut('127.0.0.1', 0, '10.0.1.53', 22, (error, channel) => (error ? reject(error) : resolve(channel)))
  })
  const client = await loginTestClient(lab, '10.0.1.53', sock)
  return { run: async (command: string) => (await client.exec(command)).stdout }
}

test('each configuration checker accepts a valid file, and rejects a broken one with the real exit code', () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const checkers = [
      ['corosync -t -c', 8],
      ['keepalived -t -f', 5],
      ['dnsmasq --test -C', 1],
      ['nft -c -f', 1],
      ['ifup -a -s -i', 1],
    ] as const
    plantFile(lab, 'pve1', '/tmp/good', 'anything\n')
    plantFile(lab, 'pve1', '/tmp/bad', 'anything\n# embedded: refuse\n')
    for (const [checker, code] of checkers) {
      assert.equal((await client.exec(`${checker} /tmp/good`)).code, 0, checker)
      const bad = await client.exec(`${checker} /tmp/bad`)
      assert.equal(bad.code, code, checker)
      assert.not.equal(bad.stderr, '', checker)
    }
    assert.equal((await client.exec('keepalived -t -f /tmp/missing')).code, 0)
    assert.equal((await client.exec('dnsmasq --test -C /tmp/missing')).code, 3)
    await client.end()
  }))

test('a unit with a broken configuration file fails as the real daemon does', () =>
  withSmallLab(async (lab) => {
    const clients = await configureSmallLab(lab)
    const pve1 = clients['pve1']!
    plantFile(lab, 'pve1', '/etc/tinc/cluster/tinc.conf', 'Name = pve1\nConnectTo\n')
    // A reload with a broken tinc.conf terminates tincd, but systemctl succeeds because it only sends a signal.
    assert.equal(
      (await pve1.exec('systemctl reload tinc@cluster; echo $?; systemctl is-active tinc@cluster; echo $?')).stdout,
      '0\nfailed\n3\n',
    )
    assert.equal((await pve1.exec('ip -o addr show dev cluster')).stderr, 'Device "cluster" does not exist.\n')
    plantFile(lab, 'pve1', '/etc/keepalived/keepalived.conf', 'vrrp_instance x {\n  interface vmbr9\n}\n')
    assert.equal((await pve1.exec('systemctl restart keepalived; echo $?')).stdout, '1\n')
    assert.match((await pve1.exec('journalctl -u keepalived')).stdout, "vmbr9 for vrrp_instance doesn't exist")
    for (const client of Object.values(clients)) await client.end()
  }))

test.run()
