/** Settings are set, changed and taken out on simulated hosts. */
import { isDeepStrictEqual } from 'node:util'
import type { DeployRequest } from '../../scripts/lib/deployment/request.ts'
import { followed } from './as-told.ts'
import type { Batch } from './batch.ts'
import { settings, type LabName, type Setting } from './courses.ts'
import { journey } from './journey.ts'
import type { LabFiles } from './lab-files.ts'
import { startSimulatedLab, type SimulatedLab } from './simulated-lab.ts'
import { renderingOf } from './state.ts'

/** Whose settings are deployed. Those of the other labs are planned only (planned.test.ts): they are about two voters. */
export const deployedLabs = ['front', 'cluster', 'mail', 'data', 'servers'] as const

export function deployedSettings(lab: LabName): readonly Setting[] {
  return settings().filter((setting) => setting.lab === lab)
}

/** Deploys each batch's settings: changed, taken out and set again. All are of one lab. Returns what went wrong. */
export async function deployed(
  batches: readonly Batch[],
): Promise<{ readonly deployments: number; readonly wrong: readonly string[] }> {
  const [first] = batches
  if (first === undefined) return { deployments: 0, wrong: [] }
  const lab = await startSimulatedLab(
    first.set,
    batches.flatMap(({ changed, without }) => [changed, without]),
  )
  let deployments = 0
  const wrong: string[] = []
  let at = first.set
  const go = async (what: string, to: LabFiles) => {
    if (wrong.length > 0 || isDeepStrictEqual(renderingOf(at), renderingOf(to))) return
    for (const leg of journey(at, to).legs) {
      const said = await deployedOnce(lab, leg.to, { acceptOutage: [...leg.acceptOutage, 'watchdog'] })
      deployments += 1
      if (said !== null) return void wrong.push(`${what}: ${said}`)
      at = leg.to
    }
  }
  try {
    const adopted = await deployedOnce(lab, first.set, { adopt: true })
    if (adopted !== null) wrong.push(`${first.lab}, as it was set up by hand: ${adopted}`)
    for (const { keys, set, changed, without } of batches) {
      const names = keys.join(', ')
      await go(`${names} changed`, changed)
      const there = at
      await go(`${names} taken out`, without)
      // Who was let go as it is comes back as it is, and changes then.
      if (isLetGo(there, without)) await go(`${names} as it was`, there)
      await go(`${names} set`, set)
    }
  } finally {
    await lab.bench.close()
  }
  return { deployments, wrong }
}

function isLetGo(from: LabFiles, to: LabFiles): boolean {
  return journey(from, to).legs.some(({ byHand }) => byHand?.includes('let the nodes go as they are') === true)
}

/** Null where it went through, by the ways that refusals name where there are some, and the next one finds nothing to do. */
async function deployedOnce(lab: SimulatedLab, to: LabFiles, more: Partial<DeployRequest>): Promise<string | null> {
  let outcome = await lab.deploy(to, more)
  let asked = more
  for (let patience = 4; outcome.failure !== null && patience > 0; patience--) {
    const told = await followed(lab, to, outcome.failure)
    if (told === null) break
    asked = { ...asked, ...told }
    outcome = await lab.deploy(to, asked)
  }
  if (outcome.exit !== 0) return `exit ${outcome.exit}: ${JSON.stringify(outcome.failure)}`
  const again = await lab.deploy(to)
  if (again.exit === 0 && again.steps.length === 0) return null
  return `deployed again it ends with ${again.exit} after ${again.steps.length} steps: ${JSON.stringify(again.failure)}`
}
