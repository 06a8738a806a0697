/** The check against real ss, ip and nftables in network namespaces: it names exactly the connections that the rules then refuse. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { inNamespace, daemonSkipReason } from '../../renderers/daemons/namespace.ts'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import type { RealSocketResults } from './real-sockets.ts'

/** pve1 runs in this network namespace, and its clients in a second one. */
const stage = `set -e
mount -t tmpfs tmpfs /mnt
mkdir -p /mnt/upper /mnt/work /mnt/root/run
mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc
mkdir -p /etc/quorate
: >/mnt/far
unshare -n sh -c 'mount --bind /proc/self/ns/net /mnt/far'
far='nsenter --net=/mnt/far'
ip link set lo up
ip link add vmbr0 type veth peer name far netns /mnt/far
ip link set vmbr0 up
$far ip link set far up
ip addr add 192.0.2.11/24 dev vmbr0
ip addr add 2001:db8::11/64 dev vmbr0 nodad
for ip in 192.0.2.12 192.0.2.13 192.0.2.200; do $far ip addr add $ip/24 dev far; done
$far ip addr add 2001:db8::12/64 dev far nodad
exec "$@"
`

const it = testUnlessSkipped(daemonSkipReason('nft', 'ip', 'ss', 'nsenter'), test)

it('the check names exactly the ports that nftables then blocks, and the suggested flows open them for the lab', () => {
  const program = [process.execPath, ...nodeTypeScriptArgs(join(import.meta.dirname, 'real-sockets.ts'))]
  const { stdout, stderr, status } = inNamespace(stage, ...program)
  assert.is(status, 0, stderr)
  const { first, second, open } = JSON.parse(stdout) as RealSocketResults
  assert.equal(first.snippets[0]?.lines.toSorted(), [
    '  tcp-2049: { from: [pve2], to: [pve1], tcp: [2049] }',
    '  tcp-3306: { from: [pve3], to: [pve1], tcp: [3306] }',
    '  tcp-5432: { from: [pve2], to: [pve1], tcp: [5432] }',
  ])
  assert.equal(second.blockers, [])
  assert.equal(
    second.warnings.map((warning) => warning.split(':')[0]),
    ['pve1 closes TCP 8080, in use by 192.0.2.200'],
  )
  assert.equal(open, [
    [8006, 9000],
    [2049, 3306, 5432, 8006, 9000],
  ])
})

test.run()
