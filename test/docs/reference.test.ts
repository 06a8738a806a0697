/** The generated pages of the manual match the schemas and the command line. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { exitCodesByCommand, generalExitCodes } from '../../scripts/build/reference/exit-codes.ts'
import { generateReferencePages, keyPagesFolder } from '../../scripts/build/reference/pages.ts'
import { failureCodeDescriptions } from '../../scripts/lib/failure-codes.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { readPage } from './manual.ts'
import { quorate } from './typing.ts'

const pages = generateReferencePages()
const commandsPage = pages.get('docs/reference/commands.md') ?? ''

const findAll = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, found = '']) => found).toSorted()

test('every generated page is up to date (npm run schema)', () => {
  assert.ok(pages.has(`${keyPagesFolder}/haproxy.md`), 'each service has a page')
  for (const [path, text] of pages) assert.fixture(readPage(path), text, `${path} is stale: run "npm run schema"`)
})

test('no page is left of a service that does not exist', () => {
  const paths = readdirSync(join(repositoryRoot, keyPagesFolder)).map((name) => `${keyPagesFolder}/${name}`)
  const leftovers = paths.filter((path) => !pages.has(path))
  assert.equal(leftovers, [])
})

test('the reference lists every command of --help', async () => {
  const { said } = await quorate(['--help'])
  assert.equal(findAll(commandsPage, /^### quorate (.+)$/gm), findAll(said, /^ {2}([a-z][a-z-]+) {2}/gm))
})

test("each command's section has its example, its exit codes and exactly its options", async () => {
  const sections = commandsPage.split(/^#+ /m)
  const findSection = (heading: string) => sections.find((text) => text.startsWith(`${heading}\n`)) ?? ''
  for (const name of Object.keys(exitCodesByCommand)) {
    const section = findSection(`quorate ${name}`)
    const { said } = await quorate([...name.split(' '), '--help'])
    assert.match(section, `$ quorate ${name}`)
    assert.match(section, '\n| 0 | ')
    assert.equal(
      findAll(findSection('Common options') + section, /^\| `(?:-\w, )?(--[a-z-]+)/gm),
      findAll(said, /^ {2}(?:-\w, )?(--[a-z-]+)/gm),
      name,
    )
  }
})

test('every failure code beside an exit code exists', () => {
  const lists = findAll(JSON.stringify([generalExitCodes, exitCodesByCommand]), /\((`[^)]+`)\)/g)
  const codes = findAll(lists.join(' '), /`([^`]+)`/g)
  assert.ok(codes.includes('files-drifted'), 'the search finds codes')
  const unknown = codes.filter((code) => !Object.hasOwn(failureCodeDescriptions, code))
  assert.equal(unknown, [])
})

test.run()
