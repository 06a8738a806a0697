/** `readServerFacts` against a real OpenSSH server and real ip in a network namespace. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { daemonSkipReason, inNamespaceAsRealRoot } from '../../renderers/daemons/namespace.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import type { RealServerResults } from './real-server.ts'

/** A rented node with a /32 address, on-link gateways and one running container. */
const stage = String.raw`set -e
mount -t tmpfs tmpfs /mnt
mount -t tmpfs tmpfs /run
mkdir -p /run/sshd /mnt/root/etc/pve
printf 'ID=debian\nVERSION_ID="12"\n' >/mnt/root/etc/os-release
printf 'search example.net\nnameserver 192.0.2.53\n' >/mnt/root/etc/resolv.conf
printf 'dir: local\n\tcontent iso,vztmpl\n\nlvmthin: local-lvm\n\tcontent rootdir,images\n' >/mnt/root/etc/pve/storage.cfg
echo '{"version": 1, "ids": {"100": {"node": "pve1", "type": "lxc"}}}' >/mnt/root/etc/pve/.vmlist
ip link set lo up
ip link add vmbr0 up type bridge
ip link add enp5s0 up master vmbr0 type veth peer name switch
ip link add veth100i0 up master vmbr0 type veth peer name guest
ip link set switch up
ip address add 198.51.100.11/32 dev vmbr0
ip address add 2001:db8::11/64 dev vmbr0 nodad
ip route add default via 203.0.113.1 dev vmbr0 onlink
ip route add default via fe80::1 dev vmbr0
for key in host client; do ssh-keygen -q -t ed25519 -N '' -C '' -f /mnt/$key; done
echo "[198.51.100.11]:2222 $(cat /mnt/host.pub)" >/mnt/known
ssh-keygen -q -H -f /mnt/known >/dev/null 2>&1
echo "[198.51.100.11]:2222 $(cat /mnt/client.pub)" >/mnt/changed
echo "@revoked * $(cat /mnt/host.pub)" >/mnt/revoked
printf '%s\n' 'Port 2222' 'HostKey /mnt/host' 'AuthorizedKeysFile /mnt/client.pub' 'StrictModes no' 'PidFile none' 'LogLevel DEBUG1' \
  'SetEnv SHLVL=1 QUORATE_ROOT=/mnt/root PATH=/usr/sbin:/usr/bin' >/mnt/sshd_config
if sshd -T -f /mnt/sshd_config | grep -q '^persourcepenalties'; then echo 'PerSourcePenalties no' >>/mnt/sshd_config; fi
: >/mnt/log
unshare -u sh -c 'hostname pve1.example.net && exec "$(command -v sshd)" -D -f /mnt/sshd_config -E /mnt/log' &
HOME=/mnt "$@"
`

const isRoot = process.getuid?.() === 0
const it = testUnlessSkipped(isRoot ? daemonSkipReason('sshd', 'ssh-keygen', 'ip') : 'sshd needs root', test)

let results: RealServerResults | undefined

function readRealServer(): RealServerResults {
  if (results !== undefined) return results
  const program = [process.execPath, ...nodeTypeScriptArgs(join(import.meta.dirname, 'real-server.ts'))]
  const { stdout, stderr, status } = inNamespaceAsRealRoot(stage, ...program)
  assert.is(status, 0, stderr)
  results = JSON.parse(stdout) as RealServerResults
  return results
}

it('reads the facts of a server, and returns its host key for each address', () => {
  const { attempts, fingerprint, publicKey } = readRealServer()
  assert.equal(attempts['fingerprint']?.failure, undefined)
  const { memoryMiB, ...facts } = attempts['fingerprint']!.server!
  assert.ok(memoryMiB > 256)
  assert.equal(facts, {
    name: 'pve1',
    platform: 'proxmox',
    debian: 12,
    nic: 'enp5s0',
    bridge: 'vmbr0',
    mtu: 1500,
    addresses: ['198.51.100.11/32', '2001:db8::11/64'],
    gateways: [
      { address: '203.0.113.1', onLink: true },
      { address: 'fe80::1', onLink: true },
    ],
    warnings: [],
    dnsServers: ['192.0.2.53'],
    storages: [
      { id: 'local', type: 'dir', content: ['iso', 'vztmpl'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['images', 'rootdir'] },
    ],
    containerStorage: 'local-lvm',
    templateStorage: 'local',
    usedVmids: [100],
    login: { address: '198.51.100.11', port: 2222, user: 'root' },
    fingerprint,
    pins: `[198.51.100.11]:2222 ${publicKey}\n[2001:db8::11]:2222 ${publicKey}\n`,
  })
})

it('accepts a key from a hashed known_hosts, or one that the user confirms', () => {
  const { attempts, fingerprint } = readRealServer()
  for (const name of ['knownHosts', 'confirmed']) {
    assert.is(attempts[name]?.server?.fingerprint, fingerprint, name)
    assert.is(attempts[name]?.logins, 1, name)
  }
})

it('does not log in to a server whose key is not verified', () => {
  const { attempts } = readRealServer()
  for (const [name, code] of [
    ['declined', 'host-key-unpinned'],
    ['noTerminal', 'host-key-unpinned'],
    ['otherFingerprint', 'fingerprint-mismatch'],
    ['changed', 'host-key-changed'],
    ['revoked', 'host-key-revoked'],
  ] as const) {
    assertFailure(attempts[name]?.failure, code)
    assert.is(attempts[name]?.logins, 0, name)
  }
})

it('init and status follow an SSH configuration with an alias, a key file and jump hosts', () => {
  const { init, status, labFile } = readRealServer().commands
  assert.equal([init.exit, init.forwarded], [0, ['198.51.100.11']], init.output)
  assert.match(init.output, /pve1 has guests.*\n.* init \/mnt\/new --ci none --import --server '?box=SHA256:/)
  assert.match(labFile, /port: 2222/)
  assert.equal([status.exit, status.forwarded], [0, ['198.51.100.12']], status.output)
})

it('refuses a server that is listed twice, and one whose address comes from DHCP', () => {
  const { attempts } = readRealServer()
  assertFailure(attempts['twice']?.failure, 'node-identity-mismatch', ['"pve1"'])
  assertFailure(attempts['leased']?.failure, 'server-needs-import', ['DHCP'])
  assert.match(attempts['leased']?.failure?.next ?? '', '--import')
})

test.run()
