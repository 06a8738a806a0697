/** Formats the applications for `status`, one line each. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { ApplicationStatus } from '../../procedures/status/applications.ts'

export function formatApplications(applications: readonly ApplicationStatus[] = []): readonly string[] {
  const rows = applications.map(({ name, host, state }) => [name, host, state.replace('-', ' ')])
  const widths = [0, 1, 2].map((column) => Math.max(...rows.map((row) => row[column]!.length)))
  const lines = applications.map(({ images }, index) => {
    const cells = rows[index]!.map((cell, column) => cell.padEnd(widths[column]!))
    return sanitizeForDisplay(`  ${[...cells, images.map(shortenDigest).join(', ')].join('  ')}`)
  })
  return lines.length === 0 ? [] : ['applications:', ...lines]
}

/** As long as the IDs that Docker prints. The JSON document has the whole digest. */
function shortenDigest(image: string): string {
  return image.replace(/(@sha256:[\da-f]{12})[\da-f]+$/, '$1…')
}
