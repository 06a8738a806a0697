/** Follows refusals that ask for several commits: each commit passes `check` and can be planned. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { collectFaultToleranceAdvice } from '../../../scripts/lib/analysis/evaluate-requirements.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { renderLabValues, requireValidLabState } from '../../settings/state.ts'
import { buildSmallLab } from '../small-lab.ts'
import { addVpn, patchService } from '../small-lab-patches.ts'
import { refusals, type Patches } from './refusals.ts'

/** Accepts the outage of groups that have too few members to spare one. */
function listRefusalAdvice(from: Patches, to: Patches): string {
  const [before, after] = [renderLabValues(buildSmallLab(...from)), renderLabValues(buildSmallLab(...to))]
  const plan = planRollout(before, after, listRenderedFileChanges(before, after), renderers, {
    last: [],
    acceptOutage: ['etcd', 'k3s.server', 'slapd', 'keepalived.main'],
  })
  return plan.kind === 'rollout' ? '' : plan.refusals.map(({ why, waysOut }) => [why, ...waysOut].join(': ')).join('\n')
}

for (const [lab, refused, advice, ...commits] of refusals) {
  test(`${refused.join(', ')}: ${advice}`, () => {
    assert.match(listRefusalAdvice(lab, [...lab, ...refused]), advice)
    for (const [index, commit] of commits.entries()) {
      const from = [...lab, ...commits.slice(0, index).flat()]
      // ../daemons/manual-procedures.test.ts runs the commands that remove an etcd member.
      assert.match(listRefusalAdvice(from, [...from, ...commit]), /^$|^n\d leaves the cluster: .* member remove ID.*$/)
    }
  })
}

test("following corosync's recommendations for a VPN resolves them, and can be deployed", () => {
  const recommend = (patches: Patches) =>
    collectFaultToleranceAdvice(requireValidLabState(buildSmallLab(...patches)).lab, [], renderers).filter(
      ({ at }) => at.file === 'services/corosync.yaml',
    )
  const lab = [...addVpn('tinc'), patchService('corosync', 'cluster: small, links: [vpn]')]
  const suggested = recommend(lab).map(({ help }) => / {2}(\w+: .+?);? {2}/.exec(help)?.[1])
  assert.is(suggested.length, 2)
  const followed = [...lab, patchService('corosync', suggested.join(', '))]
  assert.equal(recommend(followed), [])
  assert.is(listRefusalAdvice(lab, followed), '')
})

test.run()
