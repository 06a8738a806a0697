/** What a program prints into the log of a GitHub workflow, GitHub's runner reads for commands: "::name::" at the beginning of a line, "##[name]" anywhere in it. */

/**
 * The text without any but those that fold lines, which are quorate's own: a commit's subject, or a line of a file, may say anything. A document in JSON
 * still means the same.
 */
export function unobeyed(text: string): string {
  if (text.startsWith('{')) return text.replaceAll('##[', String.raw`##\u005b`)
  return text.replaceAll('##[', '## [').replaceAll(/^(\s*):(?=:(?!(?:end)?group::))/gm, '$1: ')
}
