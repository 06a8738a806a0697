/** Packs ordered steps into waves. Each step goes into the first wave after all steps that it conflicts with. */
import { exclusiveMode, type StepLocks } from '../safety/claims.ts'

/**
 * Returns each step's wave, counted from 0, in input order. Every step is as early as possible, so no two adjacent
 * waves could be merged.
 */
export function packStepsIntoParallelWaves(steps: readonly StepLocks[]): readonly number[] {
  const latest = new Map<string, Map<string, number>>()
  return steps.map((claims) => {
    const after = [...claims].flatMap(([key, mode]) => conflictingWaves(latest.get(key), mode))
    const wave = after.reduce((max, earlier) => Math.max(max, earlier), -1) + 1
    for (const [key, mode] of claims) {
      const waveByMode = latest.get(key) ?? new Map<string, number>()
      waveByMode.set(mode, Math.max(waveByMode.get(mode) ?? 0, wave))
      latest.set(key, waveByMode)
    }
    return wave
  })
}

/** The latest wave of each claim mode that conflicts with `mode`. */
function conflictingWaves(waveByMode: ReadonlyMap<string, number> | undefined, mode: string): readonly number[] {
  if (waveByMode === undefined) return []
  return [...waveByMode]
    .filter(([other]) => mode === exclusiveMode || other === exclusiveMode || other !== mode)
    .map(([, wave]) => wave)
}
