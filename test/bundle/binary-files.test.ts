/** What is shown, written and stored of a binary file. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { hideSecretsInRendering } from '../../scripts/lib/bundle/hide-secrets.ts'
import { writeHostBundlesToFolder } from '../../scripts/lib/bundle/write-bundles.ts'
import { decodeHostPathArgument, encodeHostPathArgument } from '../../scripts/lib/hosts/host-path.ts'
import { renderWithCopiedFiles } from '../deployment/labs/copied-files.ts'
import { withTempFolder } from '../tools/folders.ts'

const logo = Buffer.alloc(66, 'ff00d8', 'hex')
const before = renderWithCopiedFiles({ 'my logo.png': logo, 'notes.txt': 'a long note\n' })
const after = renderWithCopiedFiles({ 'my logo.png': logo.subarray(1), 'notes.txt': 'a long note\n' })

test('a diff has the size and hash of a binary file, and none of its bytes', () => {
  const [diff, ...others] = buildFileDiffs(before, after, listRenderedFileChanges(before, after))
  assert.equal([diff?.path, others], ['/opt/shop/my logo.png', []])
  assert.match(
    diff!.hunks!,
    /^@@.*\n-<binary file, 66 bytes, sha256 \w{12}>\n\+<binary file, 65 bytes, sha256 \w{12}>\n$/,
  )
})

test('"render" writes the bytes', () =>
  withTempFolder(async (folder) => {
    await writeHostBundlesToFolder(hideSecretsInRendering(before), folder)
    assert.ok(readFileSync(join(folder, 'docker/opt/shop/my logo.png')).equals(logo))
  }))

test("a host's manifest has no content, but its settings differ if a content does", () => {
  const manifest = JSON.stringify(before.hosts['docker'])
  for (const content of [logo.toString('base64'), 'a long note']) assert.not.ok(manifest.includes(content), content)
  assert.not.equal(before.hosts['docker']!.services['apps'], after.hosts['docker']!.services['apps'])
})

test('the argument for --override is one word, which a shell leaves alone', () => {
  const name = "web:/opt/a/Tom's [1] & {a,b} (ü) #~.json"
  const words = execFileSync('bash', ['-c', `printf '%s\\n' ${encodeHostPathArgument(name)}`], { encoding: 'utf8' })
  assert.equal(words.trimEnd().split('\n').map(decodeHostPathArgument), [name])
})

test.run()
