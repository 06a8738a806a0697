/** Reports the updates that were rolled back before this run, because the run that started them may have been killed. */
import { applicationPartId } from '../../../../renderers/shared/model/application.ts'
import { listApplications } from '../../bundle/item-projects.ts'
import { formatPartOnHost } from '../../engine/held-applications.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { describeRecord, noteApplicationData } from '../../engine/update-reports.ts'
import { readCopyRecords } from '../../hosts/application-data/copies.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'

/**
 * A host keeps a step that it has rolled back until a run succeeds. The report also stays for as long as the application
 * is left out because of that step. Other hosts are not asked.
 */
export async function reportEarlierRollbacks(run: DeploymentRun, facts: HostFacts): Promise<void> {
  const { host, generations, manifest } = facts
  const { progress, commit } = run
  const undone = generations.filter(({ state }) => state === 'reverted' || state === 'reverting')
  const hasFailed = (name: string) =>
    progress.heldApplications.get(formatPartOnHost({ host, part: applicationPartId(name) }))?.reason === 'failed-before'
  const known = [...listApplications(manifest), ...listApplications(run.target.hosts[host])]
  if (undone.length === 0 && !known.some(({ name }) => hasFailed(name))) return

  const records = await readCopyRecords(run.commands, host)
  const newest = new Map(records.map((record) => [record.application, record]))
  const entries = [...newest].flatMap(([name, record]) => {
    const isRecent = hasFailed(name) || undone.some((step) => step.name === record.generation)
    const { state, isManual } = record
    if (!isRecent || isManual || (state !== 'failed' && state !== 'restoring')) return []

    const application = known.find((each) => each.name === name)
    // An older copy is only worth naming if the lab still asks for that version, and this run does not try it again.
    const entry = describeRecord({ host, application, commit }, record, hasFailed(name) ? records : [])
    return {
      ...entry,
      lines: ['the update of an earlier run was rolled back', ...entry.lines],
      isEarlier: true as const,
    }
  })
  noteApplicationData(progress, entries)
}
