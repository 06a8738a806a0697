/** Finds the hosts of earlier revisions that may still be deployed, because their files have to be removed. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import type { Bundle } from '../rendering.ts'
import type { GitRepository } from './git.ts'
import { renderRevision, type RevisionRenderRequest } from './render-revision.ts'

/** The commits that describe a lab's deployment state. */
export interface DeploymentCommits {
  /** The commit to deploy. Null if the deployment is not from a commit. */
  readonly commit: string | null
  /** The checked-out commit. Null before the first commit. */
  readonly head: string | null
  /** The last commit that was deployed to all hosts. Null if unknown. */
  readonly deployed: string | null
}

/**
 * Returns the hosts of the last fully deployed commit by name, with all addresses they have had. Unless that commit is
 * the one being deployed, the hosts of HEAD's parent are included, because its run may have stopped halfway and it is
 * the best guess if no deployed commit is known. If a commit other than HEAD is being deployed, the hosts of HEAD are
 * included too. Throws a FailureError if the deployed commit cannot be rendered.
 */
export async function loadPreviousHosts(
  request: Omit<RevisionRenderRequest, 'revision'>,
  git: GitRepository,
  { commit, head, deployed }: DeploymentCommits,
): Promise<PerHost<Bundle>> {
  const hostsAt = async (revision: string) => (await renderRevision({ ...request, revision })).rendering.hosts
  const hostsIfRenderable = async (revision: string | null): Promise<PerHost<Bundle>> => {
    if (revision === null || revision === deployed) return {}
    try {
      return await hostsAt(revision)
    } catch (error) {
      // A revision that cannot be rendered was never deployed.
      if (error instanceof FailureError) return {}
      throw error
    }
  }
  const isAlreadyDeployed = deployed !== null && deployed === commit
  return mergeHosts([
    isAlreadyDeployed ? {} : await hostsIfRenderable(await git.parent()),
    head === commit ? {} : await hostsIfRenderable(head),
    deployed === null || isAlreadyDeployed ? {} : await hostsAt(deployed),
  ])
}

/** Later definitions take precedence. Addresses are combined, with the later ones first. */
function mergeHosts(definitions: readonly PerHost<Bundle>[]): PerHost<Bundle> {
  return definitions.reduce<PerHost<Bundle>>((all, hosts) => {
    const later = Object.entries(hosts).map(([host, bundle]) => {
      const addresses = new Set([...bundle.way.addresses, ...(all[host]?.way.addresses ?? [])])
      return [host, { ...bundle, way: { ...bundle.way, addresses: [...addresses] } }] as const
    })
    return { ...all, ...Object.fromEntries(later) }
  }, {})
}
