/** `check` reports entries under `interrupts` that name nothing. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLabFolder } from '../../scripts/lib/bundle/load-lab.ts'
import { withTempFolder } from '../tools/folders.ts'
import { buildSmallLab } from './small-lab.ts'
import { patchService } from './small-lab-patches.ts'

const item = (name: string, hosts: string, keys: string) => [
  patchService(
    'custom',
    `${name}: { title: Mine, hosts: [${hosts}], layer: names, files: [/etc/${name}], onChange: [{ run: ['true'] }], ${keys} }`,
  ),
  `files/all/etc/${name}: "# empty\\n"`,
]
const corosync = patchService('corosync', 'cluster: small, links: [lan]')
const group = patchService('groups', 'site: { guests: [web], minimum: 1, probe: { port: 80 } }')

/** Reads the lab as an earlier commit, and asserts that it still renders. */
async function listWarnings(...patches: readonly string[]): Promise<readonly string[]> {
  return await withTempFolder(async (folder) => {
    for (const [path, value] of Object.entries(buildSmallLab(corosync, group, ...patches))) {
      mkdirSync(dirname(join(folder, 'lab', path)), { recursive: true })
      writeFileSync(join(folder, 'lab', path), typeof value === 'string' ? value : JSON.stringify(value))
    }
    const { definition, rendering } = await renderLabFolder(join(folder, 'lab'), folder, renderers, { isLenient: true })
    assert.ok(rendering, JSON.stringify(definition.problems))
    const found = definition.problems.filter(({ rule }) => rule === 'unknown-interruption')
    return found.map(({ severity, message, help }) => `${severity}: ${message}; ${help}`)
  })
}

test('an unknown name is reported with the valid ones', async () => {
  const warnings = await listWarnings(...item('mine', 'nodes', 'interrupts: [nonsense]'))
  assert.is(warnings.length, 1)
  assert.match(warnings[0]!, /^warning: .*"nonsense".*; choose one of .*corosync, .*net:lan/)
})

test('a misspelled group gets a suggestion', async () => {
  const [warning = ''] = await listWarnings(...item('mine', 'web', 'interrupts: [groups.sit]'))
  assert.match(warning, 'did you mean "groups.site"?')
})

test("a group without a member on the item's hosts is reported", async () => {
  assert.is((await listWarnings(...item('mine', 'nodes', 'interrupts: [groups.site]'))).length, 1)
})

test('services, groups, networks and the needs of another item get no warning', async () => {
  const user = item('user', 'web', "minimum: 1, needs: [database], probe: [{ title: Up, run: ['true'] }]")
  const mine = item('mine', 'all', 'interrupts: [corosync, groups.site, net:lan, database]')
  assert.equal(await listWarnings(...user, ...mine), [])
})

test.run()
