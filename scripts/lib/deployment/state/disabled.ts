/** Units on adopted hosts that run because somebody started them, and that the next boot would leave out. */
import type { Effect } from '../../../../renderers/renderer.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { FailureError, nothingChanged } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import type { Adopted } from './adopted.ts'
import { runOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'

/**
 * Throws a FailureError with the command where files stay as they are, so that no step enables the units that live by them, and one of these is not
 * enabled. Hosts without adopted files are not asked.
 */
export async function refuseDisabled(
  session: Session,
  { hosts }: Rendering,
  rollout: Rollout,
  adopted: readonly Adopted[],
): Promise<void> {
  const asked = [...new Set(adopted.map(({ host }) => host))].map(async (host) => {
    const paths = new Set(adopted.filter((each) => each.host === host).map(({ path }) => path))
    const files = hosts[host]?.parts.flatMap((part) => part.files).filter(({ path }) => paths.has(path)) ?? []
    const told = rollout.waves.flat().flatMap(({ writes }) => writes.filter((write) => write.host === host))
    const done = enabledBy(told)
    const units = [...enabledBy(files.map(({ onChange }) => onChange))].filter((unit) => !done.has(unit)).toSorted()
    const answers = await runOn(
      host,
      session,
      units.map((unit) => ['systemctl', 'is-enabled', unit]),
    )
    return units.filter((_, index) => answers[index]?.exit !== 0).map((unit) => ({ host, unit }))
  })
  const found = (await Promise.all(asked)).flat()
  if (found.length === 0) return
  throw new FailureError(
    {
      code: 'unit-disabled',
      what: found
        .map(({ host, unit }) => `${unit} is not enabled on ${host}: after a boot it would be gone`)
        .join('; '),
      where: [...new Set(found.map(({ host }) => host))].join(', '),
      now: nothingChanged,
      next: found.map(({ host, unit }) => `on ${host}: systemctl enable --now ${unit}`).join('; '),
    },
    4,
  )
}

function enabledBy(effects: readonly Pick<Effect, 'acts'>[]): ReadonlySet<string> {
  const acts = effects.flatMap((effect) => effect.acts)
  return new Set(acts.flatMap((act) => ('unit' in act && act.do === 'enable' ? [act.unit] : [])))
}
