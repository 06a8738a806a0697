import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import {
  parseAndValidateLab,
  maxLabFiles,
  maxLabHosts,
  checkLabSizeLimits,
} from '../../scripts/lib/definition/definition.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'

const lab = { path: 'lab.yaml', text: 'name: home\nformat: 1\n' }

function named(folder: string, count: number, ending: string) {
  return Array.from({ length: count }, (_, number) => ({ path: `${folder}/n${number}${ending}`, text: '' }))
}

test('a lab may reach the limits for hosts and files, but not exceed them', () => {
  const paths = (count: number) => named('guests', count, '.yaml').map(({ path }) => path)
  assert.is(checkLabSizeLimits(paths(maxLabHosts)), null)
  assert.is(checkLabSizeLimits(paths(maxLabHosts + 1))?.rule, 'too-many-hosts')
  const files = (count: number) => named('files/all/etc', count, '').map(({ path }) => path)
  assert.is(checkLabSizeLimits(files(maxLabFiles)), null)
  assert.is(checkLabSizeLimits(files(maxLabFiles + 1))?.rule, 'too-many-files')
})

test('the documentation states the size limits', () => {
  const page = readFileSync(join(quoratePackageRoot, 'docs/reference/figures.md'), 'utf8')
  assert.match(page, ` ${maxLabHosts.toLocaleString('en')} nodes and guests`)
  assert.match(page, ` ${maxLabFiles.toLocaleString('en')} files`)
})

test('an oversized lab gets a single error, and its other files are not read', () => {
  const unread = named('nodes', maxLabHosts + 1, '.yaml').map(({ path }) => ({
    path,
    get text(): string {
      throw new Error(`${path} was read`)
    },
  }))
  const { problems, files } = parseAndValidateLab([lab, ...unread], 'lab', renderers)
  assert.equal(
    problems.map(({ file, message }) => [file, message]),
    [['lab/lab.yaml', 'the lab has 5,001 nodes and guests, but the maximum is 5,000']],
  )
  assert.is(files, maxLabHosts + 2)
})

test.run()
