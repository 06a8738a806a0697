/** quorate reads a guest's host key from the node that has the guest, and does not connect if it cannot. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import { assertRefused } from '../../tools/assert-refused.ts'
import { startBench, type Bench } from '../bench.ts'
import { smallRendering, web } from '../labs/small-lab.ts'

const test = suite<{ bench: Bench }>('a guest on another node')
test.before.each(async (context) => {
  context.bench = await startBench(smallRendering({ body: 'one' }, {}, ['n1', 'n2']), 20, [web])
})
test.after.each(({ bench }) => bench.close())

/** `says`: by node, the node that has the guest according to its /etc/pve. */
function connectToGuest({ lab, connect }: Bench, says: Readonly<Record<string, string>>) {
  for (const [node, owner] of Object.entries(says)) {
    const folder = join(lab.folder(node), 'etc/pve/nodes', owner, 'lxc')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, '110.conf'), '')
  }
  const guest = { tool: 'pct', vmid: 110 } as const
  return connect('wiki', { addresses: ['192.0.2.110'], port: 22, user: 'root', via: ['n1'], guest })
}

test('a guest on a node outside the lab is not connected to', ({ bench }) =>
  assertRefused(connectToGuest(bench, { n1: 'n9' }), 'n9 has it, which is no node of the lab'))

test('a guest that is migrating is not connected to', ({ bench }) =>
  assertRefused(connectToGuest(bench, { n1: 'n2', n2: 'n1' }), 'it is moving from n2 to n1'))

test.run()
