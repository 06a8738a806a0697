/** Orders the applications of one host among themselves, and an application that moves to another host. */
import type {
  Application,
  ApplicationService,
  PublishedPort,
} from '../../../../../renderers/shared/model/application.ts'
import { findFileInHostBundle } from '../../../bundle/compare.ts'
import { findHostBundle, type PlannerModel } from '../../planner-model.ts'
import type { ApplicationStep } from '../../steps/application-steps.ts'
import type { StepEdge } from '../step-edges.ts'

export type ApplicationChange = Pick<ApplicationStep, 'old' | 'next'> & { readonly draft: { readonly part: string } }

/** Returns why `first` goes before `second`, or undefined if the rule does not ask for that. */
type Rule = (first: ApplicationStep, second: ApplicationStep, model: PlannerModel) => string | undefined

/** The most important rule comes first. steps/displaced-containers.ts frees a port or name that no order can. */
const rules: readonly Rule[] = [
  takesProject,
  createsShared,
  givesUpResource,
  stopsUsingShared,
  givesUpFile,
  providesShared,
]

export function listNeighbourEdges(model: PlannerModel, steps: readonly ApplicationStep[]): readonly StepEdge[] {
  const byHost = Map.groupBy(steps, ({ host }) => host)
  const edges: StepEdge[] = []
  for (const rule of rules)
    for (const first of steps)
      for (const second of byHost.get(first.host)!) {
        const reason = first === second ? undefined : rule(first, second, model)
        if (reason !== undefined) edges.push({ earlier: first.draft, later: second.draft, reason })
      }
  return edges
}

/** An application starts on its new host before it stops on the old one, unless both may write to the same share. */
export function listMoveEdges(steps: readonly ApplicationStep[]): readonly StepEdge[] {
  const removals = steps.filter(({ next }) => next === undefined)
  return removals.flatMap(({ draft, old }) => {
    const mayShareData = listMounts(old).some(
      ({ kind, source, isWritable }) =>
        isWritable && (kind === 'external' || (kind === 'bind' && !`${source}/`.startsWith(`${old!.path}/`))),
    )
    return steps
      .filter((other) => other.draft.part === draft.part && other.old === undefined)
      .map((added) => (mayShareData ? { earlier: draft, later: added.draft } : { earlier: added.draft, later: draft }))
  })
}

/** Whether a project, a port, a container name or a network passes from one to the other. */
export function isHandedOver(giver: ApplicationChange, taker: ApplicationChange): boolean {
  return (takesProject(taker, giver) ?? givesUpResource(giver, taker)) !== undefined
}

/** Whether the change of `second` fails, or breaks `first`, without that of `first`. */
export function isNeededBy(first: ApplicationChange, second: ApplicationChange): boolean {
  return (createsShared(first, second) ?? stopsUsingShared(first, second)) !== undefined
}

export function listChangedPorts({ old, next }: ApplicationChange) {
  const subtract = (ports: readonly PublishedPort[], others: readonly PublishedPort[]) =>
    ports.filter((port) => !others.some((other) => covers(other, port)))
  return { gained: subtract(listPorts(next), listPorts(old)), lost: subtract(listPorts(old), listPorts(next)) }
}

/** Nothing stops then, because a project is not stopped while another application has it. */
function takesProject(first: ApplicationChange, second: ApplicationChange): string | undefined {
  const project = second.old?.project
  if (project === undefined || first.next?.project !== project) return undefined
  return `${first.draft.part} has taken over the Compose project of ${second.draft.part}, which therefore keeps running`
}

function givesUpResource({ draft, old, next }: ApplicationChange, second: ApplicationChange): string | undefined {
  if (old === undefined || second.next === undefined || old.project === second.next.project) return undefined

  const network = second.next.networks.find(
    (name) => old.networks.includes(name) && next?.networks.includes(name) !== true,
  )
  const resource = findContestedResource(old.services, second.next.services) ?? (network && `the network ${network}`)
  return resource && `${second.draft.part} follows ${draft.part}, which gives up ${resource}`
}

/** Names a port or a container name that both have. */
export function findContestedResource(
  holders: readonly ApplicationService[],
  takers: readonly ApplicationService[],
): string | undefined {
  const held = holders.flatMap(({ ports }) => ports)
  const port = takers.flatMap(({ ports }) => ports).find((wanted) => held.some((each) => overlaps(each, wanted)))
  if (port !== undefined) return `port ${port.first}`

  const names = holders.flatMap(({ containerName }) => containerName ?? [])
  const name = names.find((each) => takers.some(({ containerName }) => containerName === each))
  return name && `the container name ${name}`
}

function givesUpFile(first: ApplicationStep, second: ApplicationStep, { before }: PlannerModel): string | undefined {
  if (first.old === undefined || first.old.project === second.next?.project) return undefined

  const bundle = findHostBundle(before.rendering, first.host)
  const { changes } = second.draft.writes[0]!
  const taken = changes.find(
    ({ path, kind }) => kind === 'changed' && findFileInHostBundle(bundle, path)?.part === first.draft.part,
  )
  return taken && `${second.draft.part} follows ${first.draft.part}, which gives up ${taken.path}`
}

function createsShared(first: ApplicationChange, second: ApplicationChange): string | undefined {
  const added = listProvided(first.next).filter((each) => !listProvided(first.old).includes(each))
  return explainUse(first, second, added)
}

/** A change may replace the network, or the server that its users look for there. */
function providesShared(first: ApplicationChange, second: ApplicationChange): string | undefined {
  return explainUse(first, second, listProvided(first.next))
}

function explainUse(
  first: ApplicationChange,
  second: ApplicationChange,
  provided: readonly string[],
): string | undefined {
  const used = listUsed(second.next).find((each) => provided.includes(each))
  return used && `${second.draft.part} follows ${first.draft.part}, which defines ${used}`
}

function stopsUsingShared(first: ApplicationChange, second: ApplicationChange): string | undefined {
  const dropped = listProvided(second.old).filter((each) => !listProvided(second.next).includes(each))
  const used = listUsed(first.old).find((each) => dropped.includes(each) && !listUsed(first.next).includes(each))
  return used && `${second.draft.part} follows ${first.draft.part}, which has used ${used}`
}

function listProvided(application: Application | undefined): readonly string[] {
  return describeShared(application?.networks ?? [], application, 'volume')
}

function listUsed(application: Application | undefined): readonly string[] {
  return describeShared(application?.externalNetworks ?? [], application, 'external')
}

function describeShared(networks: readonly string[], application: Application | undefined, volumeKind: string) {
  const volumes = listMounts(application).filter(({ kind }) => kind === volumeKind)
  return [...networks.map((name) => `the network ${name}`), ...volumes.map(({ source }) => `the volume ${source}`)]
}

function listMounts(application: Application | undefined) {
  return application?.services.flatMap(({ mounts }) => mounts) ?? []
}

function listPorts(application: Application | undefined): readonly PublishedPort[] {
  return application?.services.flatMap(({ ports }) => ports) ?? []
}

function overlaps(a: PublishedPort, b: PublishedPort): boolean {
  const sharesAddress =
    a.address === b.address || [a, b].some(({ address }) => [null, '0.0.0.0', '::'].includes(address))
  return a.protocol === b.protocol && sharesAddress && a.first <= b.last && b.first <= a.last
}

function covers(a: PublishedPort, b: PublishedPort): boolean {
  return a.protocol === b.protocol && (a.address ?? b.address) === b.address && a.first <= b.first && b.last <= a.last
}
