/**
 * Determines whether a commit changes the files on which the previous deployment failed, or gives their step more time.
 * Such a commit does not have to be named with --at.
 */
import type { LabRendering } from '../../../bundle/rendering.ts'
import { FailureError } from '../../../failure.ts'
import type { Clock } from '../../clock.ts'
import { findLastFailedDeployment, readFileTimeLimits, type FailedDeploymentRecord } from './failed-files.ts'
import { findBundleFileByPath } from '../../state/bundle-lookup.ts'
import { abbreviateFileList } from './unfinished-deployment.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import { openMultiHostSshSession } from '../../host/session.ts'
import { hostsToInspect, inspectHostsConcurrently } from '../../state/survey.ts'
import { mergeOldAndNewSshRoutes } from '../../ssh/routes.ts'

export type CommitFixesFailureVerdict =
  /**
   * `commit` is the commit whose deployment failed. `files` are the failed files that have changed since, as
   * "host:path".
   */
  | { readonly kind: 'fix'; readonly commit: string; readonly files: readonly string[] }
  /** `why` is a sentence on why the commit is not deployed automatically. */
  | { readonly kind: 'other'; readonly why: string }

/** Queries every host of the target and writes nothing. If anything is unknown, the commit does not count as a fix. */
export async function checkCommitFixesFailure(
  target: LabRendering,
  connect: () => Promise<SshHostConnector>,
  clock: Clock,
): Promise<CommitFixesFailureVerdict> {
  try {
    const session = openMultiHostSshSession(await connect(), mergeOldAndNewSshRoutes(target, {}), '-', clock)
    try {
      const { facts, unreachable } = await inspectHostsConcurrently(
        session,
        { ...target, hosts: {} },
        hostsToInspect(target),
      )
      const [unreachableHost] = unreachable.keys()
      if (unreachableHost !== undefined)
        return { kind: 'other', why: `${unreachableHost} is unreachable, so its state is unknown` }
      return compareWithFailedRun(target, findLastFailedDeployment([...facts.values()]))
    } finally {
      session.close()
    }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { kind: 'other', why: `the hosts could not be queried (${error.failure.what})` }
  }
}

function compareWithFailedRun(target: LabRendering, failed: FailedDeploymentRecord | null): CommitFixesFailureVerdict {
  // Even a complete rollback leaves no record if no file was at fault, as when a guest could not be created.
  if (failed === null) return { kind: 'other', why: 'quorate cannot tell whether this commit fixes the cause' }
  const isChanged = (files: FailedDeploymentRecord['steps'][number]) => (name: string) =>
    targetRenderHash(target, name) !== files[name] || hasMoreTime(target, failed, name)
  const changed = failed.steps.map((files) => Object.keys(files).filter(isChanged(files)))
  const unchanged = failed.steps
    .filter((_, index) => changed[index]?.length === 0)
    .flatMap((files) => Object.keys(files))
  if (unchanged.length === 0) return { kind: 'fix', commit: failed.commit, files: changed.flat() }
  return { kind: 'other', why: `this commit does not change the files that failed (${abbreviateFileList(unchanged)})` }
}

function hasMoreTime(target: LabRendering, { limits }: FailedDeploymentRecord, name: string): boolean {
  const end = name.indexOf(':')
  const now = readFileTimeLimits(target, name.slice(0, end), name.slice(end + 1))
  const before = limits?.[name] ?? now
  return now.maxSeconds > before.maxSeconds || now.hostFactor > before.hostFactor || now.labFactor > before.labFactor
}

/** `name` is "host:path". Returns null if the target has no such file. */
function targetRenderHash({ hosts }: LabRendering, name: string): string | null {
  const end = name.indexOf(':')
  const host = name.slice(0, end)
  const bundle = Object.hasOwn(hosts, host) ? hosts[host] : undefined
  return bundle === undefined ? null : (findBundleFileByPath(bundle, name.slice(end + 1))?.renderHash ?? null)
}
