import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatCommentForTerminal } from '../../scripts/cli/demo/comment-text.ts'
import { collapsedSection, joinBlocks } from '../../scripts/lib/review/markdown/markdown.ts'
import { noPaint } from '../../scripts/lib/review/text/paint.ts'

test('a terminal shows a comment without its markup and the content of its folded sections', () => {
  const comment = joinBlocks([
    '<!-- marker -->\n### Verdict. &nbsp; `a1b2c3d`',
    '- **1** a step that runs `a command` on a host',
    collapsedSection('Outer', joinBlocks(['hidden', collapsedSection('Inner', 'hidden'), 'hidden'])),
    '**host** &nbsp; `/etc/motd`\n```diff\n-  old\n+  new\n```',
    collapsedSection('Files', 'hidden'),
  ])
  assert.equal(formatCommentForTerminal(comment, noPaint, 34).split('\n'), [
    '│ Verdict.',
    '│ • 1 a step that runs a command',
    '│   on a host',
    '│ ▸ Outer',
    '│ host /etc/motd',
    '│ -  old',
    '│ +  new',
    '│ ▸ Files',
    '',
  ])
})

test.run()
