/**
 * Compares the files that each service renders with renderers/<service>/golden/<lab>.txt. QUORATE_UPDATE_GOLDENS=1
 * rewrites the golden files.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { createTwoFilesPatch } from 'diff'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatWithPlaceholders } from '../../scripts/lib/bundle/text.ts'
import { renderers } from '../../renderers/index.ts'
import type { Lab, Renderer } from '../../renderers/renderer.ts'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { formatTextArchive, parseTextArchive } from '../tools/text-archive.ts'
import { labFolders, loadTestLab } from './lab-folder.ts'

const isUpdating = process.env['QUORATE_UPDATE_GOLDENS'] === '1'
const scripts = readSourceTree('renderers', /\.(sh|py)$/).map(
  ({ path, text }) => [path.slice('renderers/'.length), text] as const,
)
const goldenPaths = new Set<string>()

for (const name of Object.keys(labFolders) as (keyof typeof labFolders)[]) {
  const lab = await loadTestLab(name)
  for (const renderer of renderers) {
    const files = rendered(renderer, lab)
    if (files.size === 0) continue
    const goldenPath = `renderers/${renderer.service}/golden/${name}.txt`
    goldenPaths.add(goldenPath)
    test(`the ${renderer.service} files of the lab "${name}" match the golden files`, () => {
      if (isUpdating) writeGolden(goldenPath, files)
      const diff = diffFiles(readGolden(goldenPath), files)
      assert.ok(
        diff === '',
        `the rendered files differ from ${goldenPath}; QUORATE_UPDATE_GOLDENS=1 rewrites it:\n${diff}`,
      )
    })
    test(`every file of ${renderer.service} in the lab "${name}" ends with a newline and has a path and mode that a host accepts`, () => {
      for (const file of filesOf(renderer, lab)) {
        const at = `${file.host}:${file.path}`
        assert.match(file.path, /^(?:\/[A-Za-z0-9._@:+-]+)+$/, at)
        assert.match(file.mode, /^0[0-7]{3}$/, at)
        assert.ok(file.shown.endsWith('\n'), at)
        assert.not.match(file.shown, /[\ue000\ue001]|undefined|\[object/, at)
        assert.not.match(file.shown, /[ \t]$/m, `${at} has white space at the end of a line`)
      }
    })
  }
}

test('no golden file is left over from a lab in which its service renders nothing', () => {
  const listLeftovers = () =>
    readSourceTree('renderers', /\/golden\//).flatMap(({ path }) => (goldenPaths.has(path) ? [] : [path]))
  if (isUpdating) for (const path of listLeftovers()) rmSync(join(repositoryRoot, path))
  assert.equal(listLeftovers(), [])
})

test('a changed lab no longer matches its golden file', async () => {
  const [renderer] = renderers.filter((one) => one.service === 'dnsmasq')
  assert.ok(renderer)
  const lab = await loadTestLab('example')
  const files = rendered(renderer, { ...lab, domain: 'other.example' })
  const diff = diffFiles(readGolden('renderers/dnsmasq/golden/example.txt'), files)
  assert.match(diff, '+++ dns1/etc/dnsmasq.conf')
  assert.match(diff, /^\+.*other\.example/m)
})

test('a file is listed as a copied script only if it is an exact copy of source scripts', () => {
  const [[first, firstText] = ['', ''], [second, secondText] = ['', '']] = scripts
  assert.equal(findSourceScripts(firstText + secondText), [first, second])
  for (const text of ['', `${firstText}\n`, firstText.slice(0, -1)]) assert.is(findSourceScripts(text), null)
})

function filesOf(renderer: Renderer, lab: Lab) {
  return Object.entries(renderer.settings(lab)).flatMap(([host, settings]) =>
    renderer
      .parts(host, settings)
      .flatMap((part) => part.files.map((file) => ({ ...file, host, shown: formatWithPlaceholders(file.text) }))),
  )
}

/** Maps HOST/PATH to the text. Files that only consist of static scripts are listed under "copied scripts" instead. */
function rendered(renderer: Renderer, lab: Lab): Map<string, string> {
  const texts: [string, string][] = []
  const copies: string[] = []
  for (const { host, path, shown } of filesOf(renderer, lab)) {
    const sources = findSourceScripts(shown)
    if (sources === null) texts.push([`${host}${path}`, shown])
    else copies.push(`${host}${path} = ${sources.join(' + ')}\n`)
  }
  const files = new Map(texts.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  if (copies.length > 0) files.set('copied scripts', copies.toSorted().join(''))
  return files
}

/** The scripts below renderers/ that add up to exactly this text, or null. */
function findSourceScripts(text: string): readonly string[] | null {
  const [path, script] = scripts.find(([, source]) => source !== '' && text.startsWith(source)) ?? []
  if (path === undefined || script === undefined) return null
  const rest = text === script ? [] : findSourceScripts(text.slice(script.length))
  return rest === null ? null : [path, ...rest]
}

function readGolden(path: string): Map<string, string> {
  const file = join(repositoryRoot, path)
  return parseTextArchive(existsSync(file) ? readFileSync(file, 'utf8') : '', path)
}

function writeGolden(path: string, files: ReadonlyMap<string, string>): void {
  mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true })
  writeFileSync(join(repositoryRoot, path), formatTextArchive(files))
}

/** A unified diff of each file that differs, or that only one side has. */
function diffFiles(golden: ReadonlyMap<string, string>, files: ReadonlyMap<string, string>): string {
  return [...new Set([...golden.keys(), ...files.keys()])]
    .filter((path) => golden.get(path) !== files.get(path))
    .map((path) => createTwoFilesPatch(path, path, golden.get(path) ?? '', files.get(path) ?? ''))
    .join('\n')
}

test.run()
