/** A printed failure states its cause once, and suggests more time only if that could help. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { adviseOnSlowStep } from '../../scripts/lib/engine/step/deadline.ts'
import { asFailure, type Failure, type FailureError } from '../../scripts/lib/failure.ts'
import { deployOutcomeMarkdownBlocks } from '../../scripts/lib/review/markdown/outcome-markdown.ts'
import { createDeployProgressFormatter } from '../../scripts/lib/review/text/deployment-text.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { wallClock } from '../../scripts/lib/clock.ts'
import { waitOrAbort } from '../../scripts/lib/procedures/upkeep/health-gates.ts'
import type { DowntimeRequest } from '../../scripts/lib/procedures/upkeep/request.ts'
import {
  createSshLoginError,
  createUntrustedHostKeyError,
  hostUnreachableError,
} from '../../scripts/lib/ssh/connect-errors.ts'
import { HostTooSlowError, timeoutAdvice } from '../../scripts/lib/ssh/too-slow.ts'
import { formatCliError } from '../../scripts/quorate.ts'

const route = { addresses: ['192.0.2.12', '2001:db8::12'], port: 22, user: 'root', via: [] }
const unreachable = hostUnreachableError(
  'n2',
  route,
  '192.0.2.12: connect ETIMEDOUT 192.0.2.12:22; 2001:db8::12: connect ETIMEDOUT 2001:db8::12:22',
)

function failStep(cause: string | FailureError, part = 'interfaces', timing = {}): Failure {
  const base = { code: 'group-unhealthy', phase: 'probing', seconds: 99, isLate: false, isAtHaLimit: false } as const
  const [reason, traits] = typeof cause === 'string' ? [cause, {}] : [cause.failure.what, cause.traits]
  const what = adviseOnSlowStep(reason, { ...base, traits, parts: [part], ...timing })
  return { code: base.code, what, where: `step 1, ${part} on n2`, now: 'n2: rolled back', next: 'deploy again' }
}

/** For the terminal and for a comment. */
function report(failure: Failure, detail = 'step 1 rolled back'): readonly string[] {
  const hosts = { n2: { outcome: 'reverted', detail } } as const
  const steps = [{ id: 1, outcome: 'reverted', detail: failure.what }] as const
  const outcome: DeployOutcome = { format: 1, lab: 'lab', rollout: null, commit: null, exit: 3, hosts, steps, failure }
  return [formatDeploymentOutcome(outcome, true), deployOutcomeMarkdownBlocks(outcome, '').join('\n')]
}

const count = (text: string, words: string) => text.split(words).length - 1

test('a lockout is not blamed on a slow host, and its error is named once for all addresses', () => {
  const timings = [{}, { isLate: true }, { isAtHaLimit: true }]
  for (const failure of [
    ...timings.map((each) => failStep(unreachable, 'interfaces', each)),
    failStep(unreachable, 'custom.route'),
  ]) {
    for (const text of report(failure)) {
      assert.match(text, 'n2 cannot be reached: the connection timed out (192.0.2.12, 2001:db8::12)')
      assert.not.match(text, /too slow|timeoutFactor|less busy/)
    }
  }
})

test('more time is suggested once for a slow daemon, a slow login and a guest that may still be booting', () => {
  const slowLogin = `the login is too slow: no response within 15 s (${timeoutAdvice})`
  const failures = [
    failStep('web is not active'),
    failStep(hostUnreachableError('n2', route, `${slowLogin}; ${slowLogin}`), 'interfaces', { isLate: true }),
    failStep(unreachable, 'proxmox.guest.wiki'),
  ]
  for (const text of failures.flatMap((failure) => report(failure))) assert.is(count(text, 'timeoutFactor'), 1, text)
  assert.is(count(formatCliError(new HostTooSlowError('n2', 30_000), false).text, 'timeoutFactor'), 1)
})

test('more time is not suggested after a refused key or another host key, even for a host that boots', async () => {
  const request = { clock: wallClock, commands: {} } as DowntimeRequest
  const adviseAfterReboot = async (cause: FailureError) =>
    (await waitOrAbort(request, 'n2 has not come back', 0, () => Promise.reject(cause)).catch(asFailure))?.failure.next
  assert.match((await adviseAfterReboot(unreachable)) ?? '', 'timeoutFactor')

  const refusal = createSshLoginError('n2', '192.0.2.12', 'root', { level: 'client-authentication' })
  for (const error of [
    refusal,
    createUntrustedHostKeyError('n2', '192.0.2.12', 22, null, 'changed'),
    hostUnreachableError('wiki', route, 'through n2: no login', [refusal]),
  ]) {
    for (const text of report(failStep(error, 'proxmox.guest.wiki'))) assert.not.match(text, 'timeoutFactor')
    assert.is(await adviseAfterReboot(error), 'fix the problem and run "quorate upkeep --apply" again')
  }
})

test("the state and the hosts only refer to the cause, and use the reader's words", () => {
  const irreversible = 'any changes by "newaliases" other than to kernel variables, nftables and the network'
  const failure = { ...failStep(''), what: 'web has crashed', now: `web has crashed; it does not undo ${irreversible}` }
  for (const text of report(failure, 'web has crashed; card/vmbr0/30 of guest 110 is "a" instead of "b"')) {
    assert.is(count(text, 'web has crashed'), 1, text)
    assert.match(text, 'does not undo what "newaliases" did')
    assert.match(text, 'NIC on vmbr0 (VLAN 30) of guest 110')
  }
})

test('the progress leaves a cause to the report, and ends with the causes that the report lacks', () => {
  const progress = createDeployProgressFormatter({ now: () => 0, groups: false, defersCauses: true })
  const fail = (step: number, why: string) => progress.lines({ kind: 'failed', step, steps: 2, hosts: ['n2'], why })
  const failure = failStep(unreachable)
  assert.match(fail(1, failure.what) + fail(2, 'web has crashed'), /^.* 1\/2 failed\n.* 2\/2 failed\n$/)
  assert.match(progress.close(failure), /^.* 2\/2 failed: web has crashed\n$/)
})

test.run()
