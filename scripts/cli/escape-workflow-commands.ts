/**
 * The GitHub Actions runner parses a job's log for commands: "::name::" at the start of a line, and "##[name]"
 * anywhere.
 */

/**
 * Escapes all workflow commands except group and endgroup, which quorate prints itself. Commit subjects and file
 * contents can contain arbitrary text. A JSON document still parses to the same value.
 */
export function escapeWorkflowCommands(text: string): string {
  if (text.startsWith('{')) return text.replaceAll('##[', String.raw`##\u005b`)
  return text.replaceAll('##[', '## [').replaceAll(/^(\s*):(?=:(?!(?:end)?group::))/gm, '$1: ')
}
