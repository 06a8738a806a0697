/** Takes the applications that are held, or have failed with the same files before, out of a plan. */
import { applicationPartId } from '../../../../../renderers/shared/model/application.ts'
import { formatPartOnHost, listHeldParts } from '../../../engine/held-applications.ts'
import type { ResumeInput } from '../../../engine/operation-kind.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../../engine/run.ts'
import { formatHostPath } from '../../../hosts/host-path.ts'
import { isSelectedByOnly } from '../../../hosts/host-selection.ts'
import { findBundlePart } from '../../../hosts/state/bundle-lookup.ts'
import { rebuildDeployedState } from '../../../hosts/state/deployed-rendering.ts'
import type { HostFacts, LabFacts } from '../../../hosts/state/facts.ts'
import { listPartLinks } from '../../../rollout/ordering/applications/links.ts'
import { holdDependants, linkServiceParts, omitHeldParts } from './dependants.ts'
import { listCurrentMarks } from './records.ts'

export function withholdApplications({ run, facts }: ResumeInput): ResumeInput {
  const { progress, target } = run
  const { heldApplications, heldDependants } = progress
  heldDependants.clear()
  for (const [key, { reason }] of heldApplications) if (reason === 'failed-before') heldApplications.delete(key)
  for (const fact of facts.values()) holdMarkedApplications(run, fact, facts)
  if (heldApplications.size === 0) return { run, facts }

  const revisions = { before: rebuildDeployedState(target.lab, facts.values()), after: target }
  const hosts = [...facts.keys()]
  const links = listPartLinks(revisions, hosts)
  holdDependants(progress, [...links, ...linkServiceParts(revisions, hosts, links)])

  // The lab no longer has the content of the files that stay, so an edit of them must wait too.
  const heldFiles = listHeldParts(progress).flatMap(({ host, part }) => {
    const { files = [], needs } = findBundlePart(revisions.before.hosts[host], part) ?? {}
    return [...files, ...(needs?.folders ?? [])].map(({ path }) => formatHostPath({ host, path }))
  })
  progress.heldFiles = new Set(heldFiles)
  const override = run.override.filter((file) => !heldFiles.includes(file))
  return { run: { ...run, override, target: omitHeldParts(progress, revisions) }, facts }
}

function holdMarkedApplications(run: DeploymentRun, fact: HostFacts, facts: LabFacts): void {
  const { host } = fact
  const isRetry = run.retriesApplications === true
  if (isRetry && isSelectedByOnly(run, host)) return
  const retryNote = isRetry ? `; --at retries it only if --only includes ${host}` : ''

  for (const { name, code, what, isRetried, failedOn } of listCurrentMarks(run, fact)) {
    if (failedOn !== undefined && facts.has(failedOn)) continue
    if (isRetried === true) {
      if (!run.apply && code === 'image-pull-failed') reportWarningsOnce(run, [`in an earlier run, ${what}`])
      continue
    }
    const failure = {
      code: 'application-left-out',
      what: `the same change of ${name} has failed on ${failedOn ?? host} before: ${what}`,
      where: host,
      now: 'the step was not repeated',
      next: `correct or revert the change of ${name}, then deploy again${retryNote}`,
    } as const
    const held = { host, part: applicationPartId(name), name, reason: 'failed-before', failure } as const
    run.progress.heldApplications.set(formatPartOnHost(held), held)
  }
}
