/** The input of the simulator: a lab before and after, and the planner's options. */
import type { LockstepMove } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'

export interface PlannerCase {
  readonly before: LabRendering
  readonly after: LabRendering
  readonly last: readonly string[]
  /** Hosts that count as failed. Nothing changes on them. */
  readonly lost: readonly string[]
  /** Groups that may drop below their minimum. */
  readonly acceptOutage: readonly string[]
  /** Hosts that must change in lockstep, according to their renderer. */
  readonly moves?: readonly LockstepMove[]
}

/** Formats a case for debugging, with one line per part and per group. */
export function formatPlannerCase({ before, after, last, lost, acceptOutage, moves = [] }: PlannerCase): string {
  const side = (rendering: LabRendering) =>
    [...formatParts(rendering), ...formatGroups(rendering)].map((line) => `  ${line}`)
  return [
    `last ${last.join()}; lost ${lost.join()}; outage accepted ${acceptOutage.join()}`,
    ...moves.map(
      ({ part, inCharge, effects }) =>
        `${part} moves, ${inCharge} in charge: ${Object.entries(effects)
          .map(([host, { interrupts }]) => `${host} interrupts ${interrupts.join()}`)
          .join('; ')}`,
    ),
    'before',
    ...side(before),
    'after',
    ...side(after),
  ].join('\n')
}

function formatParts({ hosts }: LabRendering): readonly string[] {
  return Object.values(hosts).flatMap(({ host, parts: hostParts }) =>
    hostParts.map(({ id, layer, reach, files }) => {
      const [file] = files
      return `${id}@${host} layer ${layer} ${reach} "${file?.content}" interrupts ${file?.onChange.interrupts.join()}`
    }),
  )
}

function formatGroups({ hosts }: LabRendering): readonly string[] {
  const lines = Object.values(hosts).flatMap((bundle) =>
    bundle.groups.map(({ id, kind, minimum, members }) => {
      const list = members.map((member) => `${member.id}*${member.votes} needs ${JSON.stringify(member.needs)}`)
      return `${kind} ${id} minimum ${minimum}: ${list.join('; ')}`
    }),
  )
  return [...new Set(lines)]
}
