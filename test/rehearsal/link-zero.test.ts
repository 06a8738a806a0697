/**
 * Moves corosync's first link to new addresses by following the manual procedure in the refusal, with the real
 * corosync.
 */
import * as assert from 'uvu/assert'
import { corosync } from '../../renderers/corosync/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { withLabValue } from '../renderers/with-lab-value.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { namespaceNodesTest, runOnNamespaceNodes } from './namespaces/nodes.ts'

const numbers = [1, 2, 3]
const example = withLabValue(await loadTestLab('example'), ['services', 'corosync', 'links'], ['cluster', 'services'])
const ip = (address: string) => ({ ip: address, prefix: 24, family: 4 })

/** Every node uses an address in 10.7.0.0/24, and also keeps its old address. */
const moved = numbers.reduce<Lab>(
  (lab, n) =>
    withLabValue(
      lab,
      ['hosts', `pve${n}`, 'addresses', 'cluster', 'addresses'],
      [ip(`10.7.0.1${n}`), ip(`10.0.0.1${n}`)],
    ),
  example,
)

namespaceNodesTest('nodes restart one at a time with new link 0 addresses, and link 1 keeps the quorum', () => {
  const way = corosync.transition(corosync.settings(example), corosync.settings(moved))
  if (way.kind !== 'by-hand') throw new Error(way.kind)
  const [edit = ''] =
    /awk '.*' corosync.conf > corosync.conf.new && mv corosync.conf.new corosync.conf/.exec(way.manual) ?? []
  const said = runOnNamespaceNodes(`
    for n in 1 2 3; do for net in 10.0.0 10.0.1 10.7.0; do ip -n pve$n addr add $net.1$n/24 dev eth0; done; done
    one_cluster '--link0 10.0.0.1N --link1 10.0.1.1N'
    all() { for m in 1 2 3; do until_true $m 'corosync-quorumtool -s | grep -q "^Total votes: *3"'; done; }
    cat >$TOP/edit <<'END'
${edit}
END
    on 2 'cd /etc/pve && sh $TOP/edit'
    for n in 1 2 3; do until_true $n 'grep -q "ring0_addr: 10.7.0.13" /etc/corosync/corosync.conf'; : >$TOP/pve$n/log; done
    for n in 1 2 3; do on $n 'systemctl restart corosync'; all; done
    for n in 1 2 3; do on $n 'corosync-cfgtool -s | grep -o "addr.*"'; done
    grep -h 'non-primary' $TOP/pve*/log
  `)
  assert.equal(
    said.map((line) => line.replace(/\s+/g, ' ')),
    numbers.flatMap((n) => [`addr = 10.7.0.1${n}`, `addr = 10.0.1.1${n}`]),
  )
})

namespaceNodesTest.run()
