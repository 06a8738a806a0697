/** Sends real packets through the peers' rendered files, with wireguard-go or the kernel's WireGuard, and nftables. */
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { wireguard } from '../../../renderers/wireguard/index.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { renderEdited, type LabEdit } from '../../rehearsal/edited-lab.ts'
import { withFilledFiles } from '../filled-files.ts'
import { generateDeviceKeys } from './device-keys.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'
import peerNetwork from './peer-network.sh'
import unitLines from '../daemons/unit-lines.sh'

const it = testUnlessSkipped(
  daemonSkipReason('wg-quick', 'wireguard-go', 'nft', 'python3', 'ping', 'dnsmasq', 'dig'),
  test,
)
const itWithForwards = testUnlessSkipped(daemonSkipReason('wireguard-go', 'nft', 'python3', 'conntrack'), test)
const devices = { laptop: generateDeviceKeys(), phone: generateDeviceKeys() }
const addresses = { laptop: '10.213.0.2', phone: '10.213.0.3' }

/** What each peer may reach. */
type Revision = Partial<Record<keyof typeof devices, string>>

/** Returns the lines that the script prints. It can use the functions of peer-network.sh. */
async function run(revisions: Readonly<Record<string, Revision>>, script: string, edits: readonly LabEdit[] = []) {
  return await withTempFolder(async (folder) => {
    for (const [name, revision] of Object.entries(revisions)) await writeRevision(join(folder, name), revision, edits)
    const program = join(import.meta.dirname, 'peer-traffic.py')
    const { status, stdout, stderr } = inNamespace(`${unitLines.text}\n${peerNetwork.text}\n${script}`, folder, program)
    assert.is(status, 0, `${stdout}${stderr}`)
    return stdout
      .trimEnd()
      .split('\n')
      .map((line) => line.trimEnd())
  })
}

async function writeRevision(folder: string, revision: Revision, edits: readonly LabEdit[]): Promise<void> {
  const peers = (Object.keys(revision) as (keyof Revision)[]).map(
    (name) =>
      `  ${name}: { publicKey: ${devices[name].publicKey}, address: ${addresses[name]}, reach: ${revision[name]} }\n`,
  )
  const file: LabEdit = ['services/wireguard.yaml', null, `peers:\n${peers.join('')}`]
  const { lab } = await renderEdited('test/labs/walled', [file, ...edits])
  await withFilledFiles(lab, (filled) => Promise.resolve(cpSync(filled, folder, { recursive: true })))
  for (const { client, text } of wireguard.clientProfiles!(lab).filter(({ node }) => node === 'gate1')) {
    const profile = text.map((piece) => (typeof piece === 'string' ? piece : 'NODE_KEY')).join('')
    const { privateKey } = devices[client as keyof Revision]
    writeFileSync(join(folder, `${client}.conf`), profile.replace('YOUR_PRIVATE_KEY', privateKey), { mode: 0o600 })
  }
}

const everyTarget = [
  ...['10.3.0.53', 'fd00:3::53', '10.3.0.99', 'fd00:3::99', '10.3.0.11', 'fd00:3::11'].flatMap((ip) =>
    [22, 80, 2049, 2379].map((port) => `${ip}/${port}`),
  ),
  '10.213.0.1/22 10.213.0.2/80 198.51.100.80/80',
].join(' ')

it('peers reach only their allowed targets, with or without the firewall, and stopping leaves nothing behind', async () => {
  const peers = { laptop: '[names1]', phone: '[{ to: [gate1], tcp: [80] }, { to: [names1], tcp: [2049] }]' }
  const script = `
print_kernel_state >/run/before
deploy first; connect first laptop; connect first phone
traffic neighbour send 198.51.100.80/7000
traffic laptop try ${everyTarget.replace(' 10.213.0.2/80', '')} >/run/laptop.open & first=$!
traffic phone try ${everyTarget} >/run/phone.open & second=$!
traffic internet try 10.3.0.99/80 fd00:3::99/80 10.213.0.2/80 >/run/internet.open & third=$!
traffic neighbour try 198.51.100.80/80 2001:db8:1::1/80 10.213.0.2/80 10.3.0.53/80 >/run/neighbour.open
wait $first $second $third
for place in laptop phone internet neighbour; do echo "$place: $(cat /run/$place.open)"; done
cat /run/received.internet
traffic phone source 10.3.0.53/2049
load_firewall - gate1 first; load_firewall names1 names1 first
traffic laptop try 10.3.0.53/443 fd00:3::53/443
traffic phone try 10.3.0.11/80 fd00:3::11/80 10.213.0.1/80 10.3.0.53/2049
nft delete table inet quorate_filter
rm -r /etc/wireguard/*; run_lines $unit ExecStopPost
print_kernel_state | diff /run/before -`
  assert.equal(await run({ first: peers }, script), [
    'laptop: 10.3.0.53/22 10.3.0.53/80 fd00:3::53/22 fd00:3::53/80',
    'phone: 10.3.0.53/2049 fd00:3::53/2049 10.3.0.11/80 fd00:3::11/80',
    'internet:',
    'neighbour: 10.3.0.53/80',
    '10.3.0.11 unprivileged',
    '10.3.0.53/443 fd00:3::53/443',
    '10.3.0.11/80 fd00:3::11/80 10.213.0.1/80 10.3.0.53/2049',
  ])
})

it('adding, restricting or removing a peer costs other peers no packet, and ends the revoked connections', async () => {
  const laptop = '[names1]'
  const revisions = {
    alone: { laptop },
    added: { laptop, phone: '[lan]' },
    narrowed: { laptop, phone: '[{ to: [lan], tcp: [443] }]' },
  }
  const script = `
deploy alone; connect alone laptop; hold_connection laptop 10.3.0.53/80
ip netns exec laptop ping -n -i 0.02 10.3.0.53 >/run/pings & pings=$!
deploy added; connect added phone
hold_connection phone 10.3.0.99/80; deploy narrowed; echo "narrowed: $(release_connection phone)"
hold_connection phone 10.3.0.99/443; deploy alone; echo "removed: $(release_connection phone)"
echo "laptop: $(release_connection laptop)"
wg show wg-peers peers
kill $pings
awk -F 'icmp_seq=' 'NF > 1 { count++; last = $2 + 0 } END { print (count > 50 && count >= last ? "no" : "some"), "pings lost" }' /run/pings`
  assert.equal(await run(revisions, script), [
    'narrowed: cut off',
    'removed: cut off',
    'laptop: works',
    devices.laptop.publicKey,
    'no pings lost',
  ])
})

it('a peer whose key is replaced, or that is removed, gets no handshake, also after the unit has started again', async () => {
  const script = `
knock() {
  at laptop wg-quick down /run/laptop.conf >&2; at laptop wg-quick up /run/laptop.conf >&2
  echo "$1:" $(traffic laptop try 10.3.0.53/80) $(at laptop wg show laptop latest-handshakes | cut -f 2 | sed 's/^[1-9].*/handshake/')
}
restart() { run_lines $unit ExecStopPost; eventually test ! -e /run/wireguard/wg-peers.sock; run_lines $unit ExecStart; }
cp -r $revisions/first $revisions/rekeyed
sed -i 's|${devices.laptop.publicKey}|${generateDeviceKeys().publicKey}|' $revisions/rekeyed/gate1/etc/wireguard/wg-peers.conf
for revision in rekeyed removed; do cp $revisions/first/gate1/etc/wireguard/wg-peers.d/key $revisions/$revision/gate1/etc/wireguard/wg-peers.d; done
deploy first; connect first laptop; restart; knock listed
for revision in rekeyed removed; do deploy first; deploy $revision; knock $revision; restart; knock restarted; done
deploy first; knock 'listed again'
rm -r /etc/wireguard/*; run_lines $unit ExecStopPost; knock reverted`
  assert.equal(await run({ first: { laptop: '[names1]' }, removed: { phone: '[names1]' } }, script), [
    'listed: 10.3.0.53/80 handshake',
    'rekeyed: 0',
    'restarted: 0',
    'removed: 0',
    'restarted: 0',
    'listed again: 10.3.0.53/80 handshake',
    'reverted: 0',
  ])
})

it('without its table the node accepts nothing from peers, and nftables.service and a rollback can load it again', async () => {
  const script = `
echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
deploy first; connect first laptop
nft -s list ruleset >/run/snapshot; nft flush ruleset
for ip in 10.3.0.11 fd00:3::11 10.3.0.99 fd00:3::99; do traffic laptop send $ip/7000; done
echo "flushed: $(traffic laptop try 10.3.0.11/22 fd00:3::11/22 10.3.0.99/80)" $(cat /run/received.*)
run_lines $revisions/first/gate1/etc/systemd/system/nftables.service.d/quorate-peers.conf ExecStopPost
traffic laptop send 10.3.0.53/7000; eventually test -s /run/received.names1; cat /run/received.*
nft flush ruleset; nft -f /run/snapshot; nft -s list ruleset | diff /run/snapshot - >&2 || exit 1
traffic laptop try 10.3.0.53/80 10.3.0.53/2379
echo "still a router: $(traffic neighbour try 198.51.100.80/80)"
run_lines $unit ExecStopPost; cat /proc/sys/net/ipv4/conf/br-lan/forwarding /proc/sys/net/ipv6/conf/all/forwarding`
  assert.equal(await run({ first: { laptop: '[names1]' } }, script), [
    'flushed:',
    '10.3.0.53/7000',
    '10.3.0.53/80',
    'still a router: 198.51.100.80/80',
    '1',
    '1',
  ])
})

const withForwards: LabEdit = [
  'services/firewall.yaml',
  'docker: false',
  'docker: false\nforwards: { web: { hosts: [nodes], tcp: [2200], guest: names1, port: 80 } }',
]

/** The scripts of both users of IP forwarding. `show` prints the state of IPv4 for the node and the LAN, and of IPv6. */
const forwardingUsers = `
mount -t tmpfs tmpfs /etc/sysctl.d
files=$revisions/first/gate1/etc/quorate
start_peers() { deploy first; }
stop_peers() { run_lines $unit ExecStopPost; }
start_forwards() { sh $files/forwards.sh start $files/forwards.nft; }
stop_forwards() { sh $files/forwards.sh stop; }
show() (
  cd /proc/sys/net
  guarded=$(nft list ruleset | sed -n 's/.*nfproto \\(ipv.\\) iifname "br-lan".*drop/\\1/p' | sort -u)
  echo "$1:" $(cat ipv4/ip_forward ipv4/conf/br-lan/forwarding ipv6/conf/all/forwarding ipv6/conf/eno1/accept_ra) $guarded
)
print_variables() { print_kernel_state | grep -v ^/run/quorate-forwards; }`

itWithForwards('peers and forwards keep their forwarding when the other stops, in every order', async () => {
  const script = `${forwardingUsers}
echo 1 >/proc/sys/net/ipv4/conf/to-laptop/forwarding
print_variables >/run/before
for starts in 'peers forwards' 'forwards peers'; do
  for stops in 'peers forwards' 'forwards peers'; do
    for user in $starts $starts; do start_$user; done
    stop_\${stops% *}; show "only \${stops#* }"
    [ ! -e /proc/sys/net/ipv4/conf/wg-peers ] || grep -qx 1 /proc/sys/net/ipv4/conf/wg-peers/forwarding
    stop_\${stops#* }; print_variables | diff /run/before -
  done
done`
  const expected = ['only forwards: 1 1 1 2 ipv4 ipv6', 'only peers: 0 1 1 2 ipv4 ipv6']
  assert.equal(await run({ first: { laptop: '[names1]' } }, script, [withForwards]), [...expected, ...expected])
})

itWithForwards('forwarding stays on for a sysctl file or a container runtime that came later', async () => {
  const script = `${forwardingUsers}
start_peers; ip link add cni0 type bridge; stop_peers; stop_peers; show containers
ip link del cni0; start_peers; stop_peers; show neither
start_forwards; start_peers
printf '%s\\n' 'net.ipv4.conf.all.forwarding = 1' '-net/ipv6/conf/all/forwarding=1' >/etc/sysctl.d/router.conf
stop_forwards; stop_peers; show sysctl`
  assert.equal(await run({ first: { laptop: '[names1]' } }, script, [withForwards]), [
    'containers: 0 0 1 2 ipv6',
    'neither: 0 0 0 1',
    'sysctl: 1 1 1 2',
  ])
})

it("dnsmasq on the peer's own node answers the peer's queries", async () => {
  const script = `
deploy first; connect first laptop; load_firewall - gate1 first
sed "s|=/etc|=$revisions/first/gate1/etc|" $revisions/first/gate1/etc/dnsmasq.conf >/run/dnsmasq.conf
dnsmasq --no-daemon --conf-file=/run/dnsmasq.conf --leasefile-ro >&2 &
eventually dig +tries=1 +time=1 @10.3.0.11 names1
for transport in +notcp +tcp; do at laptop dig +short $transport @10.3.0.11 names1.walled.example; done`
  const onNode: LabEdit = ['services/dnsmasq.yaml', 'names1:', 'gate1:']
  assert.equal(await run({ first: { laptop: '[names1]' } }, script, [onNode]), ['10.3.0.53', '10.3.0.53'])
})

it('an interface of the same name that quorate did not create is left alone', async () => {
  const script = `
ip link add wg-peers type bridge
deploy first 2>&1 || run_lines $unit ExecStopPost
ip -br link show wg-peers | cut -d ' ' -f 1`
  const [message, name] = await run({ first: { laptop: '[names1]' } }, script)
  assert.match(message ?? '', 'quorate did not create the interface wg-peers')
  assert.is(name, 'wg-peers')
})

test.run()
