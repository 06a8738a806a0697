/** A full disk refuses a run that writes there, and a larger disk lifts that only for its own guest. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { refuseWritesToFullDisks } from '../../../scripts/lib/deploy/refusals/full-disks.ts'
import type { DeploymentRun } from '../../../scripts/lib/engine/run.ts'
import type { RolloutState } from '../../../scripts/lib/engine/step/rollout-state.ts'
import { asFailure } from '../../../scripts/lib/failure.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { appFiles } from '../../deployment/labs/dependent-guest-lab.ts'
import { formatContainer, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const render = (create: string, files = {}) =>
  renderGuestLab(files, {
    'guests/wiki.yaml': formatContainer(110, 'pve1', create),
    'guests/blog.yaml': formatContainer(111, 'pve1', ''),
  })
const before = render('')

/** The run gives wiki the settings `create`, and `hosts` a file. Returns the hosts that refuse it. */
function findRefusingHosts(full: readonly string[], create: string, hosts: readonly string[]): string {
  const target = render(create, appFiles('/etc/app.conf', 'one', { hosts }))
  const plan = planRollout(before, target, listRenderedFileChanges(before, target), renderers, { last: [] })
  const describe = (host: string) => ({
    host,
    freeKib: full.includes(host) ? 0 : Infinity,
    generations: [],
    pve: null,
  })
  const facts = new Map(Object.keys(target.hosts).map((host) => [host, describe(host)]))
  const input = { ...plan, before: before.hosts, target, facts, without: [] } as unknown as DeploymentRun & RolloutState

  try {
    refuseWritesToFullDisks(input, input, [])
    return ''
  } catch (error) {
    const { code, where } = asFailure(error).failure
    assert.is(code, 'host-disk-full')
    return where
  }
}

test('a full disk refuses only a run that writes there', () => {
  assert.is(findRefusingHosts(['wiki'], '', ['blog']), '')
  assert.is(findRefusingHosts(['wiki', 'blog'], '', ['blog']), 'blog')
})

test('a larger disk lets the run write to that guest, and to no other', () => {
  assert.is(findRefusingHosts(['wiki', 'blog'], 'disk: 16GiB', ['wiki', 'blog']), 'blog')
})

test('another disk or setting gives a full guest no space', () => {
  assert.is(findRefusingHosts(['wiki'], 'cores: 4, mounts: { /srv: { disk: 9GiB } }', ['wiki']), 'wiki')
})

test('a node that the lock needs counts as written', () => {
  assert.is(findRefusingHosts(['pve2'], '', ['blog']), 'pve2')
})

test.run()
