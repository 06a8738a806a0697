/** Finds the hosts of earlier revisions that may still be deployed, because their files have to be removed. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { findGuestRenames, renameGuestsInAllBundles } from '../guests/guest-renames.ts'
import type { HostBundles, HostConfigBundle } from '../rendering.ts'
import { nullForFailure } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { GitRepository } from './git.ts'
import { renderLabAtGitRevision, type RevisionRenderRequest } from './render-revision.ts'

/** The commits that describe a lab's deployment state. */
export interface TargetHeadAndDeployedCommits {
  /** The commit to deploy. Null if the deployment is not from a commit. */
  readonly commit: string | null
  /** The checked-out commit. Null before the first commit. */
  readonly head: string | null
  /** The last commit that was deployed to all hosts. Null if unknown. */
  readonly deployed: string | null
  /** A commit whose deployment reached only some hosts. */
  readonly unfinished?: string | null
}

interface EarlierHosts {
  readonly all: HostBundles
  readonly deployed: HostBundles
  /** The guests' plans in each of those commits. */
  readonly guests: readonly GuestCreationPlan[]
}

/**
 * Returns the hosts that may still have deployed files, by name, with all addresses they have had. They come from:
 * - The last fully deployed commit.
 * - HEAD's parent, unless the last deployed commit is being deployed again. The parent's run may have stopped halfway,
 * and the parent is the best guess if no deployed commit is known.
 * - The commit of an unfinished deployment.
 * - HEAD, if another commit is being deployed.
 * `deployed` has only the hosts of the first kind. A renamed guest has the name that it has in `target`.
 * Throws a FailureError if the deployed commit cannot be rendered.
 */
export async function loadHostsFromEarlierRevisions(
  request: Omit<RevisionRenderRequest, 'revision'>,
  git: GitRepository,
  { commit, head, deployed, unfinished = null }: TargetHeadAndDeployedCommits,
  target: HostBundles,
): Promise<EarlierHosts> {
  const guests: GuestCreationPlan[] = []
  const hostsAt = async (revision: string) => {
    const { hosts, guests: plans = {} } = (await renderLabAtGitRevision({ ...request, revision })).rendering
    guests.push(...Object.values(plans))
    return renameGuestsInAllBundles(hosts, findGuestRenames(hosts, target))
  }
  const hostsIfRenderable = async (revision: string | null): Promise<HostBundles> => {
    if (revision === null || revision === deployed) return {}
    // A revision that cannot be rendered was never deployed.
    return (await hostsAt(revision).catch(nullForFailure)) ?? {}
  }
  const isAlreadyDeployed = deployed !== null && deployed === commit
  const last = deployed === null || isAlreadyDeployed ? {} : await hostsAt(deployed)
  const parent = isAlreadyDeployed ? null : await git.parent()
  const all = mergeHosts([
    [commit, head, parent].includes(unfinished) ? {} : await hostsIfRenderable(unfinished),
    await hostsIfRenderable(parent),
    head === commit ? {} : await hostsIfRenderable(head),
    last,
  ])
  return { all, deployed: isAlreadyDeployed ? target : last, guests }
}

/** Later definitions take precedence. Addresses are combined, with the later ones first. */
export function mergeHosts(definitions: readonly HostBundles[]): HostBundles {
  const all: Record<string, HostConfigBundle> = {}
  for (const [host, bundle] of definitions.flatMap((hosts) => Object.entries(hosts))) {
    const addresses = unique([...bundle.way.addresses, ...(all[host]?.way.addresses ?? [])])
    all[host] = { ...bundle, way: { ...bundle.way, addresses } }
  }
  return all
}
