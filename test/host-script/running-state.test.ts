/** What a rollback does to the kernel's state, with the real ip, nft, iptables, sysctl and wg. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles } from '../../scripts/lib/hosts/client/stage.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { startKernelHost, kernelHostSkipReason, type KernelHost } from '../deployment/kernel-host.ts'
import { callFencedVerb, minimalManifest, contentSha256 } from '../deployment/local-host.ts'
import { decodeStuckRollback } from '../deployment/raw-calls.ts'

const all = suite<{ host: KernelHost }>('running state')
const test = testUnlessSkipped(kernelHostSkipReason, all)
if (kernelHostSkipReason === null) {
  all.before.each(async (context) => void (context.host = await startKernelHost()))
  all.after.each(({ host }) => host.close())
}

const script = '/etc/web/apply.sh'

/** Activates a step that replaces a script and runs it. A rollback runs the old one. */
async function activate(
  host: KernelHost,
  next: string,
  { old = ':', generation = 'g1', undoneGenerations = [] as string[] } = {},
) {
  if (undoneGenerations.length === 0) host.write(script, old)
  const place = {
    path: script,
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    expectedHash: contentSha256(old),
  } as const
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation,
    files: [
      {
        ...place,
        op: 'put',
        hash: contentSha256(next),
        renderHash: contentSha256(next),
        source: Buffer.from(next),
        serial: null,
      },
    ],
    actions: [{ run: ['sh', '-e', join(host.root, script)] }],
    rollback: undoneGenerations.length === 0 ? { state: ['network', 'nftables', 'sysctl', 'wireguard'] } : {},
    undoneGenerations,
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{"commit":null}\n' },
  })
  await callFencedVerb(host, 'arm', generation, '600')
  await callFencedVerb(host, 'activate', generation)
}

async function rollBack(host: KernelHost, generation = 'g1'): Promise<void> {
  const { records } = await callFencedVerb(host, 'revert', generation)
  assert.is(decodeStuckRollback(records)?.problem, undefined)
  assert.ok(records.some(([kind]) => kind === 'reverted'))
}

const observe = (host: KernelHost) =>
  host
    .run(
      `ip -br link | sed 's/ UNKNOWN\\| UP\\| DOWN\\| LOWERLAYERDOWN//; s/NO-CARRIER,\\|,LOWER_UP\\|,M-DOWN//g'
      ip -o link | grep -o ': [^ ]*:\\|mtu [0-9]*\\|master [^ ]*' | xargs
      ip -o address show scope global | awk '{ print $2, $4 }'
      ip route show table all | grep -v 'table local\\|^fe80' | sed 's/ linkdown//'; ip -4 rule; ip -6 rule
      sysctl -a --pattern '^net[.]ipv[46]' 2>/dev/null; wg show all dump
      iptables-nft -t nat -S
      nft list tables | grep -v ' ip nat$' | while read -r table; do nft -s list $table 2>/dev/null | sed '/elements = .*expires/d' | xargs -d '\\n'; done`,
    )
    .split('\n')
    .map((line) => line.replaceAll(/\s+/g, ' '))
    .toSorted()

const peer = (digit: number) => Buffer.alloc(32, digit).toString('base64')
const table = (name: string, rule: string) =>
  `nft -f - <<END\ntable inet ${name}\ndelete table inet ${name}\ntable inet ${name} { chain input { type filter hook input priority 0; ${rule}; }; }\nEND`
const docker = 'iptables-nft -t nat -N DOCKER; iptables-nft -t nat -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER'

/** `host` sets up the host's state before the step. */
const changes: Record<string, { readonly host?: string; readonly step: string }> = {
  'a sysctl that the step sets for the first time': { step: 'sysctl -w net.ipv4.conf.all.arp_ignore=8' },
  'sysctls whose value has several words or is empty': {
    step: "sysctl -w 'net.ipv4.tcp_rmem=4096 65536 999999' net.ipv4.ip_local_reserved_ports=8080",
  },
  'the per-interface sysctls that enabling forwarding changes': {
    host: 'sysctl -w net.ipv4.ip_forward=0 net.ipv4.conf.wg0.forwarding=1 net.ipv4.conf.all.accept_redirects=0',
    step: 'sysctl -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1',
  },
  'the addresses and routes that disable_ipv6 removes': { step: 'sysctl -w net.ipv6.conf.all.disable_ipv6=1' },
  'an address and the default route': {
    host: 'ip address add 192.0.2.99/24 brd + dev eno1 label eno1:hand; ip route add 10.5.0.0/16 via 192.0.2.7 metric 5',
    step: 'ip -4 address flush dev eno1; ip address add 198.51.100.11/24 dev eno1; ip route add default via 198.51.100.1',
  },
  'routing rules and their tables': {
    host: 'ip rule add from 10.1.0.0/16 lookup 7; ip route add default via 192.0.2.7 table 7; ip route add blackhole 10.2.0.0/16',
    step: 'ip rule del lookup 7; ip route flush table 7; ip route del 10.2.0.0/16; ip rule add to 192.0.2.0/24 prohibit; ip -6 rule add fwmark 1 lookup 8',
  },
  'the MTU, MAC address and state of a NIC': {
    step: 'ip link set eno1 mtu 1300 address 02:00:00:00:00:01 down',
  },
  'a NIC that was moved into a new bridge': {
    step: 'ip link add vmbr0 type bridge; ip link set eno1 master vmbr0; ip link set vmbr0 up; ip -4 address flush dev eno1; ip address add 192.0.2.11/24 dev vmbr0',
  },
  "a guest's port that was detached from its bridge": {
    host: 'ip link add vmbr1 address 02:00:00:00:00:02 type bridge; ip link add veth100i0 type veth peer name inside; ip link set veth100i0 master vmbr1',
    step: 'ip link set veth100i0 nomaster',
  },
  'a new nftables table': { step: table('walls', 'tcp dport 22 drop') },
  'the rules of a table that has counters': {
    host: `${table('walls', 'counter accept')}\nping -c 1 127.0.0.1`,
    step: table('walls', 'tcp dport 22 counter drop'),
  },
  'unmanaged nftables tables that "flush ruleset" removed': {
    host: `${docker}\n${table('f2b-table', 'ip saddr 10.9.9.9 drop')}`,
    step: 'nft flush ruleset',
  },
  'WireGuard peers and the listening port': {
    host: `echo ${peer(9)} | wg set wg0 listen-port 51820 peer ${peer(1)} preshared-key /dev/stdin allowed-ips 10.0.5.1/32 peer ${peer(2)} allowed-ips 10.0.5.2/32`,
    step: `wg set wg0 listen-port 51900 peer ${peer(1)} remove peer ${peer(2)} allowed-ips 10.0.6.2/32 peer ${peer(3)} allowed-ips 10.0.5.3/32`,
  },
}

for (const [what, { host: prepared = ':', step }] of Object.entries(changes)) {
  test(`a rollback restores ${what}`, async ({ host }) => {
    host.run(prepared)
    const before = observe(host)
    await activate(host, step)
    assert.not.equal(observe(host), before)
    await rollBack(host)
    assert.equal(observe(host), before)
  })
}

test('a rollback keeps changes that other programs make while the step is armed', async ({ host }) => {
  host.run(`ip route add 10.6.0.0/16 via 192.0.2.7; ${table('gone', 'accept')}`)
  const before = observe(host)
  await activate(host, 'sysctl -w net.ipv4.conf.all.arp_ignore=8')
  const others = `sysctl -w net.ipv4.tcp_mtu_probing=2; ip address add 192.0.2.50/32 dev eno1; ip route del 10.6.0.0/16
    nft delete table inet gone; wg set wg0 peer ${peer(4)}; ${docker}`
  host.run(others)
  const expected = observe(host).map((line) => line.replace('all.arp_ignore = 8', 'all.arp_ignore = 0'))
  assert.not.equal(expected, before)
  await rollBack(host)
  assert.equal(observe(host), expected)
})

test('a rollback keeps changes by keepalived, babeld, DHCP, Docker, the Proxmox VE firewall and guests', async ({
  host,
}) => {
  const conf =
    'vrrp_instance a {\n  unicast_src_ip 192.0.2.12\n  virtual_ipaddress {\n    192.0.2.100/24 dev eno1\n    192.0.2.101\n  }\n}\n'
  host.write('/etc/keepalived/keepalived.conf', conf)
  host.run(`ip address add 192.0.2.100/24 dev eno1; ip route add 10.0.5.3 via 192.0.2.7 proto babel
    ip link add tap100i0 type veth peer name veth0a1b2c3\n${table('proxmox-firewall', 'accept')}`)
  const others = `ip address del 192.0.2.100/24 dev eno1; ip address add 192.0.2.101/32 dev eno1
    ip route del 10.0.5.3; ip route add 10.0.5.4 via 192.0.2.7 proto babel; ip address add 10.8.0.5/24 dev eno1 valid_lft 600 preferred_lft 600
    ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link del tap100i0\n${table('proxmox-firewall', 'drop')}`
  await activate(host, `${others}\nip address add 192.0.2.12/24 dev eno1`)
  const expected = observe(host).filter((line) => line !== 'eno1 192.0.2.12/24')
  await rollBack(host)
  assert.equal(observe(host), expected)
})

test("state that the rollback's own commands remove or overwrite is restored", async ({ host }) => {
  host.run('ip address add 192.0.2.99/24 dev eno1')
  const old = 'nft flush ruleset; ip address del 192.0.2.99/24 dev eno1; sysctl -w net.ipv4.ip_forward=0'
  await activate(host, 'true', { old })
  host.run(`${docker}; sysctl -w net.ipv4.ip_forward=1`)
  const expected = observe(host)
  await rollBack(host)
  assert.equal(observe(host), expected)
})

test('elements that traffic adds to a dynamic nftables set do not count as a difference', async ({ host }) => {
  const rules = (port: number) =>
    `nft -f - <<END\ntable inet walls\ndelete table inet walls\ntable inet walls { set seen { type ipv4_addr; flags dynamic; timeout 1h; }; chain input { type filter hook input priority 0; add @seen { ip saddr }; tcp dport ${port} drop; }; }\nEND`
  host.run(`${rules(25)}\nping -c 1 127.0.0.1`)
  await activate(host, rules(22), { old: rules(25) })
  await rollBack(host)
  assert.not.match(host.read('/var/lib/quorate/generations/g1/journal') ?? '', 'restoring')
})

test('the state is restored if the action fails halfway, and also if the old command fails', async ({ host }) => {
  const before = observe(host)
  await expectFailure(activate(host, 'ip -4 address flush dev eno1; exit 1', { old: 'exit 1' }))
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  assert.equal(
    records.filter(([kind]) => kind === 'unrestored' || kind === 'reverted').map(([kind, how]) => `${kind} ${how}`),
    ['unrestored old', 'reverted deployer'],
  )
  assert.equal(observe(host), before)
})

test('if the state cannot be restored, the rollback stays unfinished and prints a command that fixes it', async ({
  host,
}) => {
  await activate(host, "sysctl -w 'net.ipv4.tcp_rmem=4096 65536 999999'")
  host.replace('sysctl', `[ "$1" = -a ] && echo 'net.ipv4.tcp_rmem = 4096 65536 999999'`)
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  const stuck = decodeStuckRollback(records)
  assert.is(stuck?.on, 'state')
  assert.not.ok(records.some(([kind]) => kind === 'reverted'))
  assert.ok(existsSync(join(host.root, 'var/lib/quorate/generations/g1/reverting')))
  const [, wanted, command = ''] =
    /^net.ipv4.tcp_rmem is 4096 65536 999999 instead of ([\d ]+) \(run: (.*)\)$/.exec(stuck?.problem ?? '') ?? []
  host.run(command)
  assert.is(host.run('sysctl -n net.ipv4.tcp_rmem').replaceAll('\t', ' '), `${wanted}\n`)
  host.replace('sysctl', `echo 'net.ipv4.tcp_rmem = ${wanted}'`)
  await rollBack(host)
})

test('a rollback stays unfinished if the state cannot be read, until the snapshots are removed', async ({ host }) => {
  await activate(host, 'ip address add 192.0.2.12/24 dev eno1')
  host.replace('ip', 'echo "Cannot open netlink socket" >&2; exit 1')
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  assert.is(decodeStuckRollback(records)?.problem, 'the running state cannot be read (Cannot open netlink socket)')
  host.run(`rm -r ${host.root}/run/quorate-state`)
  await rollBack(host)
})

test('a step changes nothing if the state cannot be saved', async ({ host }) => {
  host.replace('ip', 'echo "Cannot open netlink socket" >&2; exit 1')
  const { failure } = await expectFailure(activate(host, 'true'))
  assert.match(failure.what, 'cannot save the running state for a rollback: Cannot open netlink socket')
  assert.is(host.read(script), ':')
})

test('rolling back a confirmed step restores its running state too, and that can itself be rolled back', async ({
  host,
}) => {
  const before = observe(host)
  const step = `sysctl -w net.ipv4.conf.all.arp_ignore=2; ip address add 192.0.2.12/24 dev eno1\n${table('walls', 'accept')}`
  const idempotent = step.replace('address add', 'address replace')
  await activate(host, idempotent)
  await callFencedVerb(host, 'confirm', 'g1')
  const confirmed = observe(host)
  await activate(host, ':', { old: idempotent, generation: 'g2', undoneGenerations: ['g1'] })
  assert.equal(observe(host), before)
  await rollBack(host, 'g2')
  assert.equal(observe(host), confirmed)
})

test('state snapshots are stored only in /run, and are removed at the end of the run', async ({ host }) => {
  host.run(`echo ${peer(8)} | wg set wg0 private-key /dev/stdin`)
  const key = host.run('wg show wg0 private-key').trim()
  const holders = () => host.run(`grep -rlF -- '${key}' ${host.root} || :`).replaceAll(host.root, '')
  await activate(host, 'true')
  await callFencedVerb(host, 'confirm', 'g1')
  assert.match(holders(), /^(\/run\/quorate-state\/.*\n)+$/)
  await callFencedVerb(host, 'prune')
  assert.is(holders(), '')
})

all.run()
