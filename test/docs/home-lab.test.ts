/** Follows docs/home-lab.md from `init` on. test/demo/home-lab.test.ts deploys the result. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'
import { readPage, applyExample, listYamlBlocks } from './manual.ts'
import { quorate } from './typing.ts'

const page = 'docs/home-lab.md'
const folder = createTempFolder()
const here = process.cwd()

function readLabValues(lab: string) {
  const paths = readdirSync(lab, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.yaml'))
  return Object.fromEntries(paths.map((path) => [path, parse(readFileSync(join(lab, path), 'utf8'))]))
}

test.after(() => {
  process.chdir(here)
})

test('each stage passes check without a warning, and the last one gives the files in docs/examples/home', async () => {
  const [, options = ''] = /quorate init \.\.\/home (.*)/.exec(readPage(page)) ?? []
  const init = await quorate(['init', join(folder, 'home'), ...options.split(' ')])
  assert.is(init.exit, 0, init.said)
  process.chdir(join(folder, 'home'))
  for (const block of listYamlBlocks(page)) {
    applyExample(block)
    const { said } = await quorate(['check'])
    assert.match(said, '; no problems', `${block}\n${said}`)
  }
  assert.equal(readLabValues('lab'), readLabValues(join(repositoryRoot, 'docs/examples/home')))
})

test.run()
