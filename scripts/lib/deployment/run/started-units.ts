/** The end of a run on hosts with units that came with a package: those that steps have started are like any other from now on. */
import { FailureError } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import type { Course } from '../step/course.ts'
import { unstarted } from './packages-outcome.ts'
import type { Run } from './run.ts'
import { updateHeldBackUnits } from '../host/client/packages.ts'

/**
 * Those that this run has brought, and whose steps were taken back, are stopped and disabled once more: a service may leave its unit running. A host that does
 * not answer keeps its list, and the next run goes by that.
 */
export async function endHoldingBack({ session, progress }: Run, { facts }: Course): Promise<void> {
  // A guest that this run has made was not there when the hosts were asked.
  const known = [...facts.values(), ...progress.installed].filter(({ heldBack = [] }) => heldBack.length > 0)
  await allOf([...new Set(known.map(({ host }) => host))], async (host) => {
    const brought = progress.installed.flatMap((each) => (each.host === host ? each.heldBack : []))
    const disable = unstarted(host, brought, progress)
    await updateHeldBackUnits(session, host, { disable }).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    })
  })
}
