/**
 * Warns if a pull request changes code or trusted keys, and names the files. The reader has to know this, because that
 * code produced the rest of the review.
 */
import { isKnownHostsOrSopsConfig } from '../../bundle/revisions/code-changes.ts'
import { formatTruncationNote } from './size-limits.ts'
import { truncatedMarkdownCodeSpan } from './markdown.ts'

const maxPathChars = 200

const warnings = {
  trust: '**This changes which keys are trusted**: the pinned SSH host keys, or the keys that can decrypt the secrets.',
  code: '**This changes code** that generated this review and that runs with access to your keys during a deployment. Review that code before you trust the rest of this comment.',
}

/**
 * Returns at most `maxChars` characters, or an empty string if no code and no trusted keys change. `artifactHint` is
 * Markdown that says where the full list is.
 */
export function pullRequestCodeChangeWarning(paths: readonly string[], maxChars: number, artifactHint: string): string {
  const trust = warningBlock(warnings.trust, paths.filter(isKnownHostsOrSopsConfig), maxChars / 2, artifactHint)
  const all = [
    trust,
    warningBlock(
      warnings.code,
      paths.filter((path) => !isKnownHostsOrSopsConfig(path)),
      maxChars - trust.length,
      artifactHint,
    ),
  ]
  return all.filter((text) => text !== '').join('\n\n')
}

function warningBlock(warning: string, paths: readonly string[], maxChars: number, artifactHint: string): string {
  if (paths.length === 0) return ''
  const names: string[] = []
  let used = warning.length + 500
  for (const path of paths) {
    const name = truncatedMarkdownCodeSpan(path, maxPathChars)
    used += name.length + 3
    if (used > maxChars && names.length > 0) break
    names.push(name)
  }
  const omitted = paths.length - names.length
  const more = omitted === 0 ? '' : ` ${formatTruncationNote(omitted, 'file', artifactHint)}`
  return `> ⚠️ ${warning}\n> ${names.join(' · ')}${more}`
}
