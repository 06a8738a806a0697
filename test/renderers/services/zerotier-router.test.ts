/** Tests the ZeroTier address that follows the router, and what is predicted without it. */
import { execFileSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import followRouter from '../../../renderers/zerotier/follow-router.sh'
import { zerotierPrerequisites } from '../../../renderers/zerotier/installation.ts'
import { analyzeFailureScenarios } from '../../../scripts/lib/analysis/analyze-failures.ts'
import { builtinRequirementChecks, createRequirementContext } from '../../../scripts/lib/analysis/requirement-checks.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { applyMergePatch, readLabValues } from '../../settings/lab-files.ts'
import { requireValidLabState } from '../../settings/state.ts'

const files = readLabValues('visitors.yaml')
const following = requireValidLabState(files)
const fixed = requireValidLabState(applyMergePatch(files, { 'services/zerotier.yaml': { router: null } }))

test('the failure of a gateway is an outage, unless an address follows the router', () => {
  const predict = ({ lab, rendering }: typeof fixed) => analyzeFailureScenarios(lab, rendering, renderers, ['node'])[0]!
  assert.is(predict(fixed).outcome, 'outage')
  assert.match(predict(fixed).fixes[0]!.help, 'router: { network: rack, address: 172.25.8.1 }')
  assert.is(predict(following).outcome, 'no-margin')
})

test('requirements stay met without the address, and name the exception', () => {
  const context = createRequirementContext(fixed.lab, fixed.rendering, renderers)
  const { survives, replicated } = builtinRequirementChecks
  for (const { holds, found } of [survives('any-one-node', context), replicated('zerotier', context)]) {
    assert.ok(holds)
    assert.match(found, 'but zerotier has no failover')
  }
})

test('adding the address changes no file of keepalived or of the ZeroTier daemon', () => {
  const parts = listRenderedFileChanges(fixed.rendering, following.rendering).map(({ part }) => part)
  assert.equal([...new Set(parts)], ['zerotier.router'])
})

test('the address is present exactly while the host has both the router and the interface', () => {
  // Test doubles for the script's programs. Each sleep prints the state, and causes the next event.
  const doubles = `is_router=1 has_link= is_held= step=0
ip() {
  case $* in
    '-o address show to 10.0.3.1') echo $is_router ;;
    '-o address show to 172.25.8.1 dev zt0') echo $is_held ;;
    'link show dev zt0') [ -n "$has_link" ] ;;
    'address add 172.25.8.1/32 dev zt0 '*) is_held=1 ;;
    'address del 172.25.8.1/32 dev zt0') is_held=; printf 'released ' ;;
  esac
}
arping() { printf 'announced '; }
sleep() {
  if [ -n "$is_held" ]; then printf 'on, '; else printf 'off, '; fi
  step=$((step + 1))
  case $step in 1 | 4) has_link=1 ;; 3) has_link= is_held= ;; 5) is_router= ;; 6) is_router=1 ;; 7) kill $$ ;; esac
}
`
  const args = ['-c', doubles + followRouter.text, 'sh', '10.0.3.1', '172.25.8.1', 'zt0']
  const events = execFileSync('/bin/sh', args, { encoding: 'utf8', timeout: 10_000, killSignal: 'SIGKILL' })
  assert.is(events, 'off, on, announced on, off, on, released off, on, released ')
})

test("the advice for a container gives a device that the daemon's user can open", () => {
  assert.match(zerotierPrerequisites({ container: 207 }).byHand!['/dev/net/tun']!, '207 --dev0 /dev/net/tun,mode=0666 ')
})

test.run()
