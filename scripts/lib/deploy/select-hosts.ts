/** Selects the hosts of a deployment: the whole lab, or some of its cells, so that it can run alongside others. */
import { isDeepStrictEqual } from 'node:util'
import type { HostBundles, LabRendering } from '../bundle/rendering.ts'
import { loadHostsFromEarlierRevisions } from '../bundle/revisions/previous-hosts.ts'
import type { DeployRequest } from '../engine/request.ts'
import { listHostsWithManagedFiles, addRemovedNodes } from '../hosts/state/removals.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { lastDeployedCommitGitRef } from '../bundle/revisions/git.ts'
import { hostsToInspect, restrictRenderingToHosts } from '../bundle/select-hosts.ts'
import { renderLabAtGitRevision } from '../bundle/revisions/render-revision.ts'
import { partitionHostsForSeparateDeploys } from '../rollout/ordering/step-sequences.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { listPoolsOfHost } from '../rollout/groups.ts'
import { planRollout } from '../rollout/plan.ts'
import { filterValues, mapValues, unique } from '../../../renderers/shared/collections.ts'
import { refused, usageError } from '../failure.ts'
import { isFirstDeployment } from './commit-records.ts'
import type { DeploymentGitRefs } from './git-refs.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import { listOutageNames } from '../rollout/outage-names.ts'
import { mergeSshRoutes } from '../ssh/routes.ts'
import { applyRecordedCommits, listRemovedHosts, type PreviousLab } from './recorded-lab.ts'

interface SelectedHosts extends Required<
  Pick<
    DeployRequest,
    | 'target'
    | 'previousRoutes'
    | 'previousPools'
    | 'previousGuests'
    | 'hostsWithManagedFiles'
    | 'deployedCommit'
    | 'deployedVmids'
  >
> {
  /** All hosts of the lab, including those that are not selected. Any host may be needed as a jump host. */
  readonly wholeLab: LabRendering
  /** The old names of nodes that were only renamed. --without may name them, to no effect. */
  readonly oldNodeNames: readonly string[]
  /** What --accept-outage may name in the whole lab, before or after the change. */
  readonly listOutageNames: () => readonly string[]
}

/** Ends an attempt right after its first inspection, before anything is checked or written. */
class OutdatedSelectionError extends Error {}

export interface SelectionListener {
  /** The hosts have recorded a commit, but the clone has no ref for it. */
  readonly onMissingRef: () => void
  warn(detail: string): void
  /** Called if the hosts show that the last deployed commit is another than the ref's. */
  onDeployedCommit(commit: string): Promise<void>
}

/**
 * Calls `deploy` with the lab's hosts and those that were removed since the last deployment. No `cells` means all hosts.
 * The first selection comes from git. `deploy` is called again only if the hosts' records lead to other hosts or routes.
 */
export async function withSelectedHosts<T>(
  refs: DeploymentGitRefs,
  cells: readonly string[],
  listener: SelectionListener,
  deploy: (hosts: SelectedHosts & Pick<DeployRequest, 'confirmPreviousLab'>) => Promise<T>,
): Promise<T> {
  const guess = await guessPreviousLab(refs)

  const confirm = async (known: PreviousLab, inspection: LabInspection): Promise<PreviousLab> => {
    if (known === guess && refs.since?.deployed === null && !isFirstDeployment({}, inspection.facts))
      listener.onMissingRef()

    const lab = known === guess ? await applyRecordedCommits(refs, guess, inspection) : known
    if (lab.commit !== null && lab.commit !== known.commit) await listener.onDeployedCommit(lab.commit)

    const removed = listRemovedHosts(refs.target.rendering.lab, lab, inspection)
    for (const host of removed.filter((each) => inspection.unreachable.has(each)))
      listener.warn(`${host} has no files in the lab any more and does not answer, so quorate leaves it as it is`)
    return removed.length === 0 ? lab : { ...lab, hosts: filterValues(lab.hosts, (_, host) => !removed.includes(host)) }
  }

  let previous = guess
  for (;;) {
    const used = previous
    const selected = await selectHosts(refs, used, cells)
    const selectAgain = async (inspection: LabInspection) => {
      previous = await confirm(used, inspection)
      if (previous === used) return selected
      const confirmed = await selectHosts(refs, previous, cells)
      if (!isDeepStrictEqual(listContacts(confirmed), listContacts(selected))) throw new OutdatedSelectionError()
      return confirmed
    }

    let result: Promise<SelectedHosts> | undefined
    try {
      return await deploy({ ...selected, confirmPreviousLab: (inspection) => (result ??= selectAgain(inspection)) })
    } catch (error) {
      if (!(error instanceof OutdatedSelectionError)) throw error
    }
  }
}

/** The hosts that a run inspects, and how it reaches them. */
function listContacts({ target, previousRoutes, hostsWithManagedFiles }: SelectedHosts) {
  const routes = mergeSshRoutes(target, { ...mapValues(target.hosts, ({ way }) => way), ...previousRoutes })
  return hostsToInspect(target, hostsWithManagedFiles).map((host) => [host, routes[host]])
}

async function guessPreviousLab(refs: DeploymentGitRefs): Promise<PreviousLab> {
  const { deployed, head } = refs
  const { rendering, git, commit, uncommitted, revisionRequest } = refs.target
  const commits = { commit: uncommitted ? null : commit, head, deployed, unfinished: findOtherUnfinishedCommit(refs) }
  const earlier = git && (await loadHostsFromEarlierRevisions(revisionRequest, git, commits, rendering.hosts))

  // A guest that was deployed without "create" has no VMID in its old route.
  const vmids = Object.values(earlier?.deployed ?? {}).flatMap(
    ({ host, way }) => (way.guest ?? rendering.guests?.[host])?.vmid ?? [],
  )
  const { all: hosts = {}, guests = [] } = earlier ?? {}
  return { commit: deployed, commitsAfterRef: [], hosts, guests, vmids, possiblyRemoved: [] }
}

function findOtherUnfinishedCommit({ unfinished, target }: DeploymentGitRefs): string | null {
  return unfinished === target.commit ? null : unfinished
}

async function selectHosts(
  refs: DeploymentGitRefs,
  previous: PreviousLab,
  cells: readonly string[],
): Promise<SelectedHosts> {
  const { rendering } = refs.target
  const oldNodeNames = listOldNodeNames(previous.hosts, rendering)
  const wholeLab = addRemovedNodes(
    rendering,
    filterValues(previous.hosts, ({ host }) => !oldNodeNames.includes(host)),
  )

  const previousGroups = Object.values(previous.hosts).flatMap(({ groups }) => groups)
  return {
    wholeLab,
    oldNodeNames,
    listOutageNames: () => listOutageNames([wholeLab.hosts, previous.hosts].flatMap((hosts) => Object.values(hosts))),
    target: cells.length === 0 ? wholeLab : await selectCells(refs, previous, wholeLab, cells),
    previousRoutes: mapValues(previous.hosts, ({ way }) => way),
    previousPools: mapValues(rendering.guestsToDestroy ?? {}, (_, name) => listPoolsOfHost(previousGroups, name)),
    previousGuests: previous.guests,
    deployedCommit: previous.commit,
    deployedVmids: previous.vmids,
    hostsWithManagedFiles: listHostsWithManagedFiles(previous.hosts),
  }
}

/**
 * A removed node whose address another node now has is the same server, which a run must not manage under two names. A
 * node that shares a group with other nodes still has to leave that group.
 */
function listOldNodeNames(previous: HostBundles, { hosts }: LabRendering): readonly string[] {
  const routes = Object.values(hosts).flatMap(({ kind, way }) => (kind === 'node' ? way : []))
  const names: string[] = []

  for (const { host, kind, way, groups } of Object.values(previous)) {
    if (kind !== 'node' || Object.hasOwn(hosts, host)) continue
    const isSameServer = routes.some(({ port, addresses }) => port === way.port && addresses[0] === way.addresses[0])
    const members = groups.flatMap((group) => group.members.map((member) => member.host))
    if (isSameServer && members.every((member) => member === host || previous[member]?.kind !== 'node'))
      names.push(host)
  }
  return names
}

/**
 * Returns the lab with only the hosts of the named cells. A cell shares no host, group or step with the rest, and any of
 * its hosts names it. Runs that deploy other cells must divide the lab alike, so cells are computed from the ref's commit.
 * The hosts may be at a later one, which must not connect the selected hosts with others.
 */
async function selectCells(
  refs: DeploymentGitRefs,
  { commitsAfterRef }: PreviousLab,
  lab: LabRendering,
  names: readonly string[],
): Promise<LabRendering> {
  const { deployed, checkout } = refs
  const { renderers, revisionRequest } = refs.target
  if (deployed === null) {
    const what = `the deployed commit is unknown, because ${lastDeployedCommitGitRef} does not exist`
    throw usageError('deployed-commit-unknown', '--cells', { what, next: 'deploy to all hosts first' })
  }
  const { rendering: before } = await renderLabAtGitRevision({ ...revisionRequest, revision: deployed })
  const cells = listCells(before, lab, renderers)
  const wanted = names.flatMap((name) => {
    const cell = cells.find((hosts) => hosts.includes(name))
    if (cell !== undefined) return cell
    const next = 'specify a cell by one of its hosts, as shown by "quorate plan --json"'
    throw usageError('unknown-host', '--cells', { what: `"${name}" is not a host of the lab`, next })
  })
  // A guest that was removed from the lab is no longer managed.
  const isInLab = (host: string) => Object.hasOwn(lab.hosts, host)
  const isSplit = (cell: readonly string[]) =>
    new Set(cell.filter(isInLab).map((host) => wanted.includes(host))).size > 1
  const mayConnectCells = async (commit: string) => {
    const other = (await checkout?.render(commit)) ?? null
    return other === null || listCells(other, lab, renderers).some(isSplit)
  }

  const next = 'deploy to all hosts'
  const unfinished = findOtherUnfinishedCommit(refs)
  if (unfinished !== null && (await mayConnectCells(unfinished))) {
    const what = `the deployment of ${unfinished.slice(0, 7)} is unfinished, and may have connected these cells with other hosts`
    throw usageError('deployment-held', '--cells', { what, next, exit: 4 })
  }
  for (const commit of commitsAfterRef) {
    if (commit === refs.target.commit || commit === unfinished || !(await mayConnectCells(commit))) continue
    const what = `hosts are at ${commit.slice(0, 7)}, which is newer than ${lastDeployedCommitGitRef} and may have connected these cells with other hosts`
    throw refused('deployment-held', '--cells', { what, next })
  }
  return restrictRenderingToHosts(lab, unique(wanted).filter(isInLab))
}

function listCells(before: LabRendering, target: LabRendering, renderers: readonly Renderer[]): (readonly string[])[] {
  const changes = listRenderedFileChanges(before, target)
  const result = planRollout(before, target, changes, renderers, { last: listJumpHosts(target) })
  if (result.kind === 'refused') {
    const what = `no safe order exists: ${result.refusals[0]?.why}`
    throw usageError('no-safe-order', '--cells', {
      what,
      next: 'check "quorate plan" and deploy to all hosts',
      exit: 4,
    })
  }
  return Object.values(partitionHostsForSeparateDeploys(before.hosts, target, result.sequences))
}
