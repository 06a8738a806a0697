/** Runs two real tinc daemons on the rendered files, because there is no other way to validate those files. */
import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withLabValue } from '../with-lab-value.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespace, daemonSkipReason } from './namespace.ts'
import brokenLine from './tinc-broken-line.sh'
import { testUnlessSkipped } from '../../tools/unless.ts'

/**
 * Runs two hosts in connected network namespaces, and prints what one receives from the other through the VPN.
 * $1, $2: their configurations; $3, $4: their external addresses; $5, $6: their VPN addresses; $7: the node binary; $8:
 * a command that edits the first configuration beforehand; $9: the timeout in ms; $10: an optional folder with another
 * key for the first host; $11: another name for it.
 */
const script = `
mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/log || exit 199
ip link set lo up
unshare -n sleep 60 & other=$!
until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
far() { nsenter -t $other -n "$@"; }
ip link add near type veth peer name far && ip link set far netns $other || exit 199
ip addr add $3/32 dev near; ip link set near up; ip route add $4/32 dev near
far ip link set lo up; far ip addr add $4/32 dev far; far ip link set far up; far ip route add $3/32 dev far
cd "$1" && eval "$8" || exit 199
tincd -c "$1" -D -d1 --pidfile=/run/one.pid >/run/one.log 2>&1 & one=$!
far tincd -c "$2" -D -d1 --pidfile=/run/two.pid >/run/two.log 2>&1 & two=$!
until far ip -o addr show | grep -q " $6/"; do [ -d /proc/$two ] || break; sleep 0.1; done
far "$7" -e 'require("net").createServer((s) => s.end("heard")).listen(700, process.argv[1])' "$6" & server=$!
listen() {
  "$1" -e '
    const [ip] = process.argv.slice(1)
    const end = Date.now() + Number(process.argv[2])
    const ask = () => require("net").connect(700, ip).on("data", (d) => { console.log(String(d)); process.exit() }).on("error", again)
    const again = () => Date.now() > end ? process.exit(1) : setTimeout(ask, 100)
    ask()' "$2" "$3"
}
# tinc 1.0.36 seeds its message IDs with its start time in seconds. After two starts in the same second, the peer can
# drop the new edge as a duplicate, and then crashes on the key request of a node that it considers unreachable.
stop_one() { sleep 1; kill $one; wait $one; }
heard=$(listen "$7" "$6" "$9")
echo "heard: $heard"
if [ -n "\${10}" ]; then
  cp "\${10}/public" "$2/hosts/pve1"
  echo "its peer has the new public half: $(listen "$7" "$6" "$9")"
  stop_one
  cp "\${10}/public" "$1/hosts/pve1"; cp "\${10}/private" "$1/rsa_key.priv"
  tincd -c "$1" -D -d1 --pidfile=/run/one.pid >>/run/one.log 2>&1 & one=$!
  echo "it has the private one: $(listen "$7" "$6" "$9")"
  kill $one
elif [ -n "\${11}" ]; then
  mv "$2/hosts/pve1" "$2/hosts/\${11}"; sed -i "s/^ConnectTo = pve1/ConnectTo = \${11}/" "$2/tinc.conf"; kill -HUP $two
  stop_one
  mv "$1/hosts/pve1" "$1/hosts/\${11}"; sed -i "s/^Name = .*/Name = \${11}/" "$1/tinc.conf"
  tincd -c "$1" -D -d1 --pidfile=/run/one.pid >>/run/one.log 2>&1 & one=$!
  echo "by its new name: $(listen "$7" "$6" "$9")"
  kill $one
elif [ -n "$heard" ]; then
  kill -HUP $one; sleep 0.3; [ -d /proc/$one ] && echo "survives a reload"
  echo ConnectTo >>"$1/tinc.conf"; kill -HUP $one; wait $one; echo "a broken file ends it: $?"
fi
grep . /run/one.log /run/two.log >&2
kill $server $two $other 2>/dev/null
exit 0
`

const it = testUnlessSkipped(daemonSkipReason('tincd', 'ip', 'nsenter', 'nft', 'ping'), test)

function connect(one: string, two: string, spoil: string, patienceMs: number, another = '', name = '') {
  return inNamespace(
    script,
    join(one, 'etc/tinc/cluster'),
    join(two, 'etc/tinc/cluster'),
    '198.51.100.11',
    '203.0.113.12',
    '10.0.0.11',
    '10.0.0.12',
    process.execPath,
    spoil,
    String(patienceMs),
    another,
    name,
  )
}

it('two tinc daemons with the rendered files connect and pass traffic', async () => {
  await withFilledFiles(await loadTestLab('example'), async (folder) => {
    const { stdout, stderr } = connect(join(folder, 'pve1'), join(folder, 'pve2'), ':', 20_000)
    assert.is(stdout, 'heard: heard\nsurvives a reload\na broken file ends it: 1\n', stderr)
  })
})

it('two tinc daemons also connect in router mode, with custom names and "additions: false"', async () => {
  const vpn = ['services', 'tinc', 'networks', 'cluster']
  const own = { port: 655, mode: 'router', additions: false, nodes: { pve1: { name: 'one', connect: ['pve2'] } } }
  await withFilledFiles(withLabValue(await loadTestLab('example'), vpn, own), async (folder) => {
    const conf = readFileSync(join(folder, 'pve1/etc/tinc/cluster/tinc.conf'), 'utf8')
    assert.match(conf, /^# .*\nName = one\nMode = router\nConnectTo = pve2\n$/)
    assert.match(readFileSync(join(folder, 'pve2/etc/tinc/cluster/hosts/one'), 'utf8'), 'Subnet = 10.0.0.11/32')
    const { stdout, stderr } = connect(join(folder, 'pve1'), join(folder, 'pve2'), ':', 20_000)
    assert.is(stdout, 'heard: heard\nsurvives a reload\na broken file ends it: 1\n', stderr)
  })
})

it('a key rotation works if the peer gets the public key before the host gets the private key', async () => {
  await withFilledFiles(await loadTestLab('example'), async (folder) => {
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
    })
    const own = readFileSync(join(folder, 'pve2/etc/tinc/cluster/hosts/pve1'), 'utf8')
    const another = join(folder, 'another')
    mkdirSync(another)
    writeFileSync(join(another, 'public'), own.replace(/-----BEGIN[^]*/, publicKey))
    writeFileSync(join(another, 'private'), privateKey, { mode: 0o600 })
    const { stdout, stderr } = connect(join(folder, 'pve1'), join(folder, 'pve2'), ':', 20_000, another)
    assert.is(stdout, 'heard: heard\nits peer has the new public half: heard\nit has the private one: heard\n', stderr)
  })
})

it('a daemon whose key is unknown to its peer is rejected', async () => {
  await withFilledFiles(await loadTestLab('example'), async (folder) => {
    // Uses another VPN's private key, which is valid but unknown to the peers.
    const spoil = 'cat ../services/rsa_key.priv > rsa_key.priv'
    const { stdout, stderr } = connect(join(folder, 'pve1'), join(folder, 'pve2'), spoil, 3000)
    assert.is(stdout, 'heard: \n', stderr)
  })
})

it('a renamed host is accepted once its peer has a host file with the new name', async () => {
  await withFilledFiles(await loadTestLab('example'), async (folder) => {
    const { stdout, stderr } = connect(join(folder, 'pve1'), join(folder, 'pve2'), ':', 20_000, '', 'first')
    assert.is(stdout, 'heard: heard\nby its new name: heard\n', stderr)
  })
})

it('with detours, packets are rerouted as soon as a failed link times out, even right after a start', async () => {
  const lab = withLabValue(await loadTestLab('example'), ['services', 'tinc', 'networks', 'cluster', 'detours'], true)
  await withFilledFiles(lab, async (folder) => {
    const { stdout, stderr } = inNamespace(brokenLine.text, folder)
    assert.is(stdout, 'the line is broken\npackets go round it\n', stderr)
  })
})

test.run()
