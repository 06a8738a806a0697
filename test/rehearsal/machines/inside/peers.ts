/**
 * A program for `runTwinProgram`. Connects two devices to the demo lab, whose VPN is tinc and whose hosts have the
 * firewall. Each device is a network namespace behind NAT.
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { startPingSampler } from '../../../../scripts/lib/rehearsal/sampling/samplers.ts'
import { generateDeviceKeys } from '../../../renderers/wireguard-peers/device-keys.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { local, startOperatedTwin } from './operator.ts'

const { sh, deploy, quorate, twin, folder, nodes, pass } = await startOperatedTwin()
const keys = { laptop: generateDeviceKeys(), phone: generateDeviceKeys() }
type Device = keyof typeof keys

/** Also writes the file to the lab that `quorate peer` reads. */
function withPeers(reach: Partial<Record<Device, string>>): readonly LabEdit[] {
  const lines = Object.entries(reach).map(
    ([name, targets]) => `  ${name}: { publicKey: ${keys[name as Device].publicKey}, reach: ${targets} }\n`,
  )
  const text = `peers:\n${lines.join('')}`
  writeFileSync(join(folder, 'repository/lab/services/wireguard.yaml'), text)
  return [['services/wireguard.yaml', null, text]]
}

async function saveProfiles(device: Device): Promise<void> {
  writeFileSync(join(folder, `${device}.key`), keys[device].privateKey, { mode: 0o600 })
  rmSync(join(folder, device), { recursive: true, force: true })
  const saved = await quorate(`peer ${device} --private-key ${folder}/${device}.key --out ${folder}/${device}`)
  assert.is(saved.exit, 0)
}

/** Uses the profile without its DNS line, which needs resolvconf, and routes all of 10.0.0.0/8 into the tunnel. */
async function connect(device: Device, node: string): Promise<void> {
  const file = `/run/${node}.conf`
  const edit = `sed '/^DNS/d; s|^AllowedIPs.*|&, 10.0.0.0/8|' ${folder}/${device}/${node}.conf`
  const disconnect = 'for name in pve1 pve2 pve3; do ip link del $name || :; done'
  // wireguard-go keeps its socket in /run, which this namespace shares with the machine.
  const script = `profile=$(${edit}); mount -t tmpfs tmpfs /run; echo "$profile" >${file}; ${disconnect}; wg-quick up ${file}`
  writeFileSync(join(folder, 'connect'), script)
  await local(
    `ip netns exec ${device} sh -e ${folder}/connect >${folder}/connect.log 2>&1 || { cat ${folder}/connect.log >&2; exit 1; }`,
  )
}

const targets = ['10.0.1.53', '10.0.1.54', '10.0.1.11', '10.0.1.12', '10.0.1.1', '10.0.0.11', '10.0.0.12', '10.213.0.1']

/** Returns the addresses at which the device gets SSH's greeting. */
async function findReachable(device: Device): Promise<readonly string[]> {
  const greet = (ip: string) =>
    local(`ip netns exec ${device} timeout 8 bash --norc -c 'head -c 3 </dev/tcp/${ip}/22' || :`)
  const greetings = await Promise.all(targets.map(greet))
  return targets.filter((_, index) => greetings[index] === 'SSH')
}

const onNodes = (script: string) => Promise.all(nodes.map((node) => sh(node, script)))
const vpnProcesses = () => onNodes('systemctl show -p InvocationID tinc@cluster tinc@services corosync')
const traces = () =>
  onNodes(
    'ip -br link | grep wg- || :; nft list tables | sort; ip xfrm policy; find /run /etc -name "*quorate-peers*" -o -name "wg-peers*" -type f; systemctl list-units --all --no-legend "quorate-peers*"',
  )

for (const [index, device] of ['laptop', 'phone'].entries())
  await local(`ip netns add ${device}; ip link add to-${device} up type veth peer name eth0 netns ${device}
    ip address add 172.30.${index}.1/24 dev to-${device}; ip -n ${device} address add 172.30.${index}.2/24 dev eth0
    ip -n ${device} link set eth0 up; ip -n ${device} route add default via 172.30.${index}.1`)
await local(`echo 1 >/proc/sys/net/ipv4/ip_forward
  nft 'table ip home { chain out { type nat hook postrouting priority 100; ip saddr 172.30.0.0/16 masquerade; }; }'`)

const [tracesBefore, processesBefore] = [await traces(), await vpnProcesses()]
const laptop = '[dns2]'

// The last node cannot open the port, so the nodes before it are rolled back too.
await sh('pve1', 'wireguard-go blocker >/dev/null 2>&1; ip link set blocker up; wg set blocker listen-port 51800')
await deploy(withPeers({ laptop }), [], 3)
await sh('pve1', 'ip link del blocker')
assert.equal(await traces(), tracesBefore)

await deploy(withPeers({ laptop }))
await saveProfiles('laptop')
for (const node of nodes) {
  await connect('laptop', node)
  assert.equal(await findReachable('laptop'), ['10.0.1.54'], node)
}
const server = await local(`sed -n 's/^DNS = \\([^,]*\\),.*example.lab$/\\1/p' ${folder}/laptop/pve3.conf`)
assert.is(await local(`ip netns exec laptop dig +short @${server} dns2.example.lab`), '10.0.1.54')

// Through the guest's own node, because tinc loses packets by itself whenever its keys expire.
await connect('laptop', 'pve2')
await local('ip netns exec laptop ping -c 1 -w 10 10.0.1.54')
const pings = startPingSampler('laptop', '10.0.1.54')
await deploy(withPeers({ laptop, phone: '[{ to: [dns1, nodes], tcp: [22] }]' }))
await saveProfiles('phone')
await connect('phone', 'pve2')
assert.equal(await findReachable('phone'), ['10.0.1.53', '10.0.1.11', '10.0.1.12', '10.213.0.1'])
// An open connection must not keep the deployment from closing the guest's firewall again.
await local(`ip netns exec phone bash --norc -c 'exec 3</dev/tcp/10.0.1.53/22; timeout 120 cat <&3 >/dev/null 2>&1 &'`)
await deploy(withPeers({ laptop }))
assert.equal(await findReachable('phone'), [])
const samples = (await pings.stop()).slice(0, -5)
assert.ok(samples.length > 100)
assert.is(samples.filter(({ isUp }) => !isUp).length, 0)
assert.equal(await vpnProcesses(), processesBefore)

await sh('pve2', 'systemctl stop nftables')
assert.equal(await findReachable('laptop'), ['10.0.1.54'])
await sh('pve2', 'nft flush ruleset')
assert.equal(await findReachable('laptop'), [])
await sh('pve2', 'systemctl start nftables; rm /var/lib/quorate/keys/wireguard.peers.pve2.pem')
await deploy(withPeers({ laptop }), ['wireguard.peers.pve2'])
await saveProfiles('laptop')
await connect('laptop', 'pve2')
assert.equal(await findReachable('laptop'), ['10.0.1.54'])

// pve1 is the router, and has the first DNS server.
await twin.powerOff('pve1')
await connect('laptop', 'pve3')
await local('ip netns exec laptop ping -c 1 -w 90 10.0.1.54')
assert.equal(await findReachable('laptop'), ['10.0.1.54'])
await twin.powerOn('pve1')
await connect('laptop', 'pve1')
await local('ip netns exec laptop ping -c 1 -w 120 10.0.1.54')
assert.equal(await findReachable('laptop'), ['10.0.1.54'])
// The removed peer's old profile does not work on the node that has rebooted.
await connect('phone', 'pve1')
assert.equal(await findReachable('phone'), [])

await deploy([])
assert.equal(await traces(), tracesBefore)
assert.equal(await findReachable('laptop'), [])
await twin.powerOff('pve1')
await twin.powerOn('pve1')
await sh('pve1', 'for _ in $(seq 120); do ! ping -c 1 -w 1 10.0.1.54 || exit 0; sleep 1; done; exit 1')
await connect('laptop', 'pve1')
assert.equal(await findReachable('laptop'), [])
await local('for device in laptop phone; do ip netns pids $device | xargs -r kill; ip netns del $device; done')
await pass()
