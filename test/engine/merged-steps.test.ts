/** Steps on the same host that are merged into one. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { startTestBench, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { buildBareLab, renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const names = ['first', 'second'] as const

/** Two parts that interrupt nothing. The second one probes a unit. */
const notes: Renderer = {
  service: 'notes',
  version: 1,
  schema: { type: 'object' },
  problems: () => [],
  settings: (lab) => Object.fromEntries(Object.keys(lab.hosts).map((host) => [host, lab.services['notes'] ?? {}])),
  parts: (_, settings) => {
    const { text, asks } = settings as { readonly text: string; readonly asks: string }
    const quiet = { acts: [], interrupts: [], maxSeconds: 0 } as const
    return names.map((name) => ({
      id: `notes.${name}`,
      layer: 2,
      reach: 'host',
      files: [
        {
          path: `/etc/notes/${name}`,
          mode: '0644',
          owner: 'root:root',
          store: 'disk',
          from: [],
          text: [`${text}\n`],
          onChange: quiet,
        },
      ],
      onRemove: quiet,
      needs: { packages: {}, directories: [] },
      check: [],
      probe:
        name === 'second' && asks !== ''
          ? [{ title: `${asks} is active`, run: ['systemctl', 'is-active', asks], exit: [0], withinSeconds: 1 }]
          : [],
    }))
  },
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
}

function side(text: string, asks = ''): LabRendering {
  return renderLab({ ...buildBareLab(['n1', 'n2']), services: { notes: { text, asks } } }, [notes], {}).rendering
}

const test = suite<{ bench: TestBench }>('steps on one host')

test.before.each(async (context) => {
  context.bench = await startDeployedBench(side('old'), 30, [notes])
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const held = ({ lab }: TestBench, host: string) =>
  names.map((name) => readFileSync(join(lab.folder(host), 'etc/notes', name), 'utf8').trim())

test('steps on one host that interrupt nothing share one rollback timer, and are reported separately', async ({
  bench,
}) => {
  const outcome = await expectSuccess(bench.deploy(side('new')))
  assert.equal(
    outcome.steps.map((step) => step.outcome),
    ['confirmed', 'confirmed', 'confirmed', 'confirmed'],
  )
  const armed = bench.events.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? event.hosts : []))
  assert.equal(armed.toSorted(), ['n1', 'n2'])
  for (const host of ['n1', 'n2']) assert.equal(held(bench, host), ['new', 'new'])
})

test('if one of the merged steps fails, all are rolled back, also on the other host', async ({ bench }) => {
  const outcome = await bench.deploy(side('new', 'missing.service'))
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.ok(outcome.steps.every((step) => step.outcome === 'reverted' || step.outcome === 'not-started'))
  assert.match(outcome.failure?.where ?? '', /^steps [0-9]+, [0-9]+, notes.first, notes.second on n[12]$/)
  for (const host of ['n1', 'n2']) assert.equal(held(bench, host), ['old', 'old'])
})

test('a host that loses power rolls back all its merged steps by itself', async ({ bench }) => {
  const { lab } = bench
  let off: Promise<void> | null = null
  const outcome = await bench.deploy(side('new'), {
    report: (event) => {
      const isOurs = event.kind === 'phase' && event.hosts.includes('n1')
      if (isOurs && event.phase === 'activated') off = lab.node('n1').kill()
      if (event.kind === 'waiting') void off?.then(() => lab.node('n1').boot())
    },
  })
  assert.ok(outcome.exit === 3 || outcome.exit === 4, JSON.stringify(outcome))
  assert.equal(held(bench, 'n1'), ['old', 'old'])
})

const fresh = suite('a new group')

fresh("a new group's health is checked only after all its members are activated, however slow one is", async () => {
  const target = renderSmallLab({ body: 'one' })
  await useAndClose(startTestBench(target, 20, [webRenderer]), async (bench) => {
    const connect = interceptMessages(bench.connect, async ({ host, verb }, send) => {
      // Longer than the time that the group's members are allowed for coming up.
      if (host === 'n1' && verb === 'activate') await bench.lab.clock.sleep(8000)
      return send()
    })
    await expectSuccess(bench.deploy(target, { connect }))
    const armed = bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.length : []))
    assert.equal(armed, [1])
  })
})

test.run()
fresh.run()
