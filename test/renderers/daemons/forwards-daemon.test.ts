/** Tests port forwards and Docker's published ports with real nftables. A DNAT rule is the test double for Docker. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findPortForwardConflicts } from '../../../renderers/firewall/forwards/problems.ts'
import { validateFirewallService } from '../../../renderers/firewall/problems.ts'
import { renderers } from '../../../renderers/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { diffAllowedTraffic } from '../../../scripts/lib/analysis/reachability.ts'
import { addServiceNetworkFlowsToLab } from '../../../scripts/lib/definition/service-settings.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { renderEdited } from '../../rehearsal/edited-lab.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { generateDeviceKeys } from '../wireguard-peers/device-keys.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

const walled = await loadTestLab('walled')
const git = { hosts: ['nodes'], tcp: [2200], udp: [2200], guest: 'names1', port: 7 }

function withFirewall(firewall: Json): Lab {
  return addServiceNetworkFlowsToLab({ ...walled, services: { ...walled.services, firewall } }, renderers)
}

/** The node gate1, a client, a guest whose router is absent, and a container. */
const network = String.raw`set -e
mount -t tmpfs tmpfs /run
mkdir /run/upper /run/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
mkdir -p /etc/quorate
cp "$1"/* /etc/quorate
sysctl -qw net.ipv4.ip_forward=0
at() { name=$1; shift; nsenter --net=/run/$name "$@"; }
attach() {
  : >/run/$1
  unshare -n mount --bind /proc/self/ns/net /run/$1
  ip link add $2 type veth peer name eth0 netns /run/$1
  ip addr add $3/24 dev $2; ip link set $2 up
  at $1 ip addr add $4/24 dev eth0; at $1 ip link set eth0 up
  at $1 ip route add default via $5
}
attach client eno1 192.0.2.11 192.0.2.1 192.0.2.11
attach guest br-lan 10.3.0.11 10.3.0.53 10.3.0.1
attach container docker0 172.17.0.1 172.17.0.2 172.17.0.1
at client ip addr add 192.0.2.2/24 dev eth0
serve() {
  at $1 socat $2-$3:7,fork SYSTEM:'read line; echo $SOCAT_PEERADDR' &
  until at $1 ss -Hln --$2 | grep -q :7; do sleep 0.05; done
}
serve guest tcp listen; serve guest udp recvfrom; serve container tcp listen; serve client tcp listen
ask() { echo "$1=$(echo x | at $2 socat -t 3 - $3,connect-timeout=1 2>/dev/null)"; }
start() { sh /etc/quorate/forwards.sh start /etc/quorate/forwards.nft; }
stop() { sh /etc/quorate/forwards.sh stop; }
`

/** The rules are loaded from their own listing, as after a rollback. */
const script = `${network}
nft -f /etc/quorate/firewall.nft
start
nft list ruleset >/run/listed; nft flush ruleset; nft -f /run/listed
nft 'table ip docker { chain nat { type nat hook prerouting priority -100; tcp dport { 8080, 8081 } dnat to 172.17.0.2:7; }; }'
ask tcp client tcp:192.0.2.11:2200
ask udp client udp:192.0.2.11:2200
ask stranger client tcp:192.0.2.11:2200,bind=192.0.2.2
ask 'other address' client tcp:10.3.0.11:2200
ask published client tcp:192.0.2.11:8080
ask 'without flow' client tcp:192.0.2.11:8081
ask outgoing container tcp:192.0.2.1:7
at guest ip route add 192.0.2.0/24 via 10.3.0.11
ask routed client tcp:10.3.0.53:7
ask 'routed from a guest' guest tcp:192.0.2.1:7
stop
ask removed client tcp:192.0.2.11:2200
ask 'routed after the removal' client tcp:10.3.0.53:7
ask 'still published' client tcp:192.0.2.11:8080
`

const it = testUnlessSkipped(daemonSkipReason('nft', 'conntrack', 'ip', 'nsenter', 'socat', 'sysctl'), test)

it('only forwarded ports and published ports with a flow pass through a node', async () => {
  const lab = withFirewall({
    hosts: ['all'],
    docker: true,
    flows: { web: { from: ['anywhere'], to: ['nodes'], tcp: [8080, '9000-9010', 7] } },
    forwards: {
      git: { ...git, from: ['192.0.2.1', '2001:db8:7::/64'] },
      range: { hosts: ['gate1'], udp: ['3000-3010', 3020], guest: 'names1' },
    },
  })
  await withFilledFiles(lab, (folder) => {
    const { stdout, stderr, status } = inNamespace(script, join(folder, 'gate1/etc/quorate'))
    assert.is(status, 0, stderr)
    assert.equal(
      stdout.split('\n').filter((line) => /=./.test(line)),
      ['tcp=10.3.0.11', 'udp=10.3.0.11', 'published=192.0.2.1', 'outgoing=172.17.0.2', 'still published=192.0.2.1'],
    )
    return Promise.resolve()
  })
})

async function runOnNode(lines: string, expected: string): Promise<void> {
  await withFilledFiles(withFirewall({ forwards: { git } }), (folder) => {
    const setUp = `${network}\nip link del docker0; at guest ip route add 192.0.2.0/24 via 10.3.0.11`
    const { stdout, stderr, status } = inNamespace(`${setUp}\n${lines}`, join(folder, 'gate1/etc/quorate'))
    assert.is(status, 0, stderr)
    assert.is(stdout.trim().replaceAll('\n', ' '), expected)
    return Promise.resolve()
  })
}

for (const variables of ['net.ipv4.ip_forward=1', 'net.ipv4.conf.eno1.forwarding=1 net.ipv4.conf.br-lan.forwarding=1'])
  it(`a node that already routes keeps routing: ${variables}`, () =>
    runOnNode(
      `sysctl -qw ${variables}; before=$(sysctl -ar forward)
      start; start; ask during client tcp:10.3.0.53:7
      stop; [ "$(sysctl -ar forward)" = "$before" ]; nft list tables`,
      'during=192.0.2.1',
    ))

it('removing a forward deletes its tracked connections, and fails if it cannot', () =>
  runOnNode(
    `count() { conntrack --dump --dst-nat | wc -l; }
    start; ask tcp client tcp:192.0.2.11:2200; count
    printf '#!/bin/sh\\n[ "$1" != --delete ] && exec %s "$@"' "$(command -v conntrack)" >/run/conntrack; chmod +x /run/conntrack
    (PATH=/run:$PATH; stop) || echo failed
    stop; count`,
    'tcp=10.3.0.11 1 failed 0',
  ))

const smtp = { hosts: ['nodes'], tcp: [25], guest: 'names1', port: 7 }
const mailProblems = (more: object) =>
  validateFirewallService(withFirewall({ forwards: { smtp: { ...smtp, ...more } } }))

test("a forward that hides a mail's sender is reported, unless the lab asks for that", () => {
  assert.equal(
    [{}, { keepClientAddress: true }, { keepClientAddress: false }].map((more) =>
      mailProblems(more).map(({ rule }) => rule),
    ),
    [['forward-hides-mail-sender'], ['forward-replies-bypass-node'], []],
  )
})

it('with the suggested node and gateway, the guest sees the sender, and still reaches its own public port', async () => {
  const [, node = '', gateways = '', name = ''] =
    /hosts: \[(\w+)\].*gateway: \[(.*?)\].* in "(\w+)"/.exec(mailProblems({})[0]!.help) ?? []
  const guest = walled.hosts['names1']!
  const addresses = { ...guest.addresses, [name]: { ...guest.addresses[name]!, gateways: gateways.split(', ') } }
  const lab = addServiceNetworkFlowsToLab(
    {
      ...walled,
      hosts: { ...walled.hosts, names1: { ...guest, addresses } },
      services: {
        ...walled.services,
        firewall: { hosts: ['all'], docker: false, forwards: { smtp: { ...smtp, hosts: [node] } } },
      },
    },
    renderers,
  )
  assert.equal(validateFirewallService(lab), [])
  await withFilledFiles(lab, (folder) => {
    const lines = `at guest ip route replace default via 10.3.0.11; at guest ip link set lo up; start
      cp "$2"/firewall* /etc/quorate; at guest nft -f /etc/quorate/firewall.nft
      ask outside client tcp:192.0.2.11:25; ask itself guest tcp:192.0.2.11:25`
    const { stdout, stderr } = inNamespace(
      `${network}\n${lines}`,
      ...[node, 'names1'].map((host) => join(folder, host, 'etc/quorate')),
    )
    assert.is(stdout, 'outside=192.0.2.1\nitself=10.3.0.11\n', stderr)
    return Promise.resolve()
  })
})

test('ports that only a peer or a trusted network may reach can be forwarded, unlike VPN and ACME challenge ports', async () => {
  const peers = `peers: { laptop: { publicKey: ${generateDeviceKeys().publicKey}, reach: [nodes] } }`
  const { lab } = await renderEdited('docs/examples/demo', [
    ['services/wireguard.yaml', null, peers],
    ['services/proxmox.yaml', null, 'version: 9\ncertificate: { pve1: web }'],
    [
      'services/acme.yaml',
      null,
      'email: a@example.com\nagreeToTerms: true\ncertificates: { web: { names: [a.example.com] } }',
    ],
  ])
  const flows = { trusted: { from: ['services'], to: ['nodes'], tcp: ['1024-65535'] } }
  const isRefused = (protocol: string) => (port: number) => {
    const firewall = {
      hosts: ['nodes'],
      flows,
      forwards: { git: { hosts: ['nodes'], [protocol]: [port], guest: 'dns1', port: 7 } },
    }
    return findPortForwardConflicts({ ...lab, services: { ...lab.services, firewall } }).length > 0
  }
  assert.equal([22, 80, 443, 655, 2222, 8006].filter(isRefused('tcp')), [22, 80, 655, 8006])
  assert.equal([656, 2222, 5405, 51800].filter(isRefused('udp')), [656, 5405, 51800])
})

test('a port in use is refused, and a private port that a forward opens gets a warning', () => {
  const rules = (forwards: Json) => findPortForwardConflicts(withFirewall({ forwards })).map(({ rule }) => rule)
  assert.equal(rules({ git }), [])
  assert.equal(rules({ git: { ...git, tcp: [2222] } }), ['forward-port-in-use'])
  assert.equal(rules({ git, other: { ...git, udp: [2201] } }), ['forward-port-in-use'])
  assert.equal(rules({ git: { ...git, port: 53 } }), ['forward-exposes-port', 'forward-exposes-port'])
})

test('a review shows the clients of a forward, not the nodes', () => {
  const { opens } = diffAllowedTraffic(withFirewall({ forwards: {} }), withFirewall({ forwards: { git } }), renderers)
  const at = ['tcp', 'udp'].map((protocol) => `${protocol} 7 via port 2200 of gate1, gate2`)
  assert.equal(opens, [{ from: ['anywhere'], to: ['names1'], at }])
})

test.run()
