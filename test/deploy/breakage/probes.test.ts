/** A probe that passed before a deployment to simulated hosts passes after it. */
import { rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hostFilePath, readHostFile } from '../../deployment/bench.ts'
import { assertEnding, assertRolledBack, onActivation, render, scenario, type Files } from './lab.ts'

const check = (title: string, command: string) => ({
  title,
  run: ['sh', '-c', `cd "$QUORATE_ROOT" && ${command}`],
  withinSeconds: 0,
})

/** The database has no probe of its own. The shop needs it, and is deployed first unless `layer` is a low-risk one. */
function renderShop(files: Files = {}, shop: object | null = {}, hosts = ['shop'], layer = 'vpn') {
  const probe = [check('it takes orders', '! grep -qs bad etc/db'), check('it sends mail', 'test ! -e no-mail')]
  const items = {
    db: { hosts, layer, files: ['/etc/db'] },
    ...(shop !== null && { shop: { hosts, layer: 'monitoring', files: ['/etc/shop'], probe, ...shop } }),
  }
  const base = { 'services/haproxy.yaml': null, 'files/all/etc/app': null, 'files/all/etc/db': 'good\n' }
  return render(base, { 'services/custom.yaml': JSON.stringify(items), 'files/all/etc/shop': shop && 'one\n' }, files)
}

const badDatabase = { 'files/all/etc/db': 'bad\n' }
const newShop = { 'files/all/etc/shop': 'two\n' }
const pool = { minimum: 1, soak: 0, onChange: [{ run: ['true'] }] }

scenario(
  "a step that breaks another item's probe is rolled back, also if that item's other probe was failing",
  async (bench) => {
    writeFileSync(hostFilePath(bench, 'shop', 'no-mail'), '')
    const outcome = await bench.deployOnce(renderShop(badDatabase), {})

    assertRolledBack(outcome, /^custom\.shop on shop fails its probe \(expected "it takes orders"/)
    assert.is(readHostFile(bench, 'shop', '/etc/db'), 'good\n')
    assertEnding(await bench.deploy(renderShop({ 'files/all/etc/db': 'good too\n' })), 0)
  },
  renderShop,
)

scenario(
  'an item that a later step has broken does not block its own rollback',
  async (bench) => {
    assertRolledBack(await bench.deployOnce(renderShop({ ...badDatabase, ...newShop }), {}), /custom\.shop/)
    assert.equal(
      [readHostFile(bench, 'shop', '/etc/db'), readHostFile(bench, 'shop', '/etc/shop')],
      ['good\n', 'one\n'],
    )
  },
  renderShop,
)

scenario(
  'neither does a pool that has no healthy member left',
  async (bench) => {
    const hosts = ['shop', 'wiki']
    assertRolledBack(await bench.deployOnce(renderShop({ ...badDatabase, ...newShop }, pool, hosts), {}), /shop, wiki/)
    assert.equal(
      hosts.map((host) => readHostFile(bench, host, '/etc/db')),
      ['good\n', 'good\n'],
    )
  },
  () => renderShop({}, pool, ['shop', 'wiki']),
)

scenario(
  'if the broken pool stops a later step, the earlier steps are rolled back too',
  async (bench) => {
    const outcome = await bench.deployOnce(
      renderShop({ ...badDatabase, ...newShop }, pool, ['shop', 'wiki'], 'names'),
      {},
    )
    assertEnding(outcome, 3)
    assert.is(outcome.failure?.code, 'group-unhealthy')
    assert.is(readHostFile(bench, 'wiki', '/etc/db'), 'good\n')
  },
  () => renderShop({}, pool, ['shop', 'wiki'], 'names'),
)

scenario(
  'a probe that recovers in time fails nothing, and neither does one that the commit removes',
  async (bench) => {
    const path = hostFilePath(bench, 'shop', 'no-mail')
    const outage = onActivation(() => {
      writeFileSync(path, '')
      bench.lab.clock.after(15_000, () => rmSync(path, { force: true }))
    })
    assertEnding(await bench.deployOnce(renderShop({ 'files/all/etc/db': 'good too\n' }), outage), 0)
    assertEnding(await bench.deploy(renderShop(badDatabase, null)), 0)
  },
  renderShop,
)

scenario(
  'a new item that a later step breaks is rolled back',
  async (bench) => assertRolledBack(await bench.deployOnce(renderShop(badDatabase), {}), /custom\.shop/),
  () => renderShop({}, null),
)

scenario(
  'if the only node loses power, the report names the failed step, and blames neither an item nor the lock',
  async (bench) => {
    const powerCut = onActivation(() => bench.lab.node('pve1').kill())
    const { exit, failure, broken = [] } = await bench.deployOnce(renderShop(badDatabase, {}, ['pve1']), powerCut)

    assert.match(`${failure?.where}: ${failure?.what}`, /^step 1.*pve1/)
    const shop = broken.find(({ name }) => name === 'custom.shop')
    assert.equal([exit, shop?.state], [4, 'unknown'])
    assert.match(`${shop?.what}: ${shop?.next}`, /^custom\.shop on pve1 cannot be checked .*once the host responds/)
  },
  () => renderShop({}, {}, ['pve1']),
)

test.run()
