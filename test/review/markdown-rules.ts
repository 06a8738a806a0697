/** Rules for all Markdown that quorate writes for GitHub, whatever text it contains. */
import * as assert from 'uvu/assert'

/**
 * Returns the body without code fences and code spans, which is the part that Markdown, HTML and GitHub interpret.
 * Throws if a fence is not closed.
 */
function stripCode(body: string): string {
  const seen: string[] = []
  let open = ''
  for (const line of body.split('\n')) {
    const ticks = /^`{3,}/.exec(line)?.[0] ?? ''
    if (open !== '') {
      if (ticks.length >= open.length && line === ticks) open = ''
    } else if (ticks !== '' && !line.slice(ticks.length).includes('`')) open = ticks
    else seen.push(line.replaceAll(/(?<!`)(`+)(?!`).*?(?<!`)\1(?!`)/g, ''))
  }
  assert.is(open, '', 'a fence is open at the end')
  return seen.join('\n')
}

/**
 * Throws if embedded text could escape from its markup, hide content or mention a user, or if the body is longer than
 * `maxLength`.
 */
export function assertSafeMarkdown(body: string, maxLength: number): void {
  assert.ok(body.length <= maxLength, `${body.length} characters`)
  assert.not.match(body, /\p{Cs}/u, 'a character is halved')
  assert.not.match(body, /[\u0000-\u0008\u000b-\u001f\u202e\u200b\u2028\u3164\r]/)
  const prose = stripCode(body)
  assert.not.match(prose, /`|@|evil|script|someone|alert|[^#&]#\d/)
  assert.is(prose.match(/<details>/g)?.length, prose.match(/<\/details>/g)?.length, 'a click is open at the end')
  assert.is(prose.match(/<!--/g)?.length, prose.match(/-->/g)?.length)
  assert.is(prose.match(/^### /gm)?.length, 1, 'one verdict')
  // Every row of a table must have as many cells as its header.
  for (const [table] of prose.matchAll(/(?:^\|.*\n)+/gm)) {
    const cells = table
      .trimEnd()
      .split('\n')
      .map((row) => row.split('|').length)
    assert.is(new Set(cells).size, 1, table)
  }
}
