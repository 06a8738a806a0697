/** Real daemons on the rendered files, started before their interface, address or peer exists, as happens at boot. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { dnsmasq } from '../../../renderers/dnsmasq/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespaceAsRealRoot, daemonSkipReason, runWithUnitFunctions } from './namespace.ts'

const example = await loadTestLab('example')
const needsRoot = process.getuid?.() === 0 ? null : 'needs root'
const withoutBridge = withLabValue(example, ['networks', 'services', 'bridge'], null)

/** `far` runs a command on a second host. `plug NAME ADDRESS` creates an interface that is connected to it. */
const twoHosts = `
unshare -n sleep 120 & other=$!
until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
far() { nsenter -t $other -n "$@"; }
plug() { ip link add $1 type veth peer name far netns $other && ip addr add $2 dev $1 && ip link set $1 up && far ip link set far up; }
`

const dhcpDiscover = `
import socket
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
client.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"far")
client.bind(("", 68))
client.settimeout(0.5)
header = bytes([1, 1, 6, 0, 1, 2, 3, 4, 0, 0, 128, 0]) + bytes(16) + bytes([2, 0, 0, 0, 0, 1]) + bytes(202)
client.sendto(header + bytes([99, 130, 83, 99, 53, 1, 1, 255]), ("255.255.255.255", 67))
client.recv(1500)`

const dnsmasqOnNode = withLabValue(withoutBridge, ['services', 'dnsmasq'], {
  network: 'services',
  upstream: ['10.0.1.12'],
  servers: { pve1: { ranges: ['10.0.1.100-10.0.1.149'] } },
})

testUnlessSkipped(needsRoot ?? daemonSkipReason('dnsmasq', 'dig', 'python3', 'nsenter'), test)(
  'dnsmasq serves DNS and DHCP on a VPN interface that appears after it, and on one that is created again',
  async () => {
    const script = `${twoHosts}
sed "s#=/etc/#=$1/etc/#" "$1/etc/dnsmasq.conf" >/run/dnsmasq.conf
start() { : >/run/log; dnsmasq -d --no-ping -C /run/dnsmasq.conf -l /run/leases 2>/run/log & daemon=$!; eventually grep -qE 'read .*names|unknown interface' /run/log; }
appear() { plug services 10.0.1.11/24 && far ip addr add 10.0.1.12/24 dev far; }
discover=$2
knows() { far dig +short +time=1 +tries=1 @10.0.1.11 pve1 | grep -x 10.0.1.11; }
serves() { eventually knows && eventually far python3 -c "$discover" && echo "$1"; }
start; appear; serves late
kill $daemon; wait $daemon; start; ip link del services; appear; serves 'created again'; exit 0`
    const said = await runWithUnitFunctions(dnsmasqOnNode, 'pve1', script, [dhcpDiscover], inNamespaceAsRealRoot)
    assert.equal(said, ['late', 'created again'])
  },
)

testUnlessSkipped(daemonSkipReason('grep'), test)(
  'bind-interfaces in /etc/dnsmasq.d fails a check, unless the lab has it too',
  async () => {
    const checkOf = (lab: Lab) =>
      dnsmasq
        .parts('pve1', dnsmasq.settings(lab)['pve1']!)[0]
        ?.check.find(({ title }) => title.includes('bind-interfaces'))
    const script = `
mkdir /run/d; shift; echo '# bind-interfaces' >/run/d/own; echo bind-interfaces >/run/d/own.dpkg-old
"$@" /run/d; echo $?
echo ' bind-interfaces # for libvirt' >/run/d/own; "$@" /run/d >&2; echo $?`
    assert.equal(await runWithUnitFunctions(dnsmasqOnNode, 'pve1', script, checkOf(dnsmasqOnNode)?.run.slice(0, -1)), [
      '1',
      '0',
    ])
    const kept = withLabValue(dnsmasqOnNode, ['services', 'dnsmasq', 'options'], ['bind-interfaces'])
    assert.is(checkOf(kept), undefined)
    const files =
      'grep ^bind- "$1/etc/dnsmasq.conf"; grep ^Restart= "$1/etc/systemd/system/dnsmasq.service.d/quorate.conf"'
    assert.equal(await runWithUnitFunctions(kept, 'pve1', files), ['bind-interfaces', 'Restart=on-failure'])
  },
)

const keepalivedIt = testUnlessSkipped(daemonSkipReason('keepalived', 'nsenter', 'bash'), test)
const router = (lab: Lab, values: object) =>
  withLabValue(lab, ['services', 'keepalived', 'routers', 'services'], {
    network: 'services',
    id: 10,
    interval: 0.2,
    priorities: { pve1: 250, pve2: 230, pve3: 210 },
    ...values,
  })

/** `start` starts the unit as systemd would. */
const keepalived = `${twoHosts}
mount -t tmpfs tmpfs /etc/keepalived && cp "$1"/etc/keepalived/* /etc/keepalived || exit 199
unit=$1/etc/systemd/system/keepalived.service.d/quorate.conf
start() {
  run_lines $unit ExecStartPre
  keepalived -n -l >/run/log 2>&1 & echo $! >/run/main
  eventually grep -q 'Startup complete' /run/log && run_lines $unit ExecStartPost
}
holds() { ip -o addr show to $1 | grep -q .; }
`

keepalivedIt('keepalived takes over when its address is late, and when its interface is created again', async () => {
  const script = `${keepalived}
plug services 10.0.9.9/24; start
ip addr add 10.0.1.11/24 dev services; eventually holds 10.0.1.1 && echo late
ip link del services; plug services 10.0.1.11/24; eventually holds 10.0.1.1 && echo 'created again'; exit 0`
  assert.equal(await runWithUnitFunctions(router(withoutBridge, {}), 'pve1', script), ['late', 'created again'])
})

keepalivedIt('keepalived takes over when its IPv6 address was tentative at the start', async () => {
  const pair = await loadTestLab('pair')
  const script = `${keepalived}
six() { awk -v key=$1 '$1 ~ key && /:/ { print $key_field; exit }' key_field=$2 /etc/keepalived/keepalived.conf; }
name=$(awk '$1 == "interface" { print $2; exit }' /etc/keepalived/keepalived.conf)
virtual=$(six / 1)
ip link add $name type veth peer name far && ip link set $name up && ip addr add $(six unicast_src_ip 2)/64 dev $name
echo running >/run/state; start; ip -o addr show tentative | grep -c 'scope global'
ip link set far up; eventually holds \${virtual%/*} && echo 'it has the address'; exit 0`
  assert.equal(await runWithUnitFunctions(pair, 'node-a', script), ['1', 'it has the address'])
})

const patient = router(example, { preempt: false })

keepalivedIt('without preemption, a host whose VPN is late leaves the address with the master', async () => {
  // The bridge has the host's address from the start. The VPN interface joins it after more than one master-down
  // interval, and carries no traffic at first.
  const script = `${keepalived}
ip link add vmbr1 type bridge; ip addr add 10.0.1.11/24 dev vmbr1; ip link set vmbr1 up
ip link add guest type veth peer name port; ip link set port master vmbr1 up; ip link set guest up
ip link add services netns $other type veth peer name vmbr1 netns $other
far ip addr add 10.0.1.12/24 dev vmbr1; far ip link set vmbr1 up; far ip link set services up
far keepalived -n -l -f "$1/../pve2/etc/keepalived/keepalived.conf" -p /run/far.pid -r /run/far.vrrp >/run/far.log 2>&1 &
eventually grep -q 'Entering MASTER' /run/far.log
start & started=$!
sleep 1; far ip link set services netns $$; ip link set services up
sleep 2; ip link set services master vmbr1
wait $started; sleep 1.5
grep -o 'Entering [A-Z]* STATE' /run/log; far ip -o addr show to 10.0.1.1 | grep -c .; wc -l </run/reloads`
  assert.equal(await runWithUnitFunctions(patient, 'pve1', script), ['Entering BACKUP STATE', '1', '0'])
})

keepalivedIt('without preemption, a host takes the address if its peers are dead, and waits only at boot', async () => {
  const script = `${keepalived}
plug vmbr1 10.0.1.11/24; ip link add services type veth peer name nowhere
echo running >/run/state; run_lines $unit ExecStartPre 2>&1
echo starting >/run/state; sed -i 's/ 300 60 20 / 300 1 1 /' $unit; start 2>/run/said; cat /run/said
eventually holds 10.0.1.1 && echo 'it has the address'; exit 0`
  assert.equal(await runWithUnitFunctions(patient, 'pve1', script), [
    'no host answers for 10.0.1.1 on vmbr1, and not all of 10.0.1.12 10.0.1.13 do: keepalived starts without them',
    'it has the address',
  ])
})

testUnlessSkipped(daemonSkipReason('tincd'), test)(
  "tinc's interface joins a bridge that appears after it",
  async () => {
    const script = `
mount -t sysfs sysfs /sys && cd "$1/etc/tinc/services" || exit 199
echo running >/run/state
tincd -c "$PWD" -D --pidfile=/run/tinc.services.pid 2>/run/log & echo $! >/run/main
eventually grep -q Ready /run/log; run_lines "$1/etc/systemd/system/tinc@services.service.d/quorate.conf" ExecStartPost services
ip link add vmbr1 type bridge; eventually test -e /sys/class/net/vmbr1/brif/services && echo joined; exit 0`
    assert.equal(await runWithUnitFunctions(example, 'pve1', script), ['joined'])
  },
)

testUnlessSkipped(needsRoot ?? daemonSkipReason('sshd', 'ss', 'ssh-keygen'), test)(
  'sshd listens on each address as it appears, even if another one never does',
  async () => {
    const lab = withLabValue(example, ['services', 'sshd'], {
      hosts: ['nodes'],
      listen: ['public', 'cluster', 'services'],
    })
    const script = `
printf '#!/bin/sh\\nwhile [ "\${1#--}" != "$1" ]; do shift; done; "$@" &\\n' >/run/bin/systemd-run; chmod +x /run/bin/systemd-run
unit=$1/etc/systemd/system/ssh.service.d/quorate.conf; sed -i 's#/usr/bin/systemd-run#systemd-run#' $unit
listens() { ss -Hltn | grep -F " $1:22 "; }
mkdir /run/sshd; ssh-keygen -q -t ed25519 -N '' -f /run/key; ip addr add 198.51.100.11/32 dev lo
/usr/sbin/sshd -D -h /run/key -f "$1/etc/ssh/sshd_config.d/00-quorate.conf" & echo $! >/run/main
eventually listens 198.51.100.11; run_lines $unit ExecStartPost; sleep 0.5
ip addr add 10.0.1.11/32 dev lo; eventually listens 10.0.1.11 && echo listens; exit 0`
    assert.equal(await runWithUnitFunctions(lab, 'pve1', script, [], inNamespaceAsRealRoot), ['listens'])
  },
)

testUnlessSkipped(daemonSkipReason('sh'), test)(
  'each start of corosync starts corosync-qdevice too, unless that is disabled',
  async () => {
    const script = `
printf '#!/bin/sh\\ncase $2 in is-enabled) test -e /run/enabled ;; *) echo "$*" ;; esac\\n' >/run/bin/systemctl
unit=$1/etc/systemd/system/corosync.service.d/quorate-qdevice.conf
run_lines $unit ExecStartPost 2>&1; touch /run/enabled; run_lines $unit ExecStartPost 2>&1`
    assert.equal(await runWithUnitFunctions(await loadTestLab('duo'), 'left', script), [
      '--no-block start corosync-qdevice.service',
    ])
  },
)

test.run()
