/** Builds the journalctl commands that show what the units logged during a step. */
import type { HostWrite } from '../../rollout/rollout.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/**
 * Returns one command per host with actions. `since` is in ISO 8601. If an action is not for a unit, the whole journal
 * is shown, because such a command logs under its own name.
 */
export function buildJournalctlCommands(writes: readonly HostWrite[], since: string): readonly string[] {
  const time = `${since.slice(0, 10)} ${since.slice(11, 19)} UTC`
  return writes.flatMap(({ host, acts }) => {
    if (acts.length === 0) return []
    const units = acts.flatMap((action) => ('unit' in action ? [action.unit] : []))
    const unitOptions = units.length < acts.length ? [] : unique(units).map((unit) => `-u ${unit}`)
    return [`${host}: ${['journalctl', ...unitOptions, `--since "${time}"`].join(' ')}`]
  })
}
