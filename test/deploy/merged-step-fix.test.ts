/** Which commit counts as a fix after steps that were merged have failed together. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { useAndClose } from '../tools/closing.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { fakeCheckout } from '../tools/fake-checkout.ts'

/** Two items on one host. They have an action, because a step that interrupts nothing is never held. */
function render(wiki: string, blog: string, wikiPath = '/etc/wiki.conf'): LabRendering {
  const item = (path: string, text: string) => ({
    hosts: ['pve1'],
    layer: 'monitoring',
    files: { [path]: `${text}\n` },
    onChange: [{ run: ['true'] }],
    probe: [{ title: `${path}:3, the port, is valid`, run: ['test', text, '!=', 'invalid'], withinSeconds: 0 }],
  })
  return renderGuestLab({
    'services/hosts.yaml': null,
    ...customItemFiles({ wiki: item(wikiPath, wiki), blog: item('/etc/blog.conf', blog) }),
  })
}

const deployed = render('one', 'one')

/** Deploys `failing`, and returns the files that failed and the verdict on each of the `next` commits. */
function judgeAfter(failing: LabRendering, next: readonly LabRendering[]) {
  return useAndClose(startDeployedBench(deployed, 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    const checkout = fakeCheckout(failing)
    const outcome = await bench.deploy(failing, { commit: 'a'.repeat(40), checkout })
    assert.match(outcome.failure?.where ?? '', 'steps 1, 2')
    const verdicts: string[] = []
    for (const rendering of next) {
      const events: unknown[] = []
      const hold = { rendering, deployed: null, carries: [] }
      const report = (event: unknown) => void events.push(event)
      await bench.deploy(rendering, { apply: false, commit: 'b'.repeat(40), checkout, hold, report })
      verdicts.push(JSON.stringify(events).includes('would be refused') ? 'other' : 'fix')
    }
    return [outcome.failedFiles?.map((file) => file.split('/').at(-1)), verdicts]
  })
}

test('if the failure names the file of one item, changing that item is a fix, and changing another is not', async () => {
  const next = [render('one', 'two'), render('invalid', 'three')]
  assert.equal(await judgeAfter(render('invalid', 'two'), next), [['wiki.conf'], ['fix', 'other']])
})

for (const path of ['/etc/blog.conf.d/wiki.conf', '/opt/wiki/etc/blog.conf'])
  test(`a failure in ${path} does not concern /etc/blog.conf`, async () => {
    const next = [render('one', 'two', path), render('invalid', 'three', path)]
    const [, verdicts] = await judgeAfter(render('invalid', 'two', path), next)
    assert.equal(verdicts, ['fix', 'other'])
  })

test('if the failure names no file, a change to any of the merged steps is a fix', async () => {
  const withProbe = (wiki: string) => withFailingProbe(render(wiki, 'two'), 'custom.blog')
  const failing = withProbe('two')
  assert.equal(await judgeAfter(failing, [withProbe('three'), failing]), [
    ['blog.conf', 'wiki.conf'],
    ['fix', 'other'],
  ])
})

test.run()
