import type { LabRendering } from '../bundle/rendering.ts'
import { loadHostsFromEarlierRevisions } from '../bundle/revisions/previous-hosts.ts'
import type { DeployRequest } from '../engine/request.ts'
import { listHostsWithManagedFiles, addEmptyBundlesForRemovedNodes } from '../hosts/state/deployed-rendering.ts'
import type { DeploymentGitRefs } from './git-refs.ts'
import { restrictToIndependentHostCells } from './select-cells.ts'

export interface DeploymentHostSelection extends Required<
  Pick<DeployRequest, 'target' | 'previousRoutes' | 'hostsWithManagedFiles' | 'deployedCommit' | 'deployedVmids'>
> {
  /** All hosts of the lab, including those that are not selected. Any host may be needed as a jump host. */
  readonly wholeLab: LabRendering
}

/**
 * Selects the lab's hosts, and the hosts that were removed from the lab since the last deployment. If `cells` is not
 * empty, only hosts in those cells (independently deployable sets of hosts) are selected.
 */
export async function selectHostsToDeploy(
  refs: DeploymentGitRefs,
  cells: readonly string[],
): Promise<DeploymentHostSelection> {
  const { deployed, head } = refs
  const { rendering, git, commit, uncommitted, renderers, revisionRequest } = refs.target
  const unfinished = refs.unfinished === commit ? null : refs.unfinished
  const commits = { commit: uncommitted ? null : commit, head, deployed, unfinished }
  const { all: previous, deployed: deployedHosts } =
    git === null
      ? { all: {}, deployed: {} }
      : await loadHostsFromEarlierRevisions(revisionRequest, git, commits, rendering.hosts)
  const wholeLab = addEmptyBundlesForRemovedNodes(rendering, previous)
  return {
    wholeLab,
    target:
      cells.length === 0
        ? wholeLab
        : await restrictToIndependentHostCells(cells, {
            target: wholeLab,
            renderers,
            deployed,
            unfinished,
            renderRequest: revisionRequest,
          }),
    previousRoutes: Object.fromEntries(Object.values(previous).map(({ host, way }) => [host, way])),
    deployedCommit: deployed,
    deployedVmids: Object.values(deployedHosts).flatMap(({ way }) => way.guest?.vmid ?? []),
    hostsWithManagedFiles: listHostsWithManagedFiles(previous),
  }
}
