/** Sets, changes and removes settings on simulated hosts. */
import { isDeepStrictEqual } from 'node:util'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { followRefusalAdvice } from './follow-refusal-advice.ts'
import type { SettingBatch } from './batch.ts'
import { locateAllSettings, type SettingsLabName, type LocatedSetting } from './setting-cases.ts'
import { planCommitJourney } from './journey.ts'
import type { LabValues } from './lab-files.ts'
import { startSettingsTestLab, type SettingsTestLab } from './simulated-lab.ts'
import { renderLabValues } from './state.ts'

/** The labs whose settings are deployed. The other labs have two voters, and are only planned (planned.test.ts). */
export const deployedLabNames = ['front', 'cluster', 'mail', 'data', 'servers'] as const

export function deployedSettings(lab: SettingsLabName): readonly LocatedSetting[] {
  return locateAllSettings().filter((setting) => setting.lab === lab)
}

/**
 * Deploys each batch's settings changed, removed and set again. All batches must belong to one lab. Returns the errors.
 */
export async function deploySettingBatches(
  batches: readonly SettingBatch[],
): Promise<{ readonly deployments: number; readonly wrong: readonly string[] }> {
  const [first] = batches
  if (first === undefined) return { deployments: 0, wrong: [] }
  const lab = await startSettingsTestLab(
    first.set,
    batches.flatMap(({ changed, without }) => [changed, without]),
  )
  let deployments = 0
  const wrong: string[] = []
  let current = first.set
  const deployTransition = async (what: string, to: LabValues) => {
    if (wrong.length > 0 || isDeepStrictEqual(renderLabValues(current), renderLabValues(to))) return
    for (const leg of planCommitJourney(current, to).legs) {
      const error = await deployAndVerify(lab, leg.to, { acceptOutage: [...leg.acceptOutage, 'watchdog'] })
      deployments += 1
      if (error !== null) return void wrong.push(`${what}: ${error}`)
      current = leg.to
    }
  }
  try {
    const adopted = await deployAndVerify(lab, first.set, { adopt: true })
    if (adopted !== null) wrong.push(`${first.lab}, as it was set up by hand: ${adopted}`)
    for (const { keys, set, changed, without } of batches) {
      const names = keys.join(', ')
      await deployTransition(`${names} changed`, changed)
      const previous = current
      await deployTransition(`${names} taken out`, without)
      // Released or removed nodes keep their SSH settings, so they are added back unchanged before they are changed.
      if (releasesNodes(previous, without) || removesNodes(previous, without))
        await deployTransition(`${names} as it was`, previous)
      await deployTransition(`${names} set`, set)
    }
  } finally {
    await lab.bench.close()
  }
  return { deployments, wrong }
}

function removesNodes(from: LabValues, to: LabValues): boolean {
  return Object.keys(from).some((path) => path.startsWith('nodes/') && to[path] === undefined)
}

function releasesNodes(from: LabValues, to: LabValues): boolean {
  return planCommitJourney(from, to).legs.some(({ byHand }) => byHand?.includes('stop managing the nodes') === true)
}

/**
 * Deploys, following the advice of any refusals. Returns null if that succeeds and a second deployment has nothing to
 * do, or else the error.
 */
async function deployAndVerify(
  lab: SettingsTestLab,
  to: LabValues,
  more: Partial<DeployRequest>,
): Promise<string | null> {
  let outcome = await lab.deploy(to, more)
  let options = more
  for (let retriesLeft = 4; outcome.failure !== null && retriesLeft > 0; retriesLeft--) {
    // The advice is to edit "existing", which is one of the settings under test. So the check is skipped, as in a rehearsal.
    const advised =
      outcome.failure.code === 'account-conflict'
        ? ({ acceptLoss: 'all' } as const)
        : await followRefusalAdvice(lab, to, outcome.failure)
    if (advised === null) break
    options = { ...options, ...advised }
    outcome = await lab.deploy(to, options)
  }
  if (outcome.exit !== 0) return `exit ${outcome.exit}: ${JSON.stringify(outcome.failure)}`
  const again = await lab.deploy(to, options.acceptLoss === 'all' ? { acceptLoss: 'all' } : {})
  if (again.exit === 0 && again.steps.length === 0) return null
  return `deployed again it ends with ${again.exit} after ${again.steps.length} steps: ${JSON.stringify(again.failure)}`
}
