/** Describes what a rollout does with the units that no item uses any more. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import type { Rollout, UnusedUnit } from './rollout.ts'

const stopped = defineEffect('unit-stopped', 'notice', 'Stops', 'unit')
const left = defineEffect('unit-left', 'notice', 'Does not stop', 'unit')

/** One effect for each unit and outcome, with all its hosts. */
export function listUnusedUnitEffects(
  { waves }: Rollout,
  formatHosts = (hosts: readonly string[]) => hosts.join(', '),
): readonly LabEffect[] {
  const writes = waves.flat().flatMap((step) => step.writes)
  const units = writes.flatMap(({ host, unusedUnits = [] }) => unusedUnits.map((each) => ({ ...each, host })))
  return [...Map.groupBy(units, ({ unit, outcome }) => `${unit} ${outcome}`).values()].map((group) =>
    describeUnit(group[0]!, formatHosts(unique(group.map(({ host }) => host)).toSorted())),
  )
}

/** For a run that applies the rollout. */
export function listLeftUnitWarnings(rollout: Rollout): readonly string[] {
  return listUnusedUnitEffects(rollout).flatMap(({ kind, detail }) => (kind === 'unit-left' ? detail : []))
}

function describeUnit({ unit, outcome }: UnusedUnit, hosts: string): LabEffect {
  const stops = `${unit} is stopped and disabled on ${hosts}`
  const stays = `No item uses ${unit} on ${hosts} any more, but it stays enabled`
  const advice = `It may fail at the next boot without the item's files. To turn it off, run: systemctl disable --now ${quoteShellWord(unit)}`
  switch (outcome) {
    case 'stopped':
      return stopped(unit, `${stops}, because no item uses it any more.`)
    case 'stopped-if-recorded':
      return stopped(unit, `${stops}, if the host has recorded that it was not enabled before its item.`)
    case 'kept-for-access':
      return left(unit, `${stays}, because stopping it could cost access. ${advice}`)
    case 'kept-without-record':
      return left(unit, `${stays}, because the host has no record that quorate enabled it. ${advice}`)
  }
}
