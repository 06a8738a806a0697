/** The test double of Docker prints what the real programs do. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderAppLab, withAppHosts } from '../../deployment/labs/app-lab.ts'
import { installDockerByHand, runOnSimulatedHost } from '../../deployment/simulated-docker.ts'
import { findDockerDifferences } from './docker-rows.ts'

test('the test double exists only once Docker is installed, and then holds to every row', () =>
  withAppHosts(renderAppLab(), async (_bench, folder) => {
    assert.throws(() => runOnSimulatedHost(folder, ['docker', '--version']), /docker: not found/)
    installDockerByHand(folder)
    runOnSimulatedHost(folder, ['docker', 'pull', 'box:1'])

    const env = { PATH: `${join(folder, '../.lab/bin')}:${join(folder, '../.lab/system')}`, QUORATE_ROOT: folder }
    const run = (script: string) => {
      const { status, stdout } = spawnSync('/bin/sh', ['-c', script], { env, encoding: 'utf8' })
      return Promise.resolve({ exit: status, output: stdout })
    }
    assert.equal(await findDockerDifferences(run, join(folder, 'root'), 'contract'), [])
  }))

test.run()
