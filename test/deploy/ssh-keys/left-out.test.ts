/** Revocations that do not reach every host at once, on simulated hosts. Each test revokes another key. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { formatPendingChanges } from '../../../scripts/lib/review/text/stopped-guests-text.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import {
  appendLine,
  forRoot,
  listHostsAccepting,
  readHostFile,
  renderKeyLab,
  rootKeyFile,
  showStatus,
} from './key-lab.ts'

const [anna, ben, carl, dora] = [publicKeyOf('anna'), publicKeyOf('ben'), publicKeyOf('carl'), publicKeyOf('dora')]
const render = (...keys: readonly string[]) => renderKeyLab(forRoot(['nodes', 'wiki'], anna, ...keys))

const test = suite<{ bench: TestBench }>('hosts that a revocation leaves out')
test.before(async (context) => {
  const lab = render(ben, carl, dora)
  const bench = await startTestBench(lab, 40, renderers, { proxmox: 'clustered', uncreatedGuests: ['shop', 'wiki'] })
  context.bench = bench
  for (const key of [ben, carl, dora]) appendLine(bench, 'pve1', rootKeyFile, key)
  await expectSuccess(bench.deployOnce(lab, {}))
})
test.after(({ bench }) => bench.close())

/** The hosts that a text says a key still opens, once for each sentence. */
const listNamedHosts = (text: string) =>
  [...text.matchAll(/not revoked yet(?: on (\w+))?: root can still log in/g)]
    .map(([, host = 'a stopped guest']) => host)
    .toSorted()

async function deployAndList(bench: TestBench, lab: LabRendering, options: Partial<DeployRequest> = {}) {
  const { warnings = [], stoppedGuests = {} } = await expectSuccess(bench.deployOnce(lab, options))
  return listNamedHosts([...warnings, ...formatPendingChanges(stoppedGuests)].join('\n'))
}

async function runPct({ lab }: TestBench, ...args: readonly string[]): Promise<void> {
  const root = lab.folder('pve1')
  execFileSync('pct', args, { env: { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root } })
  // The simulated guests follow their node with a delay.
  await lab.clock.sleep(10_000)
}

test('the run and status name each host that was left out once, until it has the change', async ({ bench }) => {
  const lab = render(carl, dora)
  for (const apply of [false, true, true])
    assert.equal(await deployAndList(bench, lab, { only: ['pve1'], apply }), ['pve2', 'shop', 'wiki'])
  assert.equal(listNamedHosts(await showStatus(bench, lab)), ['pve2', 'shop', 'wiki'])
  assert.equal(listHostsAccepting(bench, ben), ['pve2', 'shop', 'wiki'])

  assert.equal(await deployAndList(bench, lab, { without: ['wiki'] }), ['wiki'])
  assert.equal(await deployAndList(bench, lab), [])
  assert.equal(listHostsAccepting(bench, ben), [])
})

test('the report names a key only for the hosts that lose it', async ({ bench }) => {
  const lab = renderKeyLab(forRoot(['nodes', 'wiki'], anna, { key: dora, hosts: ['nodes'] }))
  const { operations } = await expectSuccess(bench.deployOnce(lab, { apply: false }))
  assert.match(
    JSON.stringify(operations),
    /key carl on pve1, pve2, shop, wiki; remove copies of the SSH key dora on wiki"/,
  )
})

test('a stopped guest that has files is named once', async ({ bench }) => {
  const lab = render(dora)
  await runPct(bench, 'stop', '110')
  assert.equal(await deployAndList(bench, lab), ['a stopped guest'])
  assert.equal(listNamedHosts(await showStatus(bench, lab)), ['a stopped guest'])

  await runPct(bench, 'start', '110')
  assert.equal(await deployAndList(bench, lab), [])
  assert.equal(listHostsAccepting(bench, carl), [])
})

test("a guest that has taken the VMID of one of the lab's is left alone", async ({ bench }) => {
  const config = 'etc/pve/nodes/pve2/lxc/120.conf'
  const other = readHostFile(bench, 'pve2', config)
    .replace('hostname: shop', 'hostname: photos')
    .replace(/hwaddr=[^,]+/, 'hwaddr=BC:24:11:00:00:01')
  writeWithFolders(hostFilePath(bench, 'pve2', config), other)
  const photos = `${bench.lab.folder('shop')}/../photos`
  writeWithFolders(`${photos}${rootKeyFile}`, `${dora}\n`)

  const { warnings = [] } = await expectSuccess(bench.deployOnce(render(), {}))
  assert.match(warnings.join('\n'), 'left alone')
  assert.is(readFileSync(`${photos}${rootKeyFile}`, 'utf8'), `${dora}\n`)
})

test.run()
