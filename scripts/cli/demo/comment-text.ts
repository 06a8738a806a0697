/** Shows a pull request's comment on a terminal, roughly as GitHub does before a reader opens its folded sections. */
import type { Paint } from '../../lib/review/text/paint.ts'
import { wrapLine } from '../../lib/wrap-lines.ts'

/** A folded section that contains no other. */
const innermostSection = /<details><summary>(.*?)<\/summary>(?:(?!<details>)[^])*?<\/details>/

/** Ends with a newline. */
export function formatCommentForTerminal(markdown: string, paint: Paint, columns: number): string {
  let text = markdown.replaceAll(/^<!--.*-->$/gm, '').replaceAll(/^```\w*$/gm, '')
  while (innermostSection.test(text)) text = text.replace(innermostSection, '▸ $1')

  const lines = text.split(/\n|<br>/).filter((line) => line !== '')
  const wrapped = lines.flatMap((line) => wrapLine(formatLine(line, paint), columns - 2, 2).split('\n'))
  return wrapped.map((line) => `${paint('dim', '│')} ${line}\n`).join('')
}

function formatLine(line: string, paint: Paint): string {
  // The verdict is followed by the commits.
  const heading = /^#+ (.*?)(?: &nbsp; .*)?$/.exec(line)?.[1]
  if (heading !== undefined) return paint('bold', heading)
  return line
    .replace(/^- (?! )/, '• ')
    .replaceAll(' &nbsp;', '')
    .replaceAll(/\*\*(.+?)\*\*/g, (_, words: string) => paint('bold', words))
    .replaceAll(/`(.+?)`/g, (_, code: string) => paint('cyan', code))
}
