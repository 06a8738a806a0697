/** A guest that answered before a deployment to simulated hosts answers after it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readHostFile } from '../../deployment/bench.ts'
import { withFailingProbe } from '../../deployment/labs/small-lab.ts'
import { app, assertEnding, assertRolledBack, edit, onActivation, render, scenario, setServers } from './lab.ts'

const router = 'router: { hosts: [pve1], layer: vpn, files: [/etc/routes] }\n'
const withRouter = (routes: string) => ({
  'services/custom.yaml': `${app('monitoring')}${router}`,
  'files/pve1/etc/routes': routes,
})

scenario(
  "a node's step that cuts a guest off is rolled back first, and then the guest's own step",
  async (bench) => {
    const wiki = bench.lab.node('wiki')
    const cutOff = () => {
      wiki.refuse()
      wiki.drop({ after: 1 })
    }
    const cut = onActivation(
      (hosts) => hosts.includes('pve1') && cutOff(),
      (hosts) => hosts.includes('pve1') && wiki.accept(),
    )
    const outcome = await bench.deployOnce(render(withRouter('wrong\n'), edit('wiki', 'shop')), cut)

    assertRolledBack(outcome, /the guest wiki does not answer/)
    const files = [readHostFile(bench, 'pve1', '/etc/routes'), readHostFile(bench, 'wiki', '/etc/app')]
    assert.equal(files, ['right\n', 'one\n'])
    assert.equal((await bench.deploy(render(withRouter('right\n')))).steps, [])
  },
  () => render(withRouter('right\n')),
)

scenario('a guest that still refuses new connections is reported, but not one that the run skips', async (bench) => {
  const block = onActivation(() => ['wiki', 'shop'].map((host) => bench.lab.node(host).refuse()))
  const outcome = await bench.deployOnce(render(edit('pve1')), { ...block, without: ['shop'] })

  assertEnding(outcome, 4, 'guest wiki down')
  assert.is(readHostFile(bench, 'pve1', '/etc/app'), 'one\n')
})

scenario('a guest that the lab stops fails nothing, and neither does its backend', async (bench) => {
  const ha = 'version: 9\nha: { resources: { wiki: { state: stopped }, shop: {} } }\n'
  const stop = onActivation(() => {
    setServers(bench, 'DOWN L4TOUT', 3000, 8080)
    return bench.lab.node('wiki').kill()
  })
  assertEnding(await bench.deployOnce(render({ 'services/proxmox.yaml': ha }), stop), 0)
})

scenario("a guest that dies during another guest's update fails nothing", async (bench) => {
  const kill = onActivation(() => bench.lab.node('shop').kill())
  assertEnding(await bench.deployOnce(render(edit('wiki')), kill), 0)
})

scenario('a guest that keeps its old address needs a person, but no rollback', async (bench) => {
  const edited = render(edit('shop'))
  // As with a DHCP reservation, nothing gives the guests their new addresses. blog has no files.
  const move = (host: string, vmid: number, address: string) => {
    const bundle = edited.hosts[host]!
    return { ...bundle, way: { ...bundle.way, addresses: [address], guest: { tool: 'pct', vmid } } } as const
  }
  const hosts = { blog: move('blog', 112, '192.0.2.98'), shop: move('shop', 111, '192.0.2.99') }
  const moved = { ...edited, hosts: { ...edited.hosts, ...hosts } }
  assertEnding(await bench.deployOnce(withFailingProbe(moved, 'custom'), {}), 3)

  const outcome = await bench.deployOnce(moved, {})
  assertEnding(outcome, 4, 'guest blog down', 'guest shop down')
  assert.match(outcome.broken?.[1]?.what ?? '', 'at 192.0.2.99 port 22, but still at 192.0.2.111 port 22')
  assert.is(readHostFile(bench, 'shop', '/etc/app'), 'two\n')
})

test.run()
