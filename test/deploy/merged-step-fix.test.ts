/** Which commit counts as a fix after steps that were merged have failed together. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { useAndClose } from '../tools/closing.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'

function render(wiki: object, blog: object): LabRendering {
  const file = (vmid: number, create: object) =>
    JSON.stringify({ type: 'lxc', vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create })
  return renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': file(110, wiki),
    'guests/blog.yaml': file(111, blog),
  })
}

const deployed = render({ cores: 1 }, { cores: 1 })

/** Deploys `failing`, and returns the files that failed and the verdict on each of the `next` commits. */
function judgeAfter(failing: LabRendering, next: readonly LabRendering[]) {
  return useAndClose(startDeployedBench(deployed, 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const renderCommit = () => Promise.resolve(failing)
    const outcome = await bench.deploy(failing, { commit: 'a'.repeat(40), renderCommit })
    assert.match(outcome.failure?.where ?? '', 'steps 1, 2')
    const verdicts: string[] = []
    for (const rendering of next) {
      const events: unknown[] = []
      const hold = { rendering, deployed: null, carries: [] }
      const report = (event: unknown) => void events.push(event)
      await bench.deploy(rendering, { apply: false, commit: 'b'.repeat(40), renderCommit, hold, report })
      verdicts.push(JSON.stringify(events).includes('would be refused') ? 'other' : 'fix')
    }
    return [outcome.failedFiles?.map((file) => file.split('/').at(-1)), verdicts]
  })
}

test('if the failure names the file of one guest, changing that guest is a fix, and changing another is not', async () => {
  const invalid = { cores: 2, restart: false, options: { bogus: 1 } }
  const next = [render({ cores: 1 }, { cores: 2 }), render(invalid, { cores: 3 })]
  assert.equal(await judgeAfter(render(invalid, { cores: 2 }), next), [['110.conf'], ['fix', 'other']])
})

test('if the failure names no file, a change to any of the merged steps is a fix', async () => {
  const withProbe = (wiki: object) => withFailingProbe(render(wiki, { cores: 2 }), 'proxmox.guest.blog')
  const failing = withProbe({ cores: 2 })
  assert.equal(await judgeAfter(failing, [withProbe({ cores: 3 }), failing]), [
    ['110.conf', '111.conf'],
    ['fix', 'other'],
  ])
})

test.run()
