/** Formats the applications for `status`, each with its copies and failed attempts. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import type { ApplicationStatus } from '../../procedures/status/applications.ts'

export function formatApplications(applications: readonly ApplicationStatus[] = []): readonly string[] {
  const rows = applications.map(({ name, host, state }) => [name, host, state.replace('-', ' ')])
  const widths = [0, 1, 2].map((column) => Math.max(...rows.map((row) => row[column]!.length)))
  const lines = applications.flatMap((application, index) => {
    const cells = rows[index]!.map((cell, column) => cell.padEnd(widths[column]!))
    const images = application.images.map(shortenDigest).join(', ')
    return [`  ${[...cells, images].join('  ')}`.trimEnd(), ...formatKeptData(application)].map(sanitizeForDisplay)
  })
  return lines.length === 0 ? [] : ['applications:', ...lines]
}

function formatKeptData({ copies, failedAttempts }: ApplicationStatus): readonly string[] {
  const format = (total: ApplicationStatus['copies'], singular: string, plural?: string) =>
    total === undefined ? [] : `${pluralize(total.ids.length, singular, plural)} (${formatGibibytes(total.kib * 1024)})`
  const kept = [format(copies, 'copy', 'copies'), format(failedAttempts, 'failed attempt')].flat()
  return kept.length === 0 ? [] : [`    keeps ${kept.join(' and ')}`]
}

/** As long as the IDs that Docker prints. The JSON document has the whole digest. */
function shortenDigest(image: string): string {
  return image.replace(/(@sha256:[\da-f]{12})[\da-f]+$/, '$1…')
}
