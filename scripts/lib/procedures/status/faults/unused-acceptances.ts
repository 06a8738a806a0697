/** Finds the entries of `acceptWarnings` for a probe, unit, backend or storage that the lab does not have. Pure. */
import { labFile, type Finding, type Renderer } from '../../../../../renderers/renderer.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { findClosestName } from '../../../../../renderers/shared/did-you-mean.ts'
import { collectFindings } from '../../../../../renderers/shared/model/findings.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { faultRules, isFaultRule, listFaultSubjects } from '../../../definition/accepted-faults.ts'
import { quoteSubject, unusedAcceptanceRule, type WarningAcceptance } from '../../../definition/accepted-warnings.ts'
import { showValue } from '../../../../../renderers/shared/display-value.ts'
import { listEndpointChecks, listHostChecks } from './checks.ts'

export function findUnusedFaultAcceptances(
  acceptances: readonly WarningAcceptance[],
  rendering: LabRendering,
  renderers: readonly Renderer[],
): readonly Finding[] {
  const ofHosts = Object.values(rendering.hosts).flatMap((bundle) => listHostChecks(bundle, renderers))
  const checks = [...ofHosts, ...listEndpointChecks(rendering)]

  return collectFindings({ file: labFile, path: ['acceptWarnings'] }, (report) => {
    for (const [index, { rule, subject }] of acceptances.entries()) {
      const subjects = unique(checks.filter(({ kind }) => faultRules[kind] === rule).flatMap(listFaultSubjects))
      if (!isFaultRule(rule) || subjects.includes(subject)) continue

      const lastWord = subject.split(/[.:]/).at(-1)
      const similar =
        findClosestName(subject, subjects) ?? subjects.find((each) => each.split(/[.:]/).includes(lastWord ?? ''))
      const correction =
        similar === undefined ? 'copy the one that "quorate status" prints' : `write  subject: ${quoteSubject(similar)}`
      const message = `the lab has nothing called ${showValue(subject)} that ${rule} could be about`
      report.at(index, 'subject').warning(unusedAcceptanceRule, message, `remove this entry, or ${correction}`)
    }
  })
}
