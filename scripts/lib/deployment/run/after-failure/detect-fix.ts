/**
 * Determines whether a commit changes the files on which the previous deployment failed. Such a commit does not have to
 * be named with --at.
 */
import type { Rendering } from '../../../bundle/rendering.ts'
import { FailureError } from '../../../failure.ts'
import type { Clock } from '../../clock.ts'
import { findLastFailedRun, type FailedRunRecord } from './failed-files.ts'
import { findFileManifest } from '../../state/bundle-lookup.ts'
import { abbreviateFileList } from './unfinished-deployment.ts'
import type { HostConnector } from '../../ssh/remote.ts'
import { openSession } from '../../host/session.ts'
import { hostsToInspect, surveyHosts } from '../../state/survey.ts'
import { mergeSshRoutes } from '../../ssh/routes.ts'

export type FixVerdict =
  /**
   * `commit` is the commit whose deployment failed. `files` are the failed files that have changed since, as
   * "host:path".
   */
  | { readonly kind: 'fix'; readonly commit: string; readonly files: readonly string[] }
  /** `why` is a sentence on why the commit is not deployed automatically. */
  | { readonly kind: 'other'; readonly why: string }

/** Queries every host of the target and writes nothing. If anything is unknown, the commit does not count as a fix. */
export async function checkCommitFixesFailure(
  target: Rendering,
  connect: () => Promise<HostConnector>,
  clock: Clock,
): Promise<FixVerdict> {
  try {
    const session = openSession(await connect(), mergeSshRoutes(target, {}), '-', clock)
    try {
      const { facts, unreachable } = await surveyHosts(session, { ...target, hosts: {} }, hostsToInspect(target))
      const [unreachableHost] = unreachable.keys()
      if (unreachableHost !== undefined)
        return { kind: 'other', why: `${unreachableHost} is unreachable, so its state is unknown` }
      return compareWithFailedRun(target, findLastFailedRun([...facts.values()]))
    } finally {
      session.close()
    }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { kind: 'other', why: `the hosts could not be queried (${error.failure.what})` }
  }
}

function compareWithFailedRun(target: Rendering, failed: FailedRunRecord | null): FixVerdict {
  if (failed === null) return { kind: 'other', why: 'the hosts have no record that it was rolled back completely' }
  const isChanged = (files: FailedRunRecord['steps'][number]) => (name: string) =>
    targetRenderHash(target, name) !== files[name]
  const changed = failed.steps.map((files) => Object.keys(files).filter(isChanged(files)))
  const unchanged = failed.steps
    .filter((_, index) => changed[index]?.length === 0)
    .flatMap((files) => Object.keys(files))
  if (unchanged.length === 0) return { kind: 'fix', commit: failed.commit, files: changed.flat() }
  return { kind: 'other', why: `this commit does not change the files that failed (${abbreviateFileList(unchanged)})` }
}

/** `name` is "host:path". Returns null if the target has no such file. */
function targetRenderHash({ hosts }: Rendering, name: string): string | null {
  const end = name.indexOf(':')
  const host = name.slice(0, end)
  const bundle = Object.hasOwn(hosts, host) ? hosts[host] : undefined
  return bundle === undefined ? null : (findFileManifest(bundle, name.slice(end + 1))?.renderHash ?? null)
}
