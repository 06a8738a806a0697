import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { buildBareLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const clusters = [
  ['a1', 'a2', 'a3'],
  ['b1', 'b2', 'b3'],
]
const hosts = clusters.flat()

/** Each cluster has a quorum of its own. */
const voting: Renderer = {
  ...webRenderer,
  groups: (all) =>
    webRenderer.groups(all).flatMap((group) =>
      clusters.map((names, index) => {
        const members = group.members.filter(({ host }) => names.includes(host))
        return { ...group, id: `web.${index}`, kind: 'quorum' as const, minimum: 2, members }
      }),
    ),
}

const rendering = (body: string) =>
  renderLab({ ...buildBareLab(hosts), services: { web: { body, tells: 'restart' } } }, [voting], {}).rendering

test('steps of two independent quorums are monitored in parallel if HA need not be disarmed', () =>
  useAndClose(startDeployedBench(rendering('one'), 30, [voting]), async (bench) => {
    const watched = new Set<string>()
    const most = new Map<string, number>()
    const report = (event: DeployEvent) => {
      if (event.kind !== 'phase') return
      const cluster = event.hosts[0]?.slice(0, 1) ?? ''
      if (event.phase === 'activated') watched.add(event.hosts[0] ?? '')
      if (event.phase === 'probed') watched.delete(event.hosts[0] ?? '')
      most.set('all', Math.max(most.get('all') ?? 0, watched.size))
      const own = [...watched].filter((host) => host.startsWith(cluster)).length
      most.set(cluster, Math.max(most.get(cluster) ?? 0, own))
    }
    await expectSuccess(bench.deploy(rendering('two'), { report }))
    assert.equal(Object.fromEntries(most), { a: 1, b: 1, all: 2 })
  }))

test.run()
