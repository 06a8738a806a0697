/** The base of a rehearsal is deployed without the user's items that fail. Simulated hosts take the machines' place. */
import { existsSync, rmSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { prepareWithoutUninstallableItems } from '../../scripts/lib/rehearsal/build-request.ts'
import {
  deployWithoutFailingItems,
  listItemIds,
  omitFailingItems,
  type Revisions,
} from '../../scripts/lib/rehearsal/failing-items.ts'
import { findUnavailablePackages, requiredServicePackages } from '../../scripts/lib/rehearsal/machines/image.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { hostFilePath, startTestBench, type TestBench } from '../deployment/bench.ts'
import { customItemFiles, type CustomItems } from '../deployment/labs/custom-items.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'

function renderItems(items: CustomItems): LabRendering {
  return renderLabFiles({
    'lab.yaml': 'name: items\nplatform: debian\nmanagement: { network: lan }\n',
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24] }\n',
    'nodes/n1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11 } }\n',
    'services/sysctl.yaml': 'values: { n1: { net.ipv4.tcp_mtu_probing: 1 } }\n',
    ...customItemFiles(items),
  })
}

const item = (name: string, more: object = {}) => ({
  files: { [`/etc/${name}`]: 'one\n' },
  layer: 'monitoring',
  ...more,
})
const downloading = { onChange: [{ run: ['sh', '-c', 'echo no such host >&2; false'] }] }
const listItems = (rendering: LabRendering) => listItemIds(rendering, () => true)

async function deployBase(bench: TestBench, base: LabRendering) {
  let failedRuns = 0
  const result = await deployWithoutFailingItems(base, {}, async (rendering) => {
    const events: DeployEvent[] = []
    const outcome = await bench.deployOnce(rendering, { report: (event) => void events.push(event) })
    if (outcome.exit !== 0) failedRuns += 1
    return { outcome, events }
  })
  return { ...result, failedRuns }
}

test('exactly the items are left out whose action, check or folder fails', async () => {
  const items = {
    a: item('a', { onChange: [{ run: ['true'] }] }),
    b: item('b', downloading),
    c: item('c'),
    d: item('d', { check: [{ title: 'it is valid', run: ['false'] }] }),
    e: item('e', { directories: ['/mnt/nas'] }),
  }
  const base = renderItems(items)
  await useAndClose(startTestBench(base, 20, renderers), async (bench) => {
    rmSync(hostFilePath(bench, 'n1', '/mnt/nas'), { recursive: true })
    const { failing, problem } = await deployBase(bench, base)

    assert.equal([problem, Object.keys(failing).toSorted()], [null, ['custom.b', 'custom.d', 'custom.e']])
    assert.match(failing['custom.b']!, 'no such host')
    assert.match(failing['custom.e']!, '/mnt/nas')
    const deployed = Object.keys(items).filter((name) => existsSync(hostFilePath(bench, 'n1', `/etc/${name}`)))
    assert.equal(deployed, ['a', 'c'])
  })
})

test('after one item has failed to pull, the others that pull are not tried', async () => {
  const pulling = (name: string) => item(name, { onChange: [{ run: ['docker', 'pull', name] }] })
  const base = renderItems({ a: pulling('a'), b: pulling('b'), c: item('c'), d: pulling('d') })
  await useAndClose(startTestBench(base, 20, renderers), async (bench) => {
    const { failing, failedRuns } = await deployBase(bench, base)

    assert.equal(Object.keys(failing).toSorted(), ['custom.a', 'custom.b', 'custom.d'])
    assert.is(failedRuns, 1)
  })
})

test('a built-in service that fails in the base still stops the rehearsal', async () => {
  const base = withFailingProbe(renderItems({ a: item('a') }), 'sysctl')
  await useAndClose(startTestBench(base, 20, renderers), async (bench) => {
    const { failing, problem } = await deployBase(bench, base)
    assert.equal(failing, {})
    assert.match(problem ?? '', 'a probe that always fails')
  })
})

test('a failing item stays in the new revision only if the change edits it', () => {
  const before = renderItems({ a: item('a'), b: item('b'), c: item('c') })
  const after = renderItems({ a: item('a'), b: item('b', downloading), c: item('c') })
  const rest = omitFailingItems({ before, after }, { 'custom.a': 'why', 'custom.b': 'why' })

  assert.equal([listItems(rest.before), listItems(rest.after)], [['custom.c'], ['custom.b', 'custom.c']])
})

/** Fails as mmdebstrap does. */
function buildImage({ before, after }: Revisions): Promise<Revisions> {
  const packages = requiredServicePackages([before, after].flatMap(({ hosts }) => Object.values(hosts)))
  const output = packages.includes('vendor-agent') ? 'E: Unable to locate package vendor-agent\n' : ''
  const error = findUnavailablePackages(output, 'trixie')
  return error === null ? Promise.resolve({ before, after }) : Promise.reject(error)
}

test('an item whose package Debian lacks is left out, unless the change adds it', async () => {
  const without = renderItems({ a: item('a') })
  const lab = renderItems({ a: item('a'), b: item('b', { packages: ['vendor-agent'] }) })

  const { after, uninstallableItems } = await prepareWithoutUninstallableItems({ before: lab, after: lab }, buildImage)
  assert.equal(listItems(after), ['custom.a'])
  assert.equal(uninstallableItems, { 'custom.b': 'Debian has no package vendor-agent' })

  const added = await prepareWithoutUninstallableItems({ before: without, after: lab }, buildImage).catch(String)
  assert.match(added as string, /no package vendor-agent.*no internet/)
})

test.run()
