/** Checks the manual without hosts: links, command names and options. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { documents, readPage, testedElsewhere, typedPages } from './manual.ts'
import { quorate, stepsOf } from './typing.ts'

test('every sh block in the manual is run by a test', () => {
  // Pages that have their own test.
  const known = [
    ...typedPages,
    'docs/add-a-service.md',
    'docs/other-ci.md',
    'docs/quorum-lost.md',
    'docs/rebuild.md',
    'docs/web-interface.md',
  ]
  const others = documents.filter((path) => !known.includes(path)).flatMap((path) => stepsOf(readPage(path)))
  const unknown = others.filter(({ line }) => testedElsewhere[line] === undefined)
  assert.equal(unknown, [])
  for (const path of typedPages) assert.ok(stepsOf(readPage(path)).length > 0, `the search finds no command in ${path}`)
  const gone = Object.values(testedElsewhere).filter((path) => !existsSync(join(repositoryRoot, path)))
  assert.equal(gone, [])
})

test('the README has a link to every page', () => {
  const linked = new Set([...readPage('README.md').matchAll(/\]\((docs\/[\w-]+\.md)\)/g)].map(([, path]) => path))
  const missing = documents.filter((path) => path.startsWith('docs/') && !linked.has(path))
  assert.equal(missing, [])
})

/** Returns the anchor that GitHub generates for a heading. */
const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w\s-]/g, '')
    .replaceAll(' ', '-')

const listAnchors = (path: string) =>
  [...readPage(path).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => anchorOf(heading))

test('every link points to an existing file and heading', () => {
  const broken: string[] = []
  let links = 0
  for (const path of documents) {
    for (const [link, to = '', anchor] of readPage(path).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)]+))?\)/g)) {
      links += 1
      const target = to === '' ? path : join(dirname(path), to)
      const exists = existsSync(join(repositoryRoot, target))
      if (!exists || (anchor !== undefined && !listAnchors(target).includes(anchor))) broken.push(`${path}: ${link}`)
    }
  }
  assert.ok(links > 200, `the search finds only ${links} links`)
  assert.equal(broken, [])
})

test('every command and option that the manual mentions exists', async () => {
  const helps = new Map<string, string>()
  const wrong: string[] = []
  for (const path of documents) {
    for (const [code, , words = ''] of readPage(path).matchAll(
      /(`|^ *\$ )(?:[^`\n]*[|&] )?npx --no-install quorate ([a-z][^`\n|&]*)/gm,
    )) {
      const [verb = '', next = ''] = words.split(' ')
      const name = verb === 'secrets' ? `${verb} ${next}` : verb
      if (!helps.has(name)) helps.set(name, (await quorate([...name.split(' '), '--help'])).said)
      const help = helps.get(name) ?? ''
      const options = words.match(/--[a-z-]+/g) ?? []
      if (!help.startsWith(`Usage: quorate ${name} `) || options.some((option) => !help.includes(option)))
        wrong.push(`${path}: ${code}`)
    }
  }
  assert.ok(helps.size > 5, 'the rule finds what it is for')
  assert.equal(wrong, [])
})

test('docs/commands.md lists every command, and marks those that have --apply', async () => {
  const listed = [...readPage('docs/commands.md').matchAll(/^- `([a-z-]+)`(\\\*)?:/gm)]
  const { said } = await quorate(['--help'])
  const commands = [...said.matchAll(/^ {2}([a-z][a-z-]+) /gm)].map(([, name = '']) => name)
  assert.equal(listed.map(([, name = '']) => name).toSorted(), commands.filter((name) => name !== 'help').toSorted())
  for (const [, name = '', mark] of listed)
    assert.is(/^ +--apply /m.test((await quorate([name, '--help'])).said), mark !== undefined, name)
})

test.run()
