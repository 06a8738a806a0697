/**
 * Runs the real ifupdown2 on the rendered file. Missing tap devices are tolerated, and ports added to the bridge later
 * stay in it.
 */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../../settings/state.ts'
import { buildSmallLab } from '../small-lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespace, daemonSkipReason } from './namespace.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'

/** $1: the file; $2: a sed expression that is applied to it first. */
const script = `
mount -t sysfs sysfs /sys && mount -t tmpfs tmpfs /run && mkdir /run/network || exit 199
sed "$2" "$1" >/run/interfaces && mount --bind /run/interfaces /etc/network/interfaces || exit 199
ip link set lo up
ip link add eno1 type veth peer name cable; ip link set cable up
ifup -a; echo "ifup: $?"
ip link add services type veth peer name tincd; ip link set services master vmbr1 up
ip link add veth101i0 type veth peer name guest; ip link set veth101i0 master vmbr1 up
ifreload -a; echo "ifreload: $?"
ip -o addr show dev vmbr1 | grep -o 'inet [^ ]*'
for port in eno1 services veth101i0; do bridge link show dev $port | grep -o 'master [^ ]*' || echo "$port is alone"; done
ip -o link show dev vmbr1 | grep -o 'mtu [0-9]*'
`
const it = testUnlessSkipped(daemonSkipReason('ifup', 'ifreload', 'ip', 'bridge'), test)

async function reload(change: string): Promise<{ stdout: string; stderr: string }> {
  let answer = { stdout: '', stderr: '' }
  await withFilledFiles(await loadTestLab('example'), async (folder) => {
    answer = inNamespace(script, join(folder, 'pve1/etc/network/interfaces'), change)
  })
  return answer
}

it('vmbr1 comes up before its tap device exists, and ifreload keeps the tap device and guests in it', async () => {
  const { stdout, stderr } = await reload('')
  const lines = [
    'ifup: 0',
    'ifreload: 0',
    'inet 10.0.1.11/24',
    'master vmbr0',
    'master vmbr1',
    'master vmbr1',
    'mtu 1400',
  ]
  assert.is(stdout, `${lines.join('\n')}\n`, stderr)
})

it('without the "condone" line, ifreload removes the tap device and guests from the bridge', async () => {
  const { stdout } = await reload('/condone/d')
  assert.match(stdout, 'services is alone')
  assert.match(stdout, 'veth101i0 is alone')
})

it('ifup fails if a bridge lists a missing tap device as its port', async () => {
  const { stdout } = await reload('s/bridge-ports none/bridge-ports services/')
  assert.match(stdout, 'ifup: 1')
})

it("custom options extend the lab's interfaces, and can define new ones", async () => {
  const own = {
    vmbr0: ['post-up ip route add 192.0.2.0/24 dev $IFACE'],
    vmbr9: ['address 10.9.0.1/24', 'bridge-ports none'],
  }
  const lab = withLabValue(await loadTestLab('example'), ['services', 'interfaces', 'options'], { pve1: own })
  await withFilledFiles(lab, async (folder) => {
    const asked = `${script}
ip route show 192.0.2.0/24 | grep -o 'dev vmbr0'
ip -o addr show dev vmbr9 | grep -o 'inet [^ ]*'
`
    const { stdout, stderr } = inNamespace(asked, join(folder, 'pve1/etc/network/interfaces'), '')
    assert.match(stdout, 'ifup: 0\nifreload: 0\n')
    assert.match(stdout, 'dev vmbr0\ninet 10.9.0.1/24\n', stderr)
  })
})

it("ifupdown2 accepts a node's address in a VLAN on a bridge from the options, and creates the bridge first", async () => {
  const values = buildSmallLab(
    'networks.yaml: { lan: { vlan: 7 } }',
    'nodes/n1.yaml: { addresses: { lan: { port: vmbr0.7 } } }',
    'services/interfaces.yaml: { hosts: [n1], vlanAware: [vmbr0], options: { n1: { vmbr0: [bridge-ports eno1] } } }',
  )
  await withFilledFiles(requireValidLabState(values).lab, async (folder) => {
    const queries = `${script.slice(0, script.indexOf('ifup -a'))}
ifup -a -s; echo "syntax: $?"
ifquery -a --print-dependency=list
ifquery vmbr0`
    const { stdout, stderr } = inNamespace(queries, join(folder, 'n1/etc/network/interfaces'), '')
    assert.match(stdout, 'syntax: 0\n', stderr)
    assert.match(stdout, /vmbr0\.7 : \['vmbr0'\][^]*vmbr0 : \['eno1'\][^]*bridge-vlan-aware yes/, stdout)
  })
})

test.run()
