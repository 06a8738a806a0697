import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { writeDocsSiteAtomically } from '../../scripts/lib/site/write-site.ts'
import { expectFailureMessage } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'

const test = suite<{ folder: string; out: string }>('writing a site')
test.before.each((context) => {
  context.folder = createTempFolder()
  context.out = join(context.folder, 'deep', 'out')
})

const index = { file: 'index.html', text: 'new' }

test('rewriting a site removes obsolete pages, and leaves no temporary folder', async ({ out }) => {
  await writeDocsSiteAtomically(
    [
      { file: 'index.html', text: 'old' },
      { file: 'host-a.html', text: 'old' },
    ],
    out,
  )
  await writeDocsSiteAtomically([index], out)
  assert.equal((await readdir(out)).toSorted(), ['.quorate-site.json', 'index.html'])
  assert.is(await readFile(join(out, 'index.html'), 'utf8'), 'new')
  assert.equal(await readdir(join(out, '..')), ['out'])
})

test('a folder that contains other files is refused and left unchanged', async ({ folder, out }) => {
  await writeFile(join(folder, 'letter.txt'), 'mine')
  assert.match(await expectFailureMessage(writeDocsSiteAtomically([index], folder)), /letter\.txt/)
  assert.match(await expectFailureMessage(writeDocsSiteAtomically([index], join(folder, 'letter.txt'))), 'EEXIST')
  assert.equal(await readdir(folder), ['letter.txt'])
  await writeDocsSiteAtomically([index], out)
  await writeFile(join(out, 'CNAME'), 'lab.example.com')
  assert.match(await expectFailureMessage(writeDocsSiteAtomically([{ ...index, text: 'newer' }], out)), /"CNAME"/)
  assert.is(await readFile(join(out, 'index.html'), 'utf8'), 'new')
})

test('a forged marker file cannot cause anything except pages to be removed', async ({ out }) => {
  for (const [name, make] of [
    ['index.html', (path: string) => mkdir(path)],
    ['a.html', (path: string) => symlink('/', path)],
    ['letter.txt', (path: string) => writeFile(path, 'mine')],
  ] as const) {
    await rm(out, { recursive: true, force: true })
    await mkdir(out, { recursive: true })
    await make(join(out, name))
    await writeFile(join(out, '.quorate-site.json'), JSON.stringify({ format: 1, files: [name, 3] }))
    assert.match(await expectFailureMessage(writeDocsSiteAtomically([index], out)), name)
  }
  await rm(out, { recursive: true })
  await mkdir(out)
  await writeFile(join(out, '.quorate-site.json'), 'no JSON')
  await writeFile(join(out, 'index.html'), 'mine')
  assert.match(await expectFailureMessage(writeDocsSiteAtomically([index], out)), 'index.html')
})

test('the old site stays if writing fails', async ({ out }) => {
  await writeDocsSiteAtomically([index], out)
  const tooLong = { file: `${'a'.repeat(300)}.html`, text: '' }
  assert.match(
    await expectFailureMessage(writeDocsSiteAtomically([{ ...index, text: 'newer' }, tooLong], out)),
    'ENAMETOOLONG',
  )
  assert.is(await readFile(join(out, 'index.html'), 'utf8'), 'new')
  assert.equal(await readdir(join(out, '..')), ['out'])
})

test('a page name that points outside the folder is refused', async ({ out }) => {
  for (const file of ['../index.html', '/etc/a.html', 'a/b.html', '.html', 'javascript:alert(1)']) {
    await writeDocsSiteAtomically([{ file, text: '' }], out).then(
      () => assert.unreachable(file),
      (error: Error) => assert.match(error.message, 'not a valid page name'),
    )
  }
})

test.run()
