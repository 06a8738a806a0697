/** Which release of Debian hosts run, held against what the lab says: rehearsals build their copies of the lab's. */
import { unsaidRelease, type Release } from '../../../../renderers/shared/model/lab.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { Facts } from '../state/facts.ts'

export interface OtherRelease {
  /** "13". */
  readonly runs: string
  readonly lab: Release
}

/** Null where they are the same, and where the host does not say it. */
export function otherRelease({ debian }: Pick<Facts, 'debian'>, bundle: Bundle | undefined): OtherRelease | null {
  const lab = bundle?.debian ?? unsaidRelease
  const runs = /^\d+/.exec(debian)?.[0]
  return bundle === undefined || runs === undefined || runs === String(lab) ? null : { runs, lab }
}

/** For all hosts at once; null where the lab is right about them. */
export function otherReleases(facts: Iterable<Facts>, hosts: Readonly<Record<string, Bundle>>): string | null {
  const found = [...facts].flatMap((fact) => {
    const other = otherRelease(fact, hosts[fact.host])
    return other === null ? [] : [{ host: fact.host, ...other }]
  })
  if (found.length === 0) return null
  const said = found.map(({ host, runs, lab }) => `${host} runs Debian ${runs} (the lab: ${lab})`).join(', ')
  return `${said}: a rehearsal tries changes on the lab's. "debian:" in lab.yaml, or in a host's own file, says what it runs`
}
