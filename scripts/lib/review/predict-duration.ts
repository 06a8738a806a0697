/**
 * Predicts the duration of a deployment from two renderings. It assumes that the hosts are at the first one, and have
 * none of the newly needed packages. Pure.
 */
import { setDifference } from '../../../renderers/renderer.ts'
import { omitUndefined } from '../../../renderers/shared/collections.ts'
import { isImageUpdate } from '../../../renderers/shared/model/application-updates.ts'
import { listApplications } from '../bundle/item-projects.ts'
import type { BaseRevisionComparison } from '../bundle/revisions/compare-with-base.ts'
import {
  estimateClusterChange,
  estimateDestruction,
  estimateGuestCreation,
  estimatePackageInstall,
  estimateRelocation,
  estimateReturn,
  estimateRunDuration,
  type TimedOperation,
} from '../hosts/operations/durations.ts'
import { operationId } from '../hosts/operations/operation.ts'
import { buildPackageInstallQueues } from '../hosts/packages/install-queues.ts'
import { renderedCluster } from '../proxmox/cluster/plan-membership.ts'
import type { Rollout, RolloutPlan } from '../rollout/rollout.ts'
import { createNeededGuestLookup } from '../rollout/steps/new-guests.ts'
import { typicalTime, variableTime, type DurationEstimate } from '../rollout/typical-times.ts'
import { listCreatedGuests } from './text/rollout-text.ts'

type Sides = Pick<BaseRevisionComparison, 'before' | 'after' | 'renderers'> &
  Partial<Pick<BaseRevisionComparison, 'renames'>>

export function addPredictedDuration<P extends RolloutPlan>(plan: P, sides: Sides): P {
  if (plan.kind === 'refused') return plan
  const { rollout, effects } = plan
  const created = listCreatedGuests(rollout, effects)
  const restored = (rollout.makes ?? []).filter((guest) => !created.includes(guest))
  const operations = [
    ...predictPackageInstalls(sides, rollout),
    ...predictImagePulls(sides),
    ...predictDataCopies(sides),
    ...predictRelocations(sides),
    ...predictClusterChanges(sides),
    ...restored.map(({ host }) => beforeRollout('restore-guest', host, estimateReturn(host))),
    ...predictCreations(sides, { ...rollout, makes: created }),
    ...predictDependantRestarts(rollout),
    ...predictDestructions(sides),
  ]
  return { ...plan, estimate: estimateRunDuration(operations, rollout) }
}

function beforeRollout(kind: string, subject: string, duration: DurationEstimate, queue = kind): TimedOperation {
  return { kind, subject, when: 'before-rollout', queue, duration }
}

/** A new guest gets its packages when it is created. */
function predictPackageInstalls({ after }: Sides, rollout: Rollout): readonly TimedOperation[] {
  const created = new Set(rollout.makes?.map(({ host }) => host))
  const hosts = (rollout.packages ?? []).map(({ host }) => host).filter((host) => !created.has(host))
  return buildPackageInstallQueues(hosts, after, rollout).flatMap((queue) =>
    queue.map((host) => beforeRollout('packages', host, estimatePackageInstall(host), `packages of ${queue[0]}`)),
  )
}

function predictImagePulls({ before, after }: Sides): readonly TimedOperation[] {
  return Object.keys(after.hosts).flatMap((host) => {
    const [old = [], next = []] = [before, after].map(({ hosts }) =>
      listApplications(hosts[host]).flatMap(({ services }) => services.map(({ image }) => image)),
    )
    const images = setDifference(next, old)
    return images.length === 0 ? [] : beforeRollout('pull-images', host, variableTime('image-download', ...images))
  })
}

function predictDataCopies({ before, after }: Sides): readonly TimedOperation[] {
  return Object.keys(after.hosts).flatMap((host) => {
    const old = new Map(listApplications(before.hosts[host]).map((app) => [app.name, app]))
    const copied = listApplications(after.hosts[host]).filter(
      (app) => isImageUpdate(old.get(app.name), app) && app.save?.length !== 0,
    )
    return copied.map(({ name }) => beforeRollout('measure-data', `${host} ${name}`, variableTime('data-copy', name)))
  })
}

function predictRelocations({ before, after, renames }: Sides): readonly TimedOperation[] {
  const renamed = new Set(renames?.values())
  return Object.entries(after.guests ?? {}).flatMap(([host, { node, tool, keepsRunning, unmanaged }]) => {
    const isMoved = (before.guests?.[host]?.node ?? node) !== node
    const needsMove = isMoved && (tool === 'qm' || keepsRunning !== true)
    if (!needsMove && !renamed.has(host)) return []
    // A container restarts to migrate, and a VM for its name.
    const restarts = tool === 'pct' ? needsMove : renamed.has(host) && keepsRunning !== true && unmanaged !== true
    return beforeRollout('relocate-guest', host, estimateRelocation(after, { host, needsMove, restarts }))
  })
}

/** Every step waits for the cluster, so it does not matter before which one it is formed. */
function predictClusterChanges({ before, after, renderers }: Sides): readonly TimedOperation[] {
  const memberships = renderers.flatMap((renderer) => {
    const old = renderedCluster(before, renderer)?.nodes.map(({ host }) => host) ?? []
    const next = renderedCluster(after, renderer)?.nodes.map(({ host }) => host) ?? []
    if (next.length === 0) return []
    const isCreated = old.length === 0
    const changes = setDifference(next, old).length + setDifference(old, next).length - Number(isCreated)
    return beforeRollout('cluster-membership', renderer.service, estimateClusterChange(isCreated, changes))
  })
  if (before.quorumDevice !== undefined || after.quorumDevice === undefined) return memberships
  return [beforeRollout('quorum-device', after.quorumDevice.host, typicalTime('changeClusterMember')), ...memberships]
}

function predictCreations({ after }: Sides, { makes = [], waves }: Rollout): readonly TimedOperation[] {
  if (makes.length === 0) return []
  const { guests = {}, guestOrder = [] } = after
  const findNeededGuests = createNeededGuestLookup(guests)
  const needs = waves.flat().flatMap(({ id, writes }) => findNeededGuests(writes).map((guest) => ({ id, guest })))
  const stepsByGuest = Map.groupBy(needs, ({ guest }) => guest)
  const created = new Map(makes.map(({ host, startsAfter }) => [host, omitUndefined({ startsAfter })]))
  return guestOrder.flatMap(({ name }) => {
    const guest = guests[name]
    if (guest === undefined || !created.has(name)) return []
    const steps = stepsByGuest.get(name)?.map(({ id }) => id)
    return {
      kind: 'create-guest',
      subject: name,
      ...(steps === undefined ? { when: 'after-rollout' } : { when: 'before-step', steps }),
      ...created.get(name),
      needs: (guest.after ?? []).map((subject) => operationId({ kind: 'create-guest', subject })),
      queue: `guests of ${guest.node}`,
      duration: estimateGuestCreation(after, name, guest, false),
    }
  })
}

function predictDestructions({ before, after }: Sides): readonly TimedOperation[] {
  const added = Object.entries(after.guestsToDestroy ?? {}).filter(([name]) => !before.guestsToDestroy?.[name])
  return added.map(([subject, { backupStorage }]) => ({
    kind: 'destroy-guest',
    subject,
    when: 'after-rollout',
    queue: 'destructions',
    duration: estimateDestruction(subject, backupStorage !== undefined),
  }))
}

function predictDependantRestarts({ waves }: Rollout): readonly TimedOperation[] {
  return waves.flat().flatMap(({ id, dependants, restarts = [] }): readonly TimedOperation[] => {
    if (dependants === undefined) return []
    const around = { subject: restarts[0] ?? '', steps: [id] }
    return [
      { ...around, kind: 'stop-dependants', when: 'before-step', duration: typicalTime('stopGuests') },
      { ...around, kind: 'start-dependants', when: 'after-step', duration: typicalTime('startGuests') },
    ]
  })
}
