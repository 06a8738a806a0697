/** Compares each host's Debian release with the lab's, because rehearsal hosts are built with the lab's release. */
import { defaultDebianRelease, type DebianRelease } from '../../../renderers/shared/model/lab.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import type { HostFacts } from '../hosts/state/facts.ts'

export interface DebianReleaseMismatch {
  /** The major version that the host runs, for example "13". */
  readonly runs: string
  readonly lab: DebianRelease
}

/** Returns null if the releases match, the host does not report one, or the lab does not declare it as Debian. */
export function findDebianReleaseMismatch(
  { debian }: Pick<HostFacts, 'debian'>,
  bundle: HostConfigBundle | undefined,
): DebianReleaseMismatch | null {
  if (bundle?.os !== undefined) return null
  const lab = bundle?.debian ?? defaultDebianRelease
  const runs = /^\d+/.exec(debian)?.[0]
  return bundle === undefined || runs === undefined || runs === String(lab) ? null : { runs, lab }
}

/** Returns one message for all hosts, or null if there is no mismatch. */
export function describeDebianReleaseMismatches(
  facts: Iterable<HostFacts>,
  hosts: Readonly<Record<string, HostConfigBundle>>,
): string | null {
  const found: string[] = []
  for (const fact of facts) {
    const mismatch = findDebianReleaseMismatch(fact, hosts[fact.host])
    if (mismatch !== null) found.push(`${fact.host} runs Debian ${mismatch.runs} (the lab says ${mismatch.lab})`)
  }
  if (found.length === 0) return null
  return `${found.join(', ')}. Rehearsals use the release that the lab specifies, so correct "debian:" in lab.yaml or in the host's own file`
}

/** Ubuntu's /etc/debian_version has a code name, such as "trixie/sid". A number there means that the guest runs Debian. */
export function describeUbuntuMismatch(fact: HostFacts, bundle: HostConfigBundle | undefined): readonly string[] {
  const { host, debian, isUncreated } = fact
  if (bundle?.os !== 'ubuntu' || isUncreated === true || !/^\d/.test(debian)) return []
  return [`${host} runs Debian ${Number.parseInt(debian)}, so remove "os: ubuntu" from guests/${host}.yaml`]
}
