/** Checks the home lab that docs/examples/home-lab.md describes. test/demo/home-lab.test.ts deploys it. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { applyMergePatch } from '../settings/lab-files.ts'
import { createTempFolder } from '../tools/folders.ts'
import { readPage } from './manual.ts'
import { quorate } from './typing.ts'

const example = join(repositoryRoot, 'docs/examples/home')

function readLabValues(lab: string) {
  const paths = readdirSync(lab, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.yaml'))
  return Object.fromEntries(paths.map((path) => [path, parse(readFileSync(join(lab, path), 'utf8'))]))
}

test('the home lab passes check without a warning', async () => {
  assert.match((await quorate(['check', '--lab', example])).said, '; no problems')
})

test('the home lab only adds to what its init command writes', async () => {
  const [, options = ''] = /quorate init \.\.\/home (.*)/.exec(readPage('docs/examples/home-lab.md')) ?? []
  const repository = join(createTempFolder(), 'home')
  const init = await quorate(['init', repository, ...options.split(' ')])
  assert.is(init.exit, 0, init.said)
  // The example guests are commented out.
  const written = Object.entries(readLabValues(join(repository, 'lab'))).filter(([, value]) => value !== null)
  assert.equal(applyMergePatch(readLabValues(example), Object.fromEntries(written)), readLabValues(example))
})

test.run()
