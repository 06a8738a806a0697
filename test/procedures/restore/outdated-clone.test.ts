/** A restore ends with a deployment of the whole lab, which must not take other guests back to an older commit. */
import { execFileSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withBackedUpLab } from './recovery-bench.ts'

const banner = (text: string) => ({
  'services/custom.yaml': 'motd: { title: A file, hosts: [wiki], layer: monitoring, files: [/etc/motd] }\n',
  'files/all/etc/motd': text,
})

test('a restore from an outdated clone leaves a guest with a newer commit as it is', () =>
  withBackedUpLab(async (bench) => {
    for (const text of ['old\n', 'new\n']) {
      await bench.commit(banner(text))
      assert.is((await bench.deploy()).failure, null)
    }
    execFileSync('git', ['reset', '--quiet', '--hard', 'HEAD^'], { cwd: bench.folders.repository })
    bench.sh('pve2', 'qm stop 120; qm destroy 120')

    const { results, printed } = await bench.restore({ positionals: ['shop'] })
    assert.equal(results, ['shop restored'])
    assert.match(printed, /wiki is at \w+, which is not in the history/)
    assert.is(bench.read('wiki', 'etc/motd'), 'new\n')
  }))

test.run()
