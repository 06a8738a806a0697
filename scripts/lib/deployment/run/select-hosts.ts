import { findGuestRenames, renameGuestsInBundles } from '../../bundle/guest-renames.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { loadPreviousHosts } from '../../bundle/revisions/previous-hosts.ts'
import type { DeployRequest } from '../request.ts'
import { hostsWithFiles, withDepartingNodes } from '../state/departing.ts'
import type { DeploymentRefs } from './git-refs.ts'
import { restrictToCells } from './select-cells.ts'

export interface HostSelection extends Required<Pick<DeployRequest, 'target' | 'formerWays' | 'holding'>> {
  /** All hosts, in the selected cells or not. Any of them may be needed as a jump host. */
  readonly wholeLab: Rendering
}

/** The hosts that a deployment goes to: those of the lab and those that have left it since the last one, limited to `cells` unless that is empty. */
export async function selectHosts(refs: DeploymentRefs, cells: readonly string[]): Promise<HostSelection> {
  const { deployed, head } = refs
  const { rendering, git, commit, uncommitted, renderers, revisionRequest } = refs.target
  const earlier =
    git === null
      ? {}
      : await loadPreviousHosts(revisionRequest, git, { commit: uncommitted ? null : commit, head, deployed })
  const previous = renameGuestsInBundles(earlier, findGuestRenames(earlier, rendering.hosts))
  const wholeLab = withDepartingNodes(rendering, previous)
  const unfinished = refs.unfinished === commit ? null : refs.unfinished
  return {
    wholeLab,
    target:
      cells.length === 0
        ? wholeLab
        : await restrictToCells(cells, {
            target: wholeLab,
            renderers,
            deployed,
            unfinished,
            renderRequest: revisionRequest,
          }),
    formerWays: Object.fromEntries(Object.values(previous).map(({ host, way }) => [host, way])),
    holding: hostsWithFiles(previous),
  }
}
