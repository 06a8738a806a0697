/** The plan that `deploy` prints without --apply. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { useAndClose } from '../tools/closing.ts'
import { buildGitLabFiles, startGitLab } from '../deployment/labs/git-lab.ts'

const item = 'motd: { title: A file, hosts: [nodes], layer: access, files: [/etc/motd.d/a] }\n'
const files = buildGitLabFiles(['n1', 'n2'], item, { 'nodes/etc/motd.d/a': 'a\n' })

test('a dry run folds identical steps, and gives the reasons for their order only with --verbose', () =>
  useAndClose(startGitLab(files), async (lab) => {
    await lab.commit(files)
    const reason = /goes to n\d first/
    const { out } = await lab.deploy({ apply: false, verbose: false })
    assert.match(out, 'one at a time')
    assert.not.match(out, reason)
    assert.match((await lab.deploy({ apply: false, verbose: true })).out, reason)
  }))

test.run()
