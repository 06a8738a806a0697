/** Runs the real nftables on the rules rendered for visitors, who connect through a fake ZeroTier interface. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { zerotierMacAddress, zerotierInterfaceName } from '../../../renderers/zerotier/naming.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { withLabValue } from '../with-lab-value.ts'
import { inNamespace, daemonSkipReason } from './namespace.ts'

const id = '8056c2e21c84a027'

/**
 * $1: the files with the host's rules, in the order of their loading; $2: one visitor per line (name, MAC address, IP address).
 * No port is open, so an allowed connection is refused at once and a blocked one times out.
 */
const script = `set -e
mount -t tmpfs tmpfs /mnt
: >/mnt/outside; : >/mnt/people1
link() {
  unshare -n sh -c "mount --bind /proc/self/ns/net /mnt/$1"
  ip link add "$2" type veth peer name far
  ip link set far netns "/mnt/$1" name eth0
  ip link set "$2" up
  nsenter --net="/mnt/$1" ip link set lo up
  nsenter --net="/mnt/$1" ip link set eth0 up
}
ip link set lo up
link outside ${zerotierInterfaceName(id)}
link people1 vmbr1
ip addr add 10.147.17.1/24 dev ${zerotierInterfaceName(id)}
ip addr add 10.4.0.11/24 dev vmbr1; ip addr add 10.4.0.80/24 dev vmbr1
echo 1 >/proc/sys/net/ipv4/ip_forward
nsenter --net=/mnt/people1 ip addr add 10.4.0.54/24 dev eth0
nsenter --net=/mnt/people1 ip route add default via 10.4.0.11
[ "$1" = none ] || for rules in $1; do nft -f "$rules"; done
printf '%s\\n' "$2" | while read -r name hardware address; do
  ip neigh flush dev ${zerotierInterfaceName(id)}
  nsenter --net=/mnt/outside sh -c "$3" sh "$name" "$hardware" "$address"
done
`

/** Takes one visitor's addresses, and tries all target ports in parallel. */
const visit = `
ip link set eth0 address "$2"; ip addr flush dev eth0; ip addr add "$3/24" dev eth0; ip route add default via 10.147.17.1
for at in 10.4.0.54/636 10.4.0.54/22 10.4.0.80/443 10.4.0.80/22 10.4.0.11/443 10.147.17.1/8006; do
  { status=0; timeout 2 bash --norc -c ": </dev/tcp/$at" 2>/dev/null || status=$?; [ "$status" = 124 ] || echo "$1 $at"; } &
done
wait
`

const visitors = [
  ['anna', zerotierMacAddress(id, '87c29dbef6'), '10.147.17.5'],
  ['ben', zerotierMacAddress(id, '1d71939404'), '10.147.17.6'],
  ['stranger-as-anna', zerotierMacAddress(id, '1234567890'), '10.147.17.5'],
]

/** Returns the addresses and ports that each visitor reached. */
function reached(rules: string): readonly string[] {
  const who = visitors.map((words) => words.join(' ')).join('\n')
  const { status, stdout, stderr } = inNamespace(script, rules, who, visit)
  assert.is(status, 0, stderr)
  return stdout.trim().split('\n').toSorted()
}

const why = daemonSkipReason('nft', 'ip', 'nsenter', 'bash')
const title =
  'listed visitors reach only the services allowed for them, and strangers and removed devices reach nothing'
if (why !== null) test.skip(`${title} (skipped: ${why})`, () => {})
else
  test(title, async () => {
    const lab = await loadTestLab('visited')
    await withFilledFiles(lab, (folder) => {
      const rules = join(folder, 'home1/etc/quorate/visitors.nft')
      assert.equal(reached(rules), ['anna 10.4.0.54/636', 'anna 10.4.0.80/443', 'ben 10.4.0.80/443'])
      assert.is(reached('none').length, 18, 'without the rules, every visitor reaches every port')

      return withFilledFiles(withLabValue(lab, ['services', 'zerotier', 'users', 'anna'], ['aaaaaaaaaa']), (next) => {
        const reloaded = `${rules} ${join(next, 'home1/etc/quorate/visitors.nft')}`
        return Promise.resolve(assert.equal(reached(reloaded), ['ben 10.4.0.80/443']))
      })
    })
  })

test.run()
