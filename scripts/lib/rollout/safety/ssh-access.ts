/**
 * Finds the steps that affect quorate's SSH access, the endpoints that keep working meanwhile, and the changes that
 * would cause a lockout.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import {
  intersectOrSubtractSshEndpoints,
  listSshRouteEndpoints,
  formatSshEndpoints,
  type SshEndpoint,
} from '../../bundle/ssh-route.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlanRefusal, SshAccessChange } from '../rollout.ts'
import { findHostBundle, hasDeployedFiles, type PlannerModel } from '../planner-model.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { SshRoute } from '../../bundle/rendering.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'

/** The layers that control SSH access: sshd, firewall, keys and network interfaces. */
const accessLayers: readonly number[] = [layers.access, layers.interfaces, layers.revoking]

/** The steps that affect SSH access, in order, each with its effects on the hosts that it writes to, sorted by host. */
export type AccessChangesByStep = ReadonlyMap<DraftStep, readonly SshAccessChange[]>

/** `ordered` has all steps. */
export function findSshAccessChanges(model: PlannerModel, ordered: readonly DraftStep[]): AccessChangesByStep {
  const hostsAtRisk = ordered.map((draft) => [draft, hostsWithAccessRisk(model, draft)] as const)
  const final = new Map(hostsAtRisk.flatMap(([draft, hosts]) => hosts.map((host) => [host, draft] as const)))
  const byStep = new Map<DraftStep, SshAccessChange[]>()
  for (const [draft, hosts] of hostsAtRisk) {
    const changes = hosts.map((host) => describeAccessChange(model, host, final.get(host) === draft))
    if (changes.length > 0) byStep.set(draft, changes)
  }
  return byStep
}

function hostsWithAccessRisk(model: PlannerModel, draft: DraftStep): readonly string[] {
  const hosts = draft.writes.filter(({ changes }) => changes.length > 0).map(({ host }) => host)
  return unique(hosts)
    .toSorted()
    .filter((host) => {
      const sides = oldAndNewRoutes(model, host)
      if (sides.every(({ addresses }) => addresses.length === 0)) return false
      const carriers = sides.flatMap((route) => route.carriers ?? [])
      return accessLayers.includes(draft.layer) || carriers.some(({ net }) => draft.down.has(net))
    })
}

/** A host that gets its first files is reached by its new route from the start, and a removed host by its old route. */
function oldAndNewRoutes(model: PlannerModel, host: string) {
  const before = hasDeployedFiles(model, host) ? findHostBundle(model.before.rendering, host)?.way : undefined
  const after = findHostBundle(model.after.rendering, host)?.way
  return [before ?? after, after ?? before].filter((route) => route !== undefined)
}

function describeAccessChange(model: PlannerModel, host: string, isFinal: boolean): SshAccessChange {
  // There are two routes or none, and hostsWithAccessRisk drops the hosts without routes.
  const [before, after] = oldAndNewRoutes(model, host) as [SshRoute, SshRoute]
  const change = compareSshRoutes(host, before, after)
  return isFinal ? change : { ...change, opens: [] }
}

export function compareSshRoutes(host: string, before: SshRoute, after: SshRoute): SshAccessChange {
  const old = listSshRouteEndpoints(before)
  const next = listSshRouteEndpoints(after)
  return {
    host,
    keeps: intersectOrSubtractSshEndpoints(next, 'intersect', old),
    opens: intersectOrSubtractSshEndpoints(next, 'subtract', old),
    closes: intersectOrSubtractSshEndpoints(old, 'subtract', next),
    carriers: after.carriers ?? before.carriers ?? [],
  }
}

/** The id with which --accept-outage refers to a host's SSH access, such as "way@pve1". */
function sshAccessOutageId(host: string): Id {
  return `way@${host}`
}

/**
 * Refuses changes in which a host's old and new definitions share no SSH endpoint, because no endpoint would then work
 * throughout the change.
 */
export function findSshLockoutRefusals(
  model: PlannerModel,
  byStep: AccessChangesByStep,
  acceptOutage: readonly Id[],
): PlanRefusal[] {
  const isLockout = ({ host, keeps, opens }: SshAccessChange) =>
    keeps.length === 0 && opens.length > 0 && !acceptOutage.includes(sshAccessOutageId(host))
  return [...byStep].flatMap(([draft, changes]) =>
    changes.filter(isLockout).map((each) => lockoutRefusal(model, draft, each)),
  )
}

function lockoutRefusal(model: PlannerModel, { service, part }: DraftStep, change: SshAccessChange): PlanRefusal {
  const { host, opens, closes } = change
  const group = sshAccessOutageId(host)
  const why = `quorate connects to ${host} at ${formatSshEndpoints(closes)}, but the changed lab has only ${formatSshEndpoints(opens)}, so the old and the new connection would never work at the same time`
  const overlap = `${overlapHint(change)}; deploy that, then switch to the new one alone in a separate commit`
  const accept = `rely only on ${host}'s rollback timer to undo a lockout with  deploy --accept-outage ${group}`
  const separate = `change the address of ${host} in one commit and ${part} in another, unless its files contain that address`

  // The NIC of a guest that quorate creates has only one IPv4 address.
  const isCreated = model.after.rendering.guests?.[host] !== undefined
  const keepsAddress = closes.some((old) => opens.some((next) => next.address === old.address))
  return { group, service, part, host, why, waysOut: [isCreated && !keepsAddress ? separate : overlap, accept] }
}

/** Suggests how to define the old and the new endpoint at the same time. */
function overlapHint({ host, opens, closes }: SshAccessChange): string {
  const listChanged = (key: 'address' | 'port') =>
    unique([...opens, ...closes].map((endpoint) => endpoint[key])).join(', ')
  const isSame = (key: keyof SshEndpoint) => closes.every((old) => opens.some((next) => next[key] === old[key]))
  if (!isSame('address')) return `temporarily list both addresses in ${host}.yaml: [${listChanged('address')}]`
  if (!isSame('port'))
    return `temporarily use both ports, with "port: [${listChanged('port')}]" in lab.yaml and both ports in sshd's configuration`
  return 'keep the old user in lab.yaml while you give the new user SSH access'
}
