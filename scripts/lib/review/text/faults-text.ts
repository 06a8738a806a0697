/** Formats what is deployed but does not work, for `status` and `drift`. */
import { formatAcceptanceEntry } from '../../definition/accepted-warnings.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { Fault } from '../../procedures/status/faults/describe-faults.ts'

export function formatFaults(faults: readonly Fault[] = []): readonly string[] {
  const lines = faults.flatMap((fault) => [
    `  ! ${fault.what}`,
    `    ${fault.next}`,
    `    if this is intended, add  ${formatAcceptanceEntry(fault)}  to the list "acceptWarnings" in lab.yaml`,
  ])
  return lines.length === 0 ? [] : ['not working:', ...lines.map(sanitizeForDisplay)]
}
