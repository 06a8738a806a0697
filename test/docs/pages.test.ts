/** Checks the manual without hosts: links, command names and options. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { documents, typedPages } from './documents.ts'
import { importPage, readPage, rentedLabPage, rentedPage, testedElsewhere } from './manual.ts'
import { quorate, stepsOf } from './typing.ts'

test('every sh block in the manual is run by a test', () => {
  // Pages that have their own test.
  const known = [
    ...typedPages,
    importPage,
    rentedPage,
    rentedLabPage,
    'docs/contributing/add-a-service.md',
    'docs/operate/other-ci.md',
    'docs/repair/lost-node-or-lab.md',
  ]
  const others = documents.filter((path) => !known.includes(path)).flatMap((path) => stepsOf(readPage(path)))
  const unknown = others.filter(({ line }) => testedElsewhere[line] === undefined)
  assert.equal(unknown, [])
  for (const path of typedPages) assert.ok(stepsOf(readPage(path)).length > 0, `the search finds no command in ${path}`)
  const gone = Object.values(testedElsewhere).filter((path) => !existsSync(join(repositoryRoot, path)))
  assert.equal(gone, [])
})

const index = 'docs/README.md'

const listLinkedPages = (page: string) =>
  [...readPage(page).matchAll(/\]\(([\w/-]+\.md)\)/g)].map(([, path = '']) => join(dirname(page), path))

test('the index links to every page, and the index of the keys to their pages', () => {
  const keys = listLinkedPages('docs/reference/keys/README.md')
  const linked = new Set([index, ...listLinkedPages(index), ...keys])
  const missing = documents.filter((path) => path.startsWith('docs/') && !linked.has(path))
  assert.equal(missing, [])
  assert.ok(listLinkedPages('README.md').includes(index))
})

// "upgrade" leaves a lab's README alone.
test('the changelog has a link for each page that the READMEs of existing labs name', () => {
  const names = 'getting-started github import other-ci pull-requests quorum-lost secrets troubleshooting updates'
  for (const name of names.split(' ')) assert.match(readPage('CHANGELOG.md'), `[${name}.md](`)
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

/** A path below docs/ with its `#anchor`, or with headings as in `"A" and "B" in quorate's PATH` and `PATH, "A"`. */
const manualReference =
  /((?:"[^"\n]+" (?:and|in) )*)(?:quorate\\?'s |quorate\/|(?<![\w/.-]))(docs\/[\w/-]+(?:\.\w+)?)(?:#([\w-]+)|(, "[^"\n]+"))?/g

test('every page and heading that the code or a workflow names exists', () => {
  const broken: string[] = []
  let references = 0
  for (const { path, text } of ['scripts', 'renderers', '.github'].flatMap((folder) => readSourceTree(folder))) {
    for (const [reference, before = '', page = '', anchor, after = ''] of text.matchAll(manualReference)) {
      references += 1
      const anchors = (`${before}${after}`.match(/"[^"]+"/g) ?? []).map(anchorOf)
      if (anchor !== undefined) anchors.push(anchor)
      if (!existsSync(join(repositoryRoot, page)) || anchors.some((each) => !listAnchors(page).includes(each)))
        broken.push(`${path}: ${reference}`)
    }
  }
  assert.ok(references > 10, `the search finds only ${references} references`)
  assert.equal(broken, [])
})

test('every command and option that the manual mentions exists', async () => {
  const helps = new Map<string, string>()
  const wrong: string[] = []
  for (const path of documents) {
    for (const [code, , words = ''] of readPage(path).matchAll(
      /(`(?! )|^ *\$ )(?:[^`\n]*[|&] )?(?:npx --no-install )?quorate ([a-z][^`\n|&]*)/gm,
    )) {
      const [verb = '', next = ''] = words.split(' ')
      const name = ['secrets', 'maintenance'].includes(verb) && /^[a-z]/.test(next) ? `${verb} ${next}` : verb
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

test.run()
