/** The copies and failed attempts that hosts keep for their applications, for `status` and `drift`. */
import { applicationPartId, applicationRuntimePartId } from '../../../../renderers/shared/model/application.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { faultRules, isFaultAccepted } from '../../definition/accepted-faults.ts'
import { readCopyRecords, type CopyRecord } from '../../hosts/application-data/copies.ts'
import { sumKib } from '../../hosts/application-data/description.ts'
import { reasonOf } from '../../failure.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { KeptData, KeptDataReport } from './applications.ts'
import type { Fault } from './faults/describe-faults.ts'

export async function queryKeptData(
  commands: Pick<HostCommandRunner, 'query'>,
  rendering: LabRendering,
  hosts: readonly string[],
): Promise<KeptDataReport> {
  const answers = await mapConcurrently(hosts, async (host) => {
    const records = await readCopyRecords(commands, host).catch(reasonOf)
    if (typeof records === 'string') return { kept: [], faults: describeUnreadRecords(rendering, host, records) }
    const faults = records.flatMap((record) => describeUnfinishedRestore(rendering, host, record))
    return { kept: summarizeRecords(host, records), faults }
  })
  return { kept: answers.flatMap(({ kept }) => kept), faults: answers.flatMap(({ faults }) => faults) }
}

function summarizeRecords(host: string, records: readonly CopyRecord[]): readonly KeptData[] {
  const total = (own: readonly CopyRecord[]) => ({ ids: own.map(({ id }) => id), kib: sumKib(own) })
  const withData = records.filter(({ items }) => items.length > 0)
  return [...Map.groupBy(withData, ({ application }) => application)].map(([name, own]) => {
    const { copies, failed } = Object.groupBy(own, ({ state }) => (state === 'failed' ? 'failed' : 'copies'))
    return { name, host, ...(copies && { copies: total(copies) }), ...(failed && { failedAttempts: total(failed) }) }
  })
}

function describeUnfinishedRestore(lab: LabRendering, host: string, { application, id, state }: CopyRecord): Fault[] {
  const name = applicationPartId(application)
  if (state !== 'restoring' || isFaultAccepted(lab, { kind: 'container', host, name })) return []
  const what = `${application} on ${host}: the restore of its data from the copy ${id} is unfinished`
  const next = `on ${host}, run "quorate-app up ${application}", which finishes it or says what prevents that`
  return [{ rule: faultRules.container, subject: `${host}:${name}`, hosts: [host], state: 'down', what, next }]
}

function describeUnreadRecords(lab: LabRendering, host: string, what: string): Fault[] {
  if (isFaultAccepted(lab, { kind: 'container', host, name: applicationRuntimePartId })) return []
  const next = `repair ${host}, and run again`
  return [
    {
      rule: faultRules.container,
      subject: `${host}:${applicationRuntimePartId}`,
      hosts: [host],
      state: 'unknown',
      what,
      next,
    },
  ]
}
