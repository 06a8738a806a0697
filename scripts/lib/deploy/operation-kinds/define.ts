/** Builds the operations of a deployment. By default, no host's row in the outcome mentions them. */
import type { DeployOperation, ResumeOperation } from '../../engine/operation-kind.ts'
import { typicalTime } from '../../rollout/typical-times.ts'

type Details<Full> = Omit<Full, 'kind' | 'subject' | 'hosts'> & { readonly hosts?: readonly string[] }
type BookkeepingDetails = Omit<Details<DeployOperation>, 'duration'>
type ResumptionDetails = Omit<Details<ResumeOperation>, 'when'>

export function defineOperation(kind: string, subject: string, details: Details<DeployOperation>): DeployOperation {
  return { kind, subject, hosts: [], ...details }
}

/** A quick operation that only the JSON document lists. */
export function defineBookkeeping(kind: string, subject: string, details: BookkeepingDetails): DeployOperation {
  return defineOperation(kind, subject, { isRoutine: true, duration: typicalTime('bookkeeping'), ...details })
}

/** An operation that finishes the work of an earlier run, before anything else is planned. */
export function defineResumption(kind: string, subject: string, details: ResumptionDetails): ResumeOperation {
  return { kind, subject, hosts: [], when: 'first', ...details }
}
