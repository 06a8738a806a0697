/** Finds units on adopted hosts that were started by hand and would not start at the next boot. */
import type { HostEffect } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { runBatchedHostCommands } from '../probe.ts'
import type { Session } from '../session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { AdoptedExistingFile } from './adopted.ts'

/**
 * If a file is adopted unchanged, no step enables its systemd unit. Throws a FailureError, with the command to run, if
 * such a unit is disabled. Hosts without adopted files are not queried.
 */
export async function refuseDisabledAdoptedUnits(
  session: Session,
  { hosts }: LabRendering,
  rollout: Rollout,
  adopted: readonly AdoptedExistingFile[],
): Promise<void> {
  const queries = unique(adopted.map(({ host }) => host)).map(async (host) => {
    const paths = new Set(adopted.filter((file) => file.host === host).map(({ path }) => path))
    const files = hosts[host]?.parts.flatMap((part) => part.files).filter(({ path }) => paths.has(path)) ?? []
    const hostWrites = rollout.waves.flat().flatMap(({ writes }) => writes.filter((write) => write.host === host))
    const enabledByRollout = enabledUnits(hostWrites)
    const units = [...enabledUnits(files.map(({ onChange }) => onChange))]
      .filter((unit) => !enabledByRollout.has(unit))
      .toSorted()
    const results = await runBatchedHostCommands(
      host,
      session,
      units.map((unit) => ['systemctl', 'is-enabled', unit]),
    )
    return units.filter((_, index) => results[index]?.exit !== 0).map((unit) => ({ host, unit }))
  })
  const disabled = (await Promise.all(queries)).flat()
  if (disabled.length === 0) return
  throw refused('unit-disabled', unique(disabled.map(({ host }) => host)).join(', '), {
    what: disabled
      .map(({ host, unit }) => `${unit} is not enabled on ${host}, so it would not start after a reboot`)
      .join('; '),
    next: disabled.map(({ host, unit }) => `on ${host}: systemctl enable --now ${unit}`).join('; '),
  })
}

function enabledUnits(effects: readonly Pick<HostEffect, 'acts'>[]): ReadonlySet<string> {
  const actions = effects.flatMap((effect) => effect.acts)
  return new Set(actions.flatMap((action) => ('unit' in action && action.do === 'enable' ? [action.unit] : [])))
}
