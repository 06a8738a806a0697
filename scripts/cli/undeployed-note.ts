/** The note of `diff` and `plan` about a base that may not be what the hosts have. */
import { commitsSinceDeployment } from '../lib/bundle/revisions/since-deployed.ts'
import { findUndeployedBase } from '../lib/bundle/revisions/undeployed-base.ts'
import { formatNeverDeployedWarning, formatUndeployedBase } from '../lib/review/text/deployed-commit-text.ts'

/** `base` is a full hash, or null if there is nothing to compare with. Empty if the hosts are at that commit. */
export async function describeUndeployedBase(lab: string, base: string | null): Promise<string> {
  const [since, undeployed] = await Promise.all([commitsSinceDeployment(lab, base), findUndeployedBase(lab, base)])
  return `${formatNeverDeployedWarning(since)}${formatUndeployedBase(undeployed, since?.deployed ?? null)}`
}
