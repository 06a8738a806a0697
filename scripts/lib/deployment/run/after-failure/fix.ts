/** Whether a commit changes what the deployment before it failed at, so that nobody has to name it. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { FailureError } from '../../../failure.ts'
import type { Clock } from '../../clock.ts'
import { lastFailed, type FailedRun } from './failed-files.ts'
import { fileIn } from '../../state/file-in.ts'
import { fewFiles } from './hold.ts'
import type { Connect } from '../../ssh/remote.ts'
import { openSession } from '../../host/session.ts'
import { hostsToAsk, survey } from '../../state/survey.ts'
import { waysTo } from '../../ssh/addresses.ts'

export type Fix =
  /** `commit`: whose deployment failed; `files`: what failed there and is another now, "host:path". */
  | { readonly kind: 'fix'; readonly commit: string; readonly files: readonly string[] }
  /** `why`: what speaks against letting the commit through, in a sentence. */
  | { readonly kind: 'other'; readonly why: string }

/** Asks every host of the target; what is not known counts as no fix. Nothing is written. */
export async function fixOf(target: Rendering, connect: () => Promise<Connect>, clock: Clock): Promise<Fix> {
  try {
    const session = openSession(await connect(), waysTo(target, {}), '-', clock)
    try {
      const { facts, away } = await survey(session, { ...target, hosts: {} }, hostsToAsk(target))
      const [gone] = away.keys()
      if (gone !== undefined) return { kind: 'other', why: `${gone} does not say what it is at` }
      return judged(target, lastFailed([...facts.values()]))
    } finally {
      session.close()
    }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { kind: 'other', why: `the hosts could not be asked (${error.failure.what})` }
  }
}

function judged(target: Rendering, failed: FailedRun | null): Fix {
  if (failed === null) return { kind: 'other', why: 'the hosts do not say that it was taken back completely' }
  const isChanged = (files: FailedRun['steps'][number]) => (name: string) => hashIn(target, name) !== files[name]
  const changed = failed.steps.map((files) => Object.keys(files).filter(isChanged(files)))
  const same = failed.steps.filter((_, index) => changed[index]?.length === 0).flatMap((files) => Object.keys(files))
  if (same.length === 0) return { kind: 'fix', commit: failed.commit, files: changed.flat() }
  return { kind: 'other', why: `this commit does not change what failed there (${fewFiles(same)})` }
}

/** `name`: "host:path". Null where nothing is to be there. */
function hashIn({ hosts }: Rendering, name: string): string | null {
  const end = name.indexOf(':')
  const host = name.slice(0, end)
  const bundle = Object.hasOwn(hosts, host) ? hosts[host] : undefined
  return bundle === undefined ? null : (fileIn(bundle, name.slice(end + 1))?.renderHash ?? null)
}
