/** Compares the paths that a review folds with the golden files, which tell copied scripts from rendered files. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isQuorateProgram } from '../../renderers/shared/model/own-files.ts'
import { readSourceTree } from '../conventions/source-tree.ts'

const goldens = readSourceTree('renderers', /\/golden\//)

/** `pattern` captures the path on the host. */
function listFiles(pattern: RegExp) {
  const files = goldens.flatMap(({ path, text }) =>
    [...text.matchAll(pattern)].map(([, onHost = '']) => ({ path: onHost, service: path.split('/')[1] ?? '' })),
  )
  assert.ok(files.length > 30, 'the search finds the files')
  return files
}

test('every script that a renderer copies counts as a program of quorate', () => {
  const copies = listFiles(/^[\w-]+(\/\S+) = \S+\.(?:py|sh)(?: \+ .*)?$/gm)
  assert.equal(
    copies.filter((file) => !isQuorateProgram(file)),
    [],
  )
})

test("no file that is rendered from the lab's settings counts as a program of quorate", () => {
  const folded = listFiles(/^==> [\w-]+(\/\S+) <==$/gm).filter(isQuorateProgram)
  // With Ceph, the health check is joined from two scripts. The unit of the applications has no settings.
  const constant = ['/etc/quorate/health.py', '/etc/systemd/system/quorate-apps.service']
  assert.equal(
    folded.filter(({ path }) => !constant.includes(path)),
    [],
  )
})

test.run()
