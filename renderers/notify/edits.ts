/** Names the targets that a change adds, changes or removes. */
import { serviceDefinition, type Json, type Lab, type LabEdit } from '../renderer.ts'
import { compareEntries } from '../shared/model/compare-entries.ts'

export function describeNotifyEdits(before: Lab, after: Lab): readonly LabEdit[] {
  const listTargets = (lab: Lab) => serviceDefinition<Readonly<Record<string, Json>>>(lab, 'notify') ?? {}
  return compareEntries(listTargets(before), listTargets(after)).map(({ name, old, next }) => {
    const verb = old === undefined ? 'Sends' : next === undefined ? 'Stops sending' : 'Changes the'
    return { action: `${verb} alerts to`, subject: name, noun: 'target' }
  })
}
