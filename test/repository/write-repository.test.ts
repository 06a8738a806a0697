import { execFileSync } from 'node:child_process'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { writeNewLabRepository } from '../../scripts/lib/repository/write-repository.ts'
import { expectFailureMessage } from '../tools/assert-refused.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('writing a repository')

const files = { 'a.txt': 'a', '.hidden/deep/b.txt': 'b' }
const names = async (folder: string) => (await readdir(folder)).toSorted()

function readRefusal(folder: string, wanted: Readonly<Record<string, string>> = files) {
  return expectFailureMessage(writeNewLabRepository(folder, wanted))
}

test('a new folder gets all files and a git repository on "main", and no temporary folder remains', async ({
  folder,
}) => {
  const made = join(folder, 'deep', 'lab')
  assert.is(await writeNewLabRepository(made, files), 'begun')
  assert.equal(await names(made), ['.git', '.hidden', 'a.txt'])
  assert.is(await readFile(join(made, '.hidden/deep/b.txt'), 'utf8'), 'b')
  assert.is(await readFile(join(made, '.git/HEAD'), 'utf8'), 'ref: refs/heads/main\n')
  assert.equal(await names(join(folder, 'deep')), ['lab'])
})

test('an existing folder keeps its inode and its git repository', async ({ folder }) => {
  execFileSync('git', ['init', '--quiet', '--initial-branch=trunk', folder])
  const inode = execFileSync('stat', ['--format=%i', folder], { encoding: 'utf8' })
  assert.is(await writeNewLabRepository(folder, files), 'there')
  assert.equal(await names(folder), ['.git', '.hidden', 'a.txt'])
  assert.is(await readFile(join(folder, '.git/HEAD'), 'utf8'), 'ref: refs/heads/trunk\n')
  assert.is(execFileSync('stat', ['--format=%i', folder], { encoding: 'utf8' }), inode)
})

test('no git repository is created inside another one', async ({ folder }) => {
  execFileSync('git', ['init', '--quiet', folder])
  assert.is(await writeNewLabRepository(join(folder, 'lab'), files), 'there')
  assert.equal(await names(join(folder, 'lab')), ['.hidden', 'a.txt'])
})

test('a non-empty folder or a file is refused and left unchanged', async ({ folder }) => {
  await writeFile(join(folder, 'letter.txt'), 'mine')
  assert.match(await readRefusal(folder), /contains "letter\.txt".*nothing was written.*new or empty folder/)
  assert.match(await readRefusal(join(folder, 'letter.txt')), 'ENOTDIR')
  assert.equal(await names(folder), ['letter.txt'])
  assert.is(await readFile(join(folder, 'letter.txt'), 'utf8'), 'mine')
})

test('a failed write leaves no partial files, in a new folder or in an empty one', async ({ folder }) => {
  const impossible = { 'a.txt': 'a', 'a.txt/b': 'b' }
  assert.match(await readRefusal(join(folder, 'new'), impossible), 'cannot be written')
  assert.equal(await names(folder), [])
  const empty = join(folder, 'empty')
  await mkdir(empty)
  assert.match(await readRefusal(empty, impossible), 'cannot be written')
  assert.equal(await names(empty), [])
})

test.run()
