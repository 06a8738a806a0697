import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatTextArchive, parseTextArchive } from './text-archive.ts'

test('an archive has a heading for each file, and marks what would be ambiguous', () => {
  const files = new Map(Object.entries({ plain: 'one\n', empty: '', odd: '==> plain <==\n\\n\nend' }))
  assert.is(
    formatTextArchive(files),
    String.raw`==> plain <==
one

==> empty <==

==> odd <==
\==> plain <==
\\n
end
\ No newline at end of file
`,
  )
})

test('every text is read back from an archive unchanged', async () => {
  const piece = fc.constantFrom('\n', '\n', '\r', '\\', 'a', '==> ', '==> a <==\n', '\\ No newline at end of file\n')
  const texts = fc.array(fc.string({ unit: piece }), { maxLength: 4 })
  await fc.assert(
    fc.property(texts, (list) => {
      const files = list.map((text, index) => [`host/etc/${index}`, text] as const)
      assert.equal([...parseTextArchive(formatTextArchive(new Map(files)), 'a.txt')], files)
    }),
    { numRuns: 2000 },
  )
})

test('an archive is refused if it has text before the first heading, a name twice or no line between files', () => {
  for (const text of ['lost\n\n==> a <==\n', '==> a <==\n1\n\n==> a <==\n2\n', '==> a <==\n1\n==> b <==\n'])
    assert.throws(() => parseTextArchive(text, 'a.txt'), /^a\.txt must start with/)
})

test.run()
