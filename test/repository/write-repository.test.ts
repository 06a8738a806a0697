import { execFileSync } from 'node:child_process'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { writeNewLabRepository } from '../../scripts/lib/repository/write-repository.ts'
import { expectFailureMessage } from '../tools/failure-of.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('writing a repository')

const files = { 'a.txt': 'a', '.hidden/deep/b.txt': 'b' }
const names = async (folder: string) => (await readdir(folder)).toSorted()

function refusedFor(folder: string, wanted: Readonly<Record<string, string>> = files) {
  return expectFailureMessage(writeNewLabRepository(folder, wanted))
}

test('a new folder is made with all files and a git repository on "main", and nothing beside it', async ({
  folder,
}) => {
  const made = join(folder, 'deep', 'lab')
  assert.is(await writeNewLabRepository(made, files), 'begun')
  assert.equal(await names(made), ['.git', '.hidden', 'a.txt'])
  assert.is(await readFile(join(made, '.hidden/deep/b.txt'), 'utf8'), 'b')
  assert.is(await readFile(join(made, '.git/HEAD'), 'utf8'), 'ref: refs/heads/main\n')
  assert.equal(await names(join(folder, 'deep')), ['lab'])
})

test('a folder that somebody stands in stays the same one, and a repository in it stays as it is', async ({
  folder,
}) => {
  execFileSync('git', ['init', '--quiet', '--initial-branch=trunk', folder])
  const process = execFileSync('stat', ['--format=%i', folder], { encoding: 'utf8' })
  assert.is(await writeNewLabRepository(folder, files), 'there')
  assert.equal(await names(folder), ['.git', '.hidden', 'a.txt'])
  assert.is(await readFile(join(folder, '.git/HEAD'), 'utf8'), 'ref: refs/heads/trunk\n')
  assert.is(execFileSync('stat', ['--format=%i', folder], { encoding: 'utf8' }), process)
})

test('inside of another repository none is begun', async ({ folder }) => {
  execFileSync('git', ['init', '--quiet', folder])
  assert.is(await writeNewLabRepository(join(folder, 'lab'), files), 'there')
  assert.equal(await names(join(folder, 'lab')), ['.hidden', 'a.txt'])
})

test('a folder that holds anything, and a file, are left as they are', async ({ folder }) => {
  await writeFile(join(folder, 'letter.txt'), 'mine')
  assert.match(await refusedFor(folder), /contains "letter\.txt".*nothing was written.*new or empty folder/)
  assert.match(await refusedFor(join(folder, 'letter.txt')), 'ENOTDIR')
  assert.equal(await names(folder), ['letter.txt'])
  assert.is(await readFile(join(folder, 'letter.txt'), 'utf8'), 'mine')
})

test('where writing fails halfway, no half is left, in a new folder nor in an empty one', async ({ folder }) => {
  const impossible = { 'a.txt': 'a', 'a.txt/b': 'b' }
  assert.match(await refusedFor(join(folder, 'new'), impossible), 'cannot be written')
  assert.equal(await names(folder), [])
  const empty = join(folder, 'empty')
  await mkdir(empty)
  assert.match(await refusedFor(empty, impossible), 'cannot be written')
  assert.equal(await names(empty), [])
})

test.run()
