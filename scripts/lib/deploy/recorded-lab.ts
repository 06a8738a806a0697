/**
 * Corrects what git says about the previous lab, with the commits that the hosts have recorded. A clone's refs may be
 * missing or out of date.
 */
import { isDeepStrictEqual } from 'node:util'
import type { GuestCreationPlan } from '../../../renderers/renderer.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { findGuestRenames, renameGuestsInAllBundles } from '../bundle/guests/guest-renames.ts'
import type { HostBundles, HostConfigBundle } from '../bundle/rendering.ts'
import { mergeHosts } from '../bundle/revisions/previous-hosts.ts'
import { renderLabAtGitRevision, tryRenderLabAtGitRevision } from '../bundle/revisions/render-revision.ts'
import { isHostManifestUpToDate } from '../engine/host-records.ts'
import { nullForFailure } from '../failure.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import type { DeploymentGitRefs } from './git-refs.ts'

export interface PreviousLab {
  /** The last deployed commit, if it is known. */
  readonly commit: string | null
  /** The commits that hosts have got since the one of the ref, as far as the hosts have been asked. */
  readonly commitsAfterRef: readonly string[]
  /** The hosts that may have deployed files. */
  readonly hosts: HostBundles
  /** The guests' plans in the commits that git names. */
  readonly guests: readonly GuestCreationPlan[]
  /** The guests that count as lost if they do not exist. */
  readonly vmids: readonly number[]
  /**
   * Hosts whose removal may have been deployed already. No other host records a commit that did not change its files, so
   * only these hosts themselves can tell.
   */
  readonly possiblyRemoved: readonly string[]
}

/** Contacts no host. Renders nothing if the refs account for every recorded commit. */
export async function applyRecordedCommits(
  refs: DeploymentGitRefs,
  guess: PreviousLab,
  inspection: LabInspection,
): Promise<PreviousLab> {
  const { rendering } = refs.target
  const facts = [...inspection.facts.values()]
  const hostCommits = readHostCommits(facts, refs.checkout)
  const commits = await hostCommits.listCommitsAfterRef()
  const commit = commits.find((each) => each !== refs.unfinished)
  const recorded = commit === undefined ? null : await loadRecordedHosts(refs, commit)
  if (commit === undefined || recorded === null) return guess

  // The ref's lab may have guests that have left since.
  const retired = Object.values(guess.hosts).filter(
    ({ host, way }) =>
      way.guest !== undefined && guess.vmids.includes(way.guest.vmid) && !Object.hasOwn(recorded, host),
  )
  const vmids = guess.vmids.filter((vmid) => !retired.some(({ way }) => way.guest?.vmid === vmid))

  const isLeaving = (bundle: HostConfigBundle) => isDeparting(refs, bundle) || mayKeepUnknownFiles(refs, bundle, facts)
  // A host that has answered keeps the route that worked, unless the route names another guest.
  const needsOldRoute = ({ host, way }: HostConfigBundle) =>
    inspection.unreachable.has(host) ||
    (way.guest !== undefined && !isDeepStrictEqual(way.guest, rendering.hosts[host]?.way.guest))
  const isTarget = recorded === rendering.hosts
  const olderCommits = commits.filter((each) => each !== commit)
  const hosts = mergeHosts([
    ...(await loadDepartingNodes(refs, olderCommits, facts)),
    filterValues(guess.hosts, (bundle) => !retired.includes(bundle)),
    filterValues(recorded, (bundle) => !isTarget && (isLeaving(bundle) || needsOldRoute(bundle))),
  ])

  const isCertain = (host: string) =>
    (inspection.facts.has(host) || inspection.unreachable.has(host)) &&
    (refs.unfinished !== null || Object.hasOwn(recorded, host))
  const isAtCommit = (fact: HostFacts) => hostCommits.commitOf(fact.host) === commit || hasFilesOf(recorded, fact)
  const isEverywhere = !isTarget && facts.every(isAtCommit)
  return {
    commit: isEverywhere ? commit : guess.commit,
    commitsAfterRef: commits,
    hosts,
    guests: guess.guests,
    vmids: [...vmids, ...listHandMadeVmids(refs, recorded)],
    possiblyRemoved: Object.keys(filterValues(hosts, (bundle, host) => isLeaving(bundle) && !isCertain(host))),
  }
}

/** The possibly removed hosts that no other host counts on, and that do not answer with files of this lab. */
export function listRemovedHosts(lab: string, previous: PreviousLab, inspection: LabInspection): readonly string[] {
  const { facts, unreachable } = inspection
  const countsOn = ({ pve, manifest }: HostFacts, host: string) =>
    pve?.nodes.includes(host) === true ||
    manifest?.groups.some(({ members }) => members.some((member) => member.host === host)) === true

  return previous.possiblyRemoved.filter((host) => {
    if ([...facts.values()].some((fact) => fact.host !== host && countsOn(fact, host))) return false
    const fact = facts.get(host)
    return fact === undefined ? unreachable.has(host) : fact.manifest?.lab !== lab
  })
}

/** Rendering runs a commit's code. So a host may name only a commit in the history of the checkout; otherwise null. */
async function loadRecordedHosts({ target, head }: DeploymentGitRefs, revision: string): Promise<HostBundles | null> {
  const { git, rendering } = target
  if (revision === target.commit && !target.uncommitted) return rendering.hosts
  if (git === null || head === null || !(await git.isInHistory(revision, head))) return null

  const request = { ...target.revisionRequest, revision }
  const lab =
    (await tryRenderLabAtGitRevision(request)) ??
    (await renderLabAtGitRevision(request).catch(nullForFailure))?.rendering
  return lab === undefined ? null : renameGuestsInAllBundles(lab.hosts, findGuestRenames(lab.hosts, rendering.hosts))
}

/** After an unfinished deployment, only the nodes that it has not reached may still know a departing node. */
async function loadDepartingNodes(
  refs: DeploymentGitRefs,
  commits: readonly string[],
  facts: readonly HostFacts[],
): Promise<readonly HostBundles[]> {
  const hostCommits = readHostCommits(facts)
  const labs: HostBundles[] = []
  for (const commit of commits.toReversed()) {
    const nodes = facts.filter((fact) => fact.manifest?.kind === 'node' && hostCommits.commitOf(fact.host) === commit)
    if (nodes.every((fact) => isHostManifestUpToDate(fact, refs.target.rendering.hosts[fact.host]))) continue
    labs.push(filterValues((await loadRecordedHosts(refs, commit)) ?? {}, (bundle) => isDeparting(refs, bundle)))
  }
  return labs
}

function hasFilesOf(hosts: HostBundles, { host, manifest }: HostFacts): boolean {
  const select = (bundle?: HostConfigBundle | null) => ({ hosts: bundle == null ? {} : { [host]: bundle } })
  return listRenderedFileChanges(select(manifest), select(hosts[host])).length === 0
}

/** Whether a guest loses its last file in a lab without Proxmox VE, whose nodes would record that it has files. */
function mayKeepUnknownFiles(
  { target }: DeploymentGitRefs,
  old: HostConfigBundle,
  facts: readonly HostFacts[],
): boolean {
  const losesFiles = old.parts.length > 0 && target.rendering.hosts[old.host]?.parts.length === 0
  return old.kind === 'guest' && losesFiles && facts.every(({ pve }) => pve === null)
}

function isDeparting({ target }: DeploymentGitRefs, { host, kind }: HostConfigBundle): boolean {
  return kind === 'node' && !Object.hasOwn(target.rendering.hosts, host)
}

/**
 * The guests that had no "create" before. The cluster has a record of the others, which is more exact, because a host
 * records a commit even if the deployment ends before it has created every guest.
 */
function listHandMadeVmids({ target }: DeploymentGitRefs, hosts: HostBundles): readonly number[] {
  const handMade = Object.values(hosts).filter(({ way }) => way.guest === undefined)
  return handMade.flatMap(({ host }) => target.rendering.guests?.[host]?.vmid ?? [])
}
