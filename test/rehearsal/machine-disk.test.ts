/** Tests a machine's disk on real overlayfs, in a temporary mount namespace. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const machineModule = join(import.meta.dirname, '../../scripts/lib/rehearsal/machines/machine.ts')
const canMount = spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/run']).status === 0

testUnlessSkipped(canMount ? null : 'no namespaces here', test)(
  'a directory keeps its inode number when the kernel drops it from its caches',
  () =>
    withTempFolder((folder) => {
      const options = { name: 'pve1', image: 'image', folder: 'pve1', cgroup: 'unused', files: [], disk: null }
      const code = `import { createRehearsalMachine } from ${JSON.stringify(machineModule)}
        await createRehearsalMachine(${JSON.stringify(options)})`
      // A remount empties the caches of one file system, as low memory does for all.
      const script = `mkdir image; "$@"; mkdir pve1/root/new
        stat -c %i pve1/root/new; mount -o remount pve1/root; stat -c %i pve1/root/new`
      const create = [process.execPath, join(import.meta.dirname, '../ts.js'), '--eval', code]

      const { status, stdout, stderr } = spawnSync('unshare', ['-m', 'sh', '-ec', script, 'sh', ...create], {
        cwd: folder,
        encoding: 'utf8',
      })
      assert.is(status, 0, stderr)
      assert.match(stdout, /^(\d+\n)\1$/)
      return Promise.resolve()
    }),
)

test.run()
