/** On simulated hosts, a deployment refuses what the review has predicted, and accepts the way out that it prints. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isRefusalEffect } from '../../../renderers/shared/model/lab-effect.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { startBenchForLab, type RecoveryBench } from '../../procedures/restore/recovery-bench.ts'
import { labValuesToSources, type LabValues } from '../../settings/lab-files.ts'
import { sampleCases } from '../../tools/cases.ts'
import { useAndClose } from '../../tools/closing.ts'
import { planEdit } from '../everyday-lab.ts'
import { listLabs, mail, scenarios } from './scenarios.ts'

/** Also removes the files that only `others` have. */
function listFiles(lab: LabValues, ...others: readonly LabValues[]): Record<string, string | null> {
  const removed = others.flatMap((each) => Object.keys(each).map((path) => [path, null] as const))
  return Object.fromEntries([...removed, ...labValuesToSources(lab).map(({ path, text }) => [path, text] as const)])
}

async function assertDeployed(bench: RecoveryBench, flags: Partial<DeployCommandOptions> = {}): Promise<void> {
  const { exit, refusals, failure } = await bench.deploy(flags)
  assert.is(exit, 0, JSON.stringify(refusals ?? failure))
}

for (const scenario of sampleCases(scenarios, 15))
  test(`refused, with a way out: ${scenario.name}`, () => {
    const { first, refused, steps } = listLabs(scenario)
    // A container is simulated only if the bench's first lab has it.
    const withHosts = [first, ...steps].find((lab) => mail in lab) ?? first
    return useAndClose(startBenchForLab(listFiles(withHosts, guestLabFiles)), async (bench) => {
      const commit = (lab: LabValues) => bench.commit(listFiles(lab, first, refused, ...steps))
      if (withHosts !== first) await commit(first)
      const hasHa = /survives|"ha"/.test(JSON.stringify(first))
      await assertDeployed(bench, { adopt: true, acceptOutage: hasHa ? ['watchdog'] : [] })

      await commit(refused)
      const predicted = planEdit(first, refused).effects.filter(isRefusalEffect)
      const { exit, failure, refusals } = await bench.deploy()
      const codes = (refusals ?? [failure]).map((each) => `refused-${each?.code}`)
      const expected = predicted.map(({ kind }) => kind)
      assert.equal([exit, codes.toSorted()], [4, expected.toSorted()], JSON.stringify(refusals ?? failure))

      if (scenario.byHand !== undefined)
        await assertDeployed(bench, await scenario.byHand(bench, predicted[0]?.detail ?? ''))
      for (const lab of steps) {
        if (lab === steps.at(-1)) scenario.meanwhile?.(bench)
        await commit(lab)
        await assertDeployed(bench)
      }
    })
  })

test.run()
