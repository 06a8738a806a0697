/** What a lab takes on for the first time, and the hosts are not ready for. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { risksOf } from '../../../bundle/risks.ts'
import { FailureError, type Failure } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { fault, type Answered } from '../../host/probe-fault.ts'
import { runOn } from '../../host/probe.ts'
import type { Run } from '../run.ts'

/** `before`: what the hosts hold. Throws a FailureError for a risk that is new, not accepted, and whose probe is not healthy on every host. */
export async function refuseRisks(
  { session, acceptOutage, without }: Run,
  before: Rendering,
  target: Rendering,
): Promise<void> {
  const taken = new Set([...acceptOutage, ...risksOf(before).map(({ id }) => id)])
  const asked = risksOf(target).filter(({ id, host }) => !taken.has(id) && !without.includes(host))
  await allOf(asked, async ({ id, host, what, unless }) => {
    const [answer] = await runOn(host, session, [unless.run])
    const why = fault(unless, answer as Answered, 'the check')
    if (why === null) return
    const failure: Failure = {
      code: 'risk-not-accepted',
      what: `${what}; ${host} cannot show that ${why}`,
      where: host,
      now: 'no step was begun',
      next: `deploy this once ${unless.title}; or take the risk with --accept-outage ${id}`,
    }
    throw new FailureError(failure, 4)
  })
}
