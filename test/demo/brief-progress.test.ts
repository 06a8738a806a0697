import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createBriefProgress } from '../../scripts/cli/demo/demo-progress.ts'
import type { DeployEvent, RolloutStepPhase } from '../../scripts/lib/hosts/event.ts'
import { createDeployProgressFormatter } from '../../scripts/lib/review/text/deployment-text.ts'

const steps = 200
const position = (step: number) => ({ step, steps, hosts: [`host${step}`] })
const phase = (step: number, name: RolloutStepPhase): DeployEvent => ({
  kind: 'phase',
  ...position(step),
  phase: name,
  detail: `<${name} ${step}>`,
  isRollback: false,
})
const confirmedSteps = (count: number) =>
  Array.from({ length: count }, (_, index) => [phase(index + 1, 'armed'), phase(index + 1, 'confirmed')]).flat()

function format(events: readonly DeployEvent[]): string {
  const progress = createBriefProgress(createDeployProgressFormatter({ now: () => 0, groups: false }))
  return `${events.map((event) => progress.lines(event)).join('')}${progress.close()}`
}

test('a long rollout prints six lines of progress, and counts its warnings', () => {
  const warning = { kind: 'warning', detail: 'a flow is dropped' } as const
  const lines = format([warning, warning, ...confirmedSteps(steps)])
    .trimEnd()
    .split('\n')
  assert.equal(
    lines.map((line) => Number.parseInt(line, 10)),
    [34, 67, 100, 134, 167, 200, 2],
  )
})

test('a failure shows the phases, the cause and the rollback of the failed step only', () => {
  const text = format([
    ...confirmedSteps(50),
    phase(51, 'armed'),
    phase(51, 'activated'),
    { kind: 'failed', ...position(51), why: '<cause>' },
    { kind: 'reverted', step: 51, steps, host: 'host51', detail: '<rollback>' },
  ])
  assert.equal(text.match(/<.*?>/g), ['<armed 51>', '<activated 51>', '<cause>', '<rollback>'])
})

test.run()
