/** The steps that the issue of a failed or refused deployment offers. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { FailureCode } from '../../scripts/lib/failure-codes.ts'
import type { Failure } from '../../scripts/lib/failure.ts'
import {
  deploymentIssueClosingComment,
  deploymentSummaryMarkdown,
  type ReportContext,
} from '../../scripts/lib/review/github/announce-deployment.ts'
import { doesRevertHelp } from '../../scripts/lib/review/github/next-steps.ts'
import { commit, deployedCommit, sampleEndings, sampleSurroundings } from './endings.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'
import { hostileTexts } from './reviews.ts'
import { createSshLoginError } from '../../scripts/lib/ssh/connect-errors.ts'

function refusal(code: FailureCode, next: string, what = 'the cause', where = 'pve1'): Failure {
  return { code, what, where, now: 'nothing was changed on any host', next }
}

function refusedBy(failure: Failure, ...others: readonly Failure[]): DeployOutcome {
  const refusals = [failure, ...others].map((each) => ({ ...each, exit: 4 as const }))
  return { ...sampleEndings['nothing']!.outcome!, rollout: null, exit: 4, failure, refusals }
}

function report(outcome: DeployOutcome, context: Partial<ReportContext> = {}, head: string | null = commit) {
  const text = deploymentSummaryMarkdown({ outcome, commit, head, exit: null }, { ...sampleSurroundings, ...context })
  const labels = [...text.matchAll(/^- ([A-Z][a-z ]+):/gm)].map(([, label]) => label)
  return { text, labels }
}

const file = 'pve1:/etc/app.conf'
const existing = refusal('unmanaged-files', 'use --adopt; or deploy the rest with --only pve2', `exists: ${file}`, file)
const edited = { ...refusal('files-drifted', 'overwrite them'), suggests: { override: ['pve1:/etc/a', 'pve2:/etc/b'] } }
const down = {
  ...refusal('host-unreachable', 'check them; or use --without pve1 only as a last resort'),
  suggests: { without: ['pve2', 'pve3'] },
}

test('a file that exists is adopted by a manual run that names the commit, and is named once', () => {
  const { text, labels } = report(refusedBy(existing))
  assert.equal(labels, ['Continue', 'Fix'])
  assert.match(text, 'manually, with `adopt` set to `9e8d7c6`; that overwrites')
  assert.is(text.split(file).length, 2)
  assert.not.match(text, /--adopt|--only/)
})

test('one manual run answers all refusals, and keeps the inputs and the commit of the refused run', () => {
  assert.match(
    report(refusedBy(existing, edited, down)).text,
    'with `adopt` set to `9e8d7c6` and `override` set to `pve1:/etc/a pve2:/etc/b` and `without` set to `pve2 pve3`;',
  )
  assert.match(
    report(refusedBy(down), { inputs: { at: 'v1', without: 'pve1' } }).text,
    'with `at` set to `9e8d7c6` and `without` set to `pve1 pve2 pve3`;',
  )
  assert.match(report(refusedBy(existing), {}, deployedCommit).text, '`at` set to `9e8d7c6` and `adopt`')
  assertSafeMarkdown(report(refusedBy(down), { inputs: { override: hostileTexts.join(' ') } }).text, 65_536)
})

test('each kind of refusal offers only the steps that can end it', () => {
  const cases: readonly (readonly [Failure, readonly string[]])[] = [
    [refusal('no-safe-order', 'accept the outage with  deploy --accept-outage dns'), ['Fix', 'Workstation']],
    [refusal('cluster-config-unsafe', 'add --accept-loss storage@a'), ['Fix', 'Retry', 'Workstation']],
    [refusal('secret-missing', 'run "quorate secrets set a"'), ['Fix', 'Workstation']],
    [refusal('lease-held', 'wait'), ['Retry']],
    [refusal('hosts-ahead', 'run "git pull"'), ['Continue', 'Fix']],
    [down, ['Continue', 'Fix', 'Fix', 'Retry']],
  ]
  for (const [failure, expected] of cases) {
    const { text, labels } = report(refusedBy(failure))
    assert.equal(labels, expected, failure.code)
    assert.match(text, 'Later commits are not held')
  }
})

test('a revert helps only if the changes of the commit were tried and failed', () => {
  const helped = Object.entries(sampleEndings).flatMap(([name, { outcome }]) => (doesRevertHelp(outcome) ? [name] : []))
  assert.equal(helped, ['reverted', 'person'])
  const partial = sampleEndings['person']!.outcome!
  for (const code of ['run-interrupted', 'time-limit-reached'] as const)
    assert.not.ok(doesRevertHelp({ ...partial, failure: refusal(code, 'deploy again') }), code)
  assert.not.ok(doesRevertHelp(refusedBy(existing)))
})

test('advice about --identity is translated into the secret of the workflow', () => {
  const rejected = createSshLoginError('pve1', '192.0.2.11', 'root', new Error('authentication methods failed')).failure
  assert.match(report(refusedBy(rejected)).text, 'logs in with the secret `SSH_KEY`')
  assert.not.match(report(refusedBy(down)).text, 'SSH_KEY')
})

test('the tunnel is named if the runner has reached no host, and not if a step has cut one off', () => {
  assert.match(report(refusedBy(down)).text, 'the secret `WIREGUARD`')
  assert.not.match(report({ ...sampleEndings['reverted']!.outcome!, failure: down }).text, 'WIREGUARD')
})

test('the cause of a failed step is stated once', () => {
  const outcome = sampleEndings['reverted']!.outcome!
  const what = 'pve2: keepalived.service is failed'
  const steps = [{ id: 1, outcome: 'reverted' as const, detail: what, faults: [what] }]
  const hosts = { pve2: { outcome: 'unknown' as const, detail: `step 1: ${what}` } }
  const { text } = report({ ...outcome, hosts, steps, failure: { ...outcome.failure!, what } })
  assert.is(text.split(what).length, 2)
})

test('the closing comment does not claim hosts that were skipped', () => {
  const applied = sampleEndings['applied']!
  assert.is(deploymentIssueClosingComment({ ...applied, head: commit }), '`9e8d7c6` is deployed to all hosts.\n')
  const hosts = { pve1: { outcome: 'unknown' as const, detail: 'skipped (--without)' } }
  assert.match(deploymentIssueClosingComment({ ...applied, outcome: { ...applied.outcome!, hosts } }), 'except')
})

test.run()
