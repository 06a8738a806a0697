/** A program for `runTwinProgram`. Forwards ports to the wiki on pve3, while pve1 and then pve2 is its router. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { local, startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, deploy, rollBack, twin, lab, nodes, context, pass } = await startOperatedTwin()

const git = 'forwards:\n  git: { hosts: [nodes], tcp: [2222], guest: wiki, port: 22 }\n'
const echo = `  echo: { hosts: [nodes], from: [198.18.0.2, '2001:2::2'], tcp: [7000], udp: [7000], guest: wiki, port: 7 }
hosts: [all]
docker: true
`
const withFirewall = (text: string): readonly LabEdit[] => [['services/firewall.yaml', null, text]]
const publicAddresses = (node: string) =>
  lab.hosts[node]?.addresses['public']?.addresses.map(({ ip, family }) => (family === 4 ? ip : `[${ip}]`)) ?? []

/** Returns the start of the reply, which is empty if there is none. */
const ask = (target: string, enter = '') =>
  local(`echo hello | ${enter} socat -t 3 - ${target},connect-timeout=5,readbytes=3 2>/dev/null | cat`)

async function assertForwarded(through: readonly string[], hasEcho = true): Promise<void> {
  for (const address of through.flatMap(publicAddresses)) {
    assert.is(await ask(`tcp:${address}:2222`), 'SSH', address)
    if (!hasEcho) continue
    assert.is(await ask(`tcp:${address}:7000`), 'hel', address)
    // UDP does not repeat a packet that the VPN has lost.
    await waitUntil(async () => (await ask(`udp:${address}:7000`)) === 'hel', 10)
  }
}

const readState = () =>
  Promise.all(
    [...nodes, 'wiki'].map((host) =>
      sh(
        host,
        `nft list tables | sort; sysctl -ar 'forward|accept_ra$' | grep -v 'veth\\|vvisit'; sshd -T | grep -i persource
        find /etc -name '*forward*' -path '*quorate*'; systemctl list-units --all --no-legend 'quorate-f*'`,
      ),
    ),
  )
const isRouter = async (node: string) => (await sh(node, 'ip address')).includes(' 10.0.1.1/')

for (const listener of ['tcp6-listen', 'udp6-recvfrom'])
  spawn('ip', ['netns', 'exec', 'wiki', 'socat', `${listener}:7,fork`, 'pipe'], { stdio: 'ignore' })
const initial = await readState()

context.reportStage('a forward that is rolled back leaves nothing behind')
await rollBack(withFirewall(git), 'firewall.forwards')
assert.equal(await readState(), initial)

context.reportStage('a forward needs no firewall')
await deploy(withFirewall(git))
await assertForwarded(nodes, false)
assert.is.not(await sh('pve1', 'sysctl -n net.ipv6.conf.vmbr1.accept_ra'), '2', 'guests could advertise routes')

context.reportStage("a scanner does not make the guest's sshd block the node")
for (let attempt = 0; attempt < 60; attempt += 1) assert.is(await ask(`tcp:${publicAddresses('pve3')[0]}:2222`), 'SSH')

context.reportStage('with the firewall, only the listed clients and the public addresses match')
await deploy(withFirewall(git + echo))
assert.ok(await isRouter('pve1'))
await assertForwarded(nodes)
const [address = ''] = publicAddresses('pve2')
assert.is(await ask(`tcp:${address}:2222`, 'ip netns exec wan.'), 'SSH')
for (const protocol of ['tcp', 'udp']) assert.is(await ask(`${protocol}:${address}:7000`, 'ip netns exec wan.'), '')
assert.is(await ask('tcp:10.0.1.12:2222', 'ip netns exec wiki'), '')
assert.is(await ask(`tcp:${address}:2222`, 'ip netns exec wiki'), 'SSH')

context.reportStage('the router moves, and an open connection survives that')
const connection = connect(7000, address).on('error', () => {})
const isEchoing = (seconds: number) => {
  connection.write('x')
  return once(connection, 'data', { signal: AbortSignal.timeout(seconds * 1000) }).then(Boolean, () => false)
}
assert.ok(await isEchoing(30))
await sh('pve1', 'systemctl stop keepalived')
await waitUntil(() => isRouter('pve2'))
await assertForwarded(nodes)
assert.ok(await isEchoing(30))

context.reportStage('the other nodes forward while one is off, and so does that node after its boot')
await twin.powerOff('pve1')
await assertForwarded(['pve2', 'pve3'])
await twin.powerOn('pve1')
await waitUntil(() => assertForwarded(nodes).then(() => true))
await sh('pve2', 'systemctl restart nftables')
await assertForwarded(['pve2'])

context.reportStage('removing the file ends open connections, and unloads the firewall too')
assert.ok(await isEchoing(30))
await deploy([])
assert.not(await isEchoing(3))
assert.is(await ask(`tcp:${address}:2222`), '')
assert.equal(await readState(), initial)
await pass()
