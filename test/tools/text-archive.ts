/**
 * Stores several files in one text, in the format that `head` prints: each file follows a heading "==> NAME <==", and
 * an empty line separates the files. A line that starts like a heading, or with a backslash, gets a backslash in front.
 * A missing final newline is marked as in a diff.
 */

const noFinalNewline = '\n\\ No newline at end of file\n'

export function formatTextArchive(files: ReadonlyMap<string, string>): string {
  const sections = [...files].map(([name, text]) => {
    const escaped = text.replaceAll(/(?<=^|\n)(?===> |\\)/g, '\\')
    return `==> ${name} <==\n${escaped}${text === '' || text.endsWith('\n') ? '' : noFinalNewline}`
  })
  return sections.join('\n')
}

/** Throws unless formatTextArchive would write the same text, so that no part of it is ignored. */
export function parseTextArchive(archive: string, path: string): Map<string, string> {
  const files = new Map<string, string>()
  const [, ...parts] = archive.split(/(?:^|\n)==> ([^\n]+) <==\n/)
  for (let index = 0; index < parts.length; index += 2) {
    const escaped = parts[index + 1]!.replace(noFinalNewline, '')
    files.set(parts[index]!, escaped.replaceAll(/(?<=^|\n)\\/g, ''))
  }
  if (formatTextArchive(files) !== archive)
    throw new Error(`${path} must start with "==> NAME <==", name no file twice, and have an empty line between files`)
  return files
}
