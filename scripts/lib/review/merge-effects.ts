/** Puts effects that differ only in their subject on one line. Pure. */
import type { LabEffect } from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

const maxSubjects = 12
/** What new guests that are otherwise equal differ in. */
const placementPattern = /(?<=is created as \w+ )\d+ on [^,]+/

export function mergeSimilarEffects(effects: readonly LabEffect[]): readonly LabEffect[] {
  return [...groupByKey(effects, describeShape).values()].flatMap(([first, ...rest]) => {
    if (first === undefined || rest.length === 0) return first ?? []
    const others = rest.slice(0, maxSubjects).map(({ subject, detail }) => {
      const placement = placementPattern.exec(detail)?.[0]
      return placement === undefined ? subject : `${subject} (${placement})`
    })
    const more = rest.length > maxSubjects ? ` and ${rest.length - maxSubjects} more` : ''
    return { ...first, detail: `${first.detail} The same applies to ${others.join(', ')}${more}.` }
  })
}

/** An effect that loses data or ends in a command keeps its own line. */
function describeShape({ kind, severity, undoable, subject, detail }: LabEffect): string {
  const parts = ` ${detail.replace(placementPattern, '')}`.split(` ${subject} `)
  const isMergeable = severity !== 'loss' && parts.length === 2 && !/\brun:/i.test(detail)
  return JSON.stringify([kind, severity, undoable, isMergeable ? parts : [subject, detail, null]])
}
