/**
 * An application cannot always follow the one whose port or container name it takes: the two may swap them, or a new proxy
 * takes the port of an application that joins its network. Its step then stops the container that is in its way.
 */
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { applicationCommand, type Application } from '../../../../renderers/shared/model/application.ts'
import { findContestedResource } from '../ordering/applications/neighbours.ts'
import { findServicePartOnHost, type PlannerModel } from '../planner-model.ts'
import { firstHost, type Rollout, type Step } from '../rollout.ts'
import { isPartOfApps } from './application-steps.ts'
import { hasDisplacedContainers } from './undo-effects.ts'

/** The last action lets a rollback, which repeats all of them, start the container again. */
export function displaceContainers({ before, after }: PlannerModel, waves: Rollout['waves']): Rollout['waves'] {
  const byHost = Map.groupBy(
    waves.flat().filter(({ part }) => isPartOfApps(part)),
    firstHost,
  )
  if (byHost.size === 0) return waves

  const addActions = (step: Step): Step => {
    const host = firstHost(step)
    const write = step.writes[0]!
    // A rollback may repeat these actions already.
    if (!isPartOfApps(step.part) || hasDisplacedContainers(write)) return step

    const displaced = byHost.get(host)!.flatMap(({ id, part, maxSeconds }) => {
      // The step needs what a later application still has, and its rollback needs what an earlier one has taken.
      const [held, needed] = id > step.id ? [before, after] : [after, before]
      const holder = findServicePartOnHost(held.rendering, host, part)?.application
      const taker = findServicePartOnHost(needed.rendering, host, step.part)?.application
      const services = holder === undefined || taker === undefined ? [] : listServicesInTheWay(holder, taker)
      return services.length === 0 || id === step.id ? [] : { name: holder!.name, services, maxSeconds }
    })
    if (displaced.length === 0) return step

    const acts = [
      ...displaced.flatMap(({ name, services }) => services.map((each) => applicationCommand('pause', name, each))),
      ...write.acts,
      ...displaced.map(({ name }) => applicationCommand('resume', name)),
    ]
    const reasons = displaced.map(
      ({ name, services }) =>
        `${step.part} interrupts ${services.join(', ')} of ${name}, because a port or a container name passes between them`,
    )
    const maxSeconds = step.maxSeconds + sumBy(displaced, (each) => each.maxSeconds)
    return { ...step, writes: [{ ...write, acts }], maxSeconds, because: [...step.because, ...reasons] }
  }
  return waves.map((wave) => wave.map(addActions))
}

function listServicesInTheWay(holder: Application, taker: Application): readonly string[] {
  if (holder.project === taker.project) return []
  return holder.services.flatMap((service) =>
    findContestedResource([service], taker.services) === undefined ? [] : service.name,
  )
}
