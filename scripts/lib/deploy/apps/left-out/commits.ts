/** Finds the commits that have made an application differ from its deployed version. */
import { getOwn } from '../../../../../renderers/shared/collections.ts'
import { secretsFileName } from '../../../definition/secrets-file.ts'
import type { Checkout } from '../../../bundle/revisions/checkout.ts'
import type { CommitSummary } from '../../../bundle/revisions/git.ts'
import type { LabRendering, PartManifest } from '../../../bundle/rendering.ts'
import type { HeldApplication } from '../../../engine/held-applications.ts'
import { findBundlePart } from '../../../hosts/state/bundle-lookup.ts'
import { hasSameFiles } from '../../../rollout/ordering/applications/links.ts'
import { digestPart } from './records.ts'

/** Each commit is rendered, and so is its parent. */
const maxCommits = 20

interface PartChange extends CommitSummary {
  /** The part's digests. */
  readonly from: string
  readonly to: string
  readonly isFromDeployed: boolean
}

/** Newest first, which is the order in which to revert them. Empty if the history of this clone does not tell. */
export async function findCommitsToRevert(
  checkout: Checkout,
  application: HeldApplication,
  deployed: PartManifest | undefined,
): Promise<readonly CommitSummary[]> {
  const search = (paths: readonly string[]) => listChanges(checkout, paths, application, deployed)
  const direct = await search([`apps/${application.name}`, 'services/apps.yaml', secretsFileName])
  // A template may use any other value of the lab.
  const changes = direct.at(-1)?.isFromDeployed === true ? direct : await search(['.'])
  const chain = changes.at(-1)?.isFromDeployed === true ? omitDetours(changes) : [...changes, ...direct].slice(0, 1)
  return chain.map(({ commit, subject }) => ({ commit, subject }))
}

/**
 * Ends at the commit that has left the deployed version. A merge stands for the commits that it has brought. Several
 * branches may have started from the deployed version, so only the history of the merges tells where to stop.
 */
async function listChanges(
  checkout: Checkout,
  paths: readonly string[],
  application: HeldApplication,
  deployed: PartManifest | undefined,
  range?: string,
): Promise<readonly PartChange[]> {
  const isDeployed = ({ hosts }: LabRendering) =>
    hasSameFiles(findBundlePart(getOwn(hosts, application.host), application.part), deployed)

  const changes: PartChange[] = []
  for (const { parent, merged, ...summary } of await checkout.listLastCommits(paths, maxCommits, range)) {
    // The oldest commit of a shallow clone seems to add every file.
    const before = parent === null ? null : await checkout.render(parent)
    const after = before && (await checkout.render(summary.commit))
    if (before === null || after === null) continue

    const [from, to] = [digestPart(before, application), digestPart(after, application)]
    if (from === to) continue
    const brought =
      merged === null ? [] : await listChanges(checkout, paths, application, deployed, `${parent}..${merged}`)
    const own = brought.length > 0 ? brought : [{ ...summary, from, to, isFromDeployed: false }]
    if (isDeployed(before)) return [...changes, ...own.slice(0, -1), { ...own.at(-1)!, isFromDeployed: true }]
    changes.push(...own)
  }
  // After "git pull", the deployed version is only on the merged side.
  const oldest = changes.findLastIndex(({ isFromDeployed }) => isFromDeployed)
  return oldest === -1 ? changes : changes.slice(0, oldest + 1)
}

/** A commit and its revert cancel each other out. */
function omitDetours(changes: readonly PartChange[]): readonly PartChange[] {
  if (changes.length === 0) return []
  const oldest = changes.findLastIndex(({ to }) => to === changes[0]!.to)
  return [changes[oldest]!, ...omitDetours(changes.slice(oldest + 1))]
}
