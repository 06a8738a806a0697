/** Files whose sections stand between braces, as running hosts have them: corosync.conf(5), keepalived.conf(5). */

export interface Statement {
  /** White space made plain: "virtual_router_id 10". Of a section, what stands before its brace. */
  readonly text: string
  /** From 1. */
  readonly line: number
  /** What is in the section; null for a statement without one. */
  readonly body: readonly Statement[] | null
}

/** Every statement, in order. `comments`: what begins one, up to the end of its line. What nothing closed ends with the text. */
export function statementsIn(text: string, comments: RegExp): readonly Statement[] {
  const open: Statement[][] = [[]]
  for (const [index, whole] of text.split('\n').entries()) {
    const from = whole.search(comments)
    const pieces = (from === -1 ? whole : whole.slice(0, from)).split(/([{}])/)
    for (const piece of pieces.map((one) => one.trim().replaceAll(/\s+/g, ' '))) {
      const here = open.at(-1) ?? []
      if (piece === '{') {
        const before = here.at(-1)?.body === null ? here.pop() : undefined
        const body: Statement[] = []
        here.push({ text: before?.text ?? '', line: before?.line ?? index + 1, body })
        open.push(body)
      } else if (piece === '}') {
        if (open.length > 1) open.pop()
      } else if (piece !== '') here.push({ text: piece, line: index + 1, body: null })
    }
  }
  return open[0] ?? []
}

/** The sections of a name, whatever else stands before their brace. */
export function sectionsIn(statements: readonly Statement[], name: string) {
  return statements.flatMap(({ text, line, body }) =>
    body !== null && text.split(' ')[0] === name ? [{ text, line, body }] : [],
  )
}
