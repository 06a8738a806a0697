/** Keeps each host's record of the applications that were left out up to date. */
import { compareStrings, getOwn } from '../../../../../renderers/shared/collections.ts'
import { applicationPartId } from '../../../../../renderers/shared/model/application.ts'
import { sha256OfCanonicalJson } from '../../../bundle/canonical.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import type { HeldApplication } from '../../../engine/held-applications.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../../engine/run.ts'
import { reasonOf } from '../../../failure.ts'
import { storeLeftOutRecordOnHost } from '../../../hosts/client/host-state.ts'
import {
  formatLeftOutRecord,
  parseLeftOutRecord,
  type ApplicationMark,
} from '../../../hosts/open-work/left-out-record.ts'
import { findBundlePart } from '../../../hosts/state/bundle-lookup.ts'
import type { HostFacts } from '../../../hosts/state/facts.ts'
import { isSelectedByOnly } from '../../../hosts/host-selection.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { hasSameFiles } from '../../../rollout/ordering/applications/links.ts'
import type { PartOnHost } from '../../../rollout/ordering/folder-providers.ts'
import { maskSecrets } from '../../../secrets/mask.ts'

const maxCauseLength = 1000

/** Covers the application's files, its entry and the fingerprints of its secrets. A removal has a digest too. */
export function digestPart({ hosts }: LabRendering, { host, part }: PartOnHost): string {
  return sha256OfCanonicalJson(findBundlePart(getOwn(hosts, host), part) ?? {})
}

/** The marks of the changes that the lab still asks for, and that the host still lacks. */
export function listCurrentMarks({ target }: DeploymentRun, fact: HostFacts): readonly ApplicationMark[] {
  const { host, manifest, leftOutRecord } = fact
  return parseLeftOutRecord(leftOutRecord).filter(({ name, digest, failedOn }) => {
    const part = applicationPartId(name)
    const [deployed, wanted] = [manifest ?? undefined, target.hosts[host]].map((bundle) => findBundlePart(bundle, part))
    const isCanaryGone = failedOn !== undefined && findBundlePart(getOwn(target.hosts, failedOn), part) === undefined
    return digest === digestPart(target, { host, part }) && !hasSameFiles(deployed, wanted) && !isCanaryGone
  })
}

export function hasOutdatedMarks(run: DeploymentRun): boolean {
  return listRecordedHosts(run).some((fact) => formatLeftOutRecord(listMarks(run, fact)) !== (fact.leftOutRecord ?? ''))
}

/** Needs the lease. A host that cannot store its record only makes the next run repeat the step. */
export async function storeMarks(run: DeploymentRun, only?: string): Promise<void> {
  const { progress, session } = run
  const hosts = listRecordedHosts(run).filter(({ host }) => host === (only ?? host))
  await mapConcurrently(hosts, async (fact) => {
    const { host } = fact
    const record = formatLeftOutRecord(listMarks(run, fact))
    if (record === (progress.leftOutRecords.get(host) ?? fact.leftOutRecord ?? '')) return
    try {
      await storeLeftOutRecordOnHost(session, host, record)
      progress.leftOutRecords.set(host, record)
      progress.recorded.add(host)
    } catch (error) {
      const warning = `${host} could not record which applications are left out (${reasonOf(error)})`
      if (only === undefined) reportWarningsOnce(run, [warning])
    }
  })
}

function listRecordedHosts(run: DeploymentRun): readonly HostFacts[] {
  const { facts, operations } = run.progress
  const isCreated = (host: string) =>
    operations.listRecords().some(({ hosts, status }) => hosts.includes(host) && status === 'done')
  return [...facts.values()].filter(
    ({ host, isUncreated }) => isSelectedByOnly(run, host) && (isUncreated !== true || isCreated(host)),
  )
}

/** A mark stays until its change is deployed or replaced, also if this run has not got as far as its step. */
function listMarks(run: DeploymentRun, fact: HostFacts): readonly ApplicationMark[] {
  const { heldApplications, heldDependants, commitsToRevert, rollout, stepResults } = run.progress
  const steps = rollout?.waves.flat().filter(({ writes }) => writes[0]?.host === fact.host) ?? []
  const hasRun = ({ name }: ApplicationMark) =>
    steps.some(
      ({ id, part }) =>
        part === applicationPartId(name) && (stepResults.get(id)?.kind ?? 'not-started') !== 'not-started',
    )
  const earlier = listCurrentMarks(run, fact).filter((mark) => !hasRun(mark))
  const marks = new Map(earlier.map((mark) => [mark.name, mark]))

  for (const [key, held] of heldApplications) {
    if (held.host !== fact.host) continue
    const known = marks.get(held.name)
    // The size of the data differs in every run, and a pull that fails in a retry must not lift a mark.
    const isKnown =
      known !== undefined && held.reason !== 'failed' && (!known.isRetried || known.code === held.failure.code)
    const mark = isKnown ? known : toMark(run, held)
    const revert = commitsToRevert.get(key) ?? []
    marks.set(held.name, { ...mark, ...(revert.length > 0 && { revert }) })
  }
  for (const { host, part, cause } of heldDependants.values()) {
    const canary = heldApplications.get(cause)
    if (host !== fact.host || canary?.part !== part || canary.reason === 'held' || marks.has(canary.name)) continue
    marks.set(canary.name, { ...toMark(run, { ...canary, host }), failedOn: canary.host })
  }
  return [...marks.values()].toSorted((a, b) => compareStrings(a.name, b.name))
}

/** `status` prints the cause, and cannot mask it, because it does not open the secrets. */
function toMark({ target, secrets }: DeploymentRun, held: HeldApplication): ApplicationMark {
  const { name, reason, failure } = held
  const values = [...(secrets?.allValues ?? []).map(({ value }) => value), ...(secrets?.usedValues() ?? [])]
  const what = truncateOutput(maskSecrets(failure.what, values), maxCauseLength)
  return {
    name,
    digest: digestPart(target, held),
    code: failure.code,
    what,
    ...(reason === 'held' && { isRetried: true }),
  }
}
