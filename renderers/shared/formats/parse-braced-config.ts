/** Parses configuration files with sections in braces, such as corosync.conf(5) and keepalived.conf(5). */

export interface BracedConfigStatement {
  /**
   * The statement with normalized white space, such as "virtual_router_id 10". For a section, the text before the
   * opening brace.
   */
  readonly text: string
  /** The 1-based line number. */
  readonly line: number
  /** The statements inside a section, or null for a simple statement. */
  readonly body: readonly BracedConfigStatement[] | null
}

/**
 * Returns all statements in order. `comments` matches the start of a comment, which runs to the end of the line. An
 * unclosed section ends at the end of the text.
 */
export function parseBracedConfig(text: string, comments: RegExp): readonly BracedConfigStatement[] {
  const stack: BracedConfigStatement[][] = [[]]
  for (const [index, rawLine] of text.split('\n').entries()) {
    const commentStart = rawLine.search(comments)
    const pieces = (commentStart === -1 ? rawLine : rawLine.slice(0, commentStart)).split(/([{}])/)
    for (const piece of pieces.map((part) => part.trim().replaceAll(/\s+/g, ' '))) {
      const current = stack.at(-1) ?? []
      if (piece === '{') {
        const header = current.at(-1)?.body === null ? current.pop() : undefined
        const body: BracedConfigStatement[] = []
        current.push({ text: header?.text ?? '', line: header?.line ?? index + 1, body })
        stack.push(body)
      } else if (piece === '}') {
        if (stack.length > 1) stack.pop()
      } else if (piece !== '') current.push({ text: piece, line: index + 1, body: null })
    }
  }
  return stack[0] ?? []
}

/** Returns the sections whose header starts with the word `name`. */
export function findBracedConfigSections(statements: readonly BracedConfigStatement[], name: string) {
  return statements.flatMap(({ text, line, body }) =>
    body !== null && text.split(' ')[0] === name ? [{ text, line, body }] : [],
  )
}
