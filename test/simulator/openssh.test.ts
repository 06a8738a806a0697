import { execFile, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { smallNodeAddress, withSmallLab } from './small-lab.ts'

const it = testUnlessSkipped(spawnSync('ssh', ['-V']).status === 0 ? null : 'openssh-client not installed', test)

it('the OpenSSH client logs in to a simulated host, and verifies its pinned key', () =>
  withTempFolder((folder) =>
    withSmallLab(async (lab) => {
      const [key, known] = [join(folder, 'key'), join(folder, 'known_hosts')]
      writeFileSync(key, lab.privateKey, { mode: 0o600 })
      writeFileSync(known, lab.knownHosts)
      const ssh = (keyOf: string, command: string) => {
        const pinned = [
          `UserKnownHostsFile=${known}`,
          'StrictHostKeyChecking=yes',
          `HostKeyAlias=${smallNodeAddress(keyOf)}`,
        ]
        const options = [...pinned, 'IdentitiesOnly=yes', 'BatchMode=yes'].flatMap((option) => ['-o', option])
        const words = ['-F', 'none', '-i', key, ...options, '-p', `${lab.node('pve1').port}`, 'root@127.0.0.1', command]
        return new Promise<{ exit: unknown; stdout: string; stderr: string }>((resolve) => {
          execFile('ssh', words, (error, stdout, stderr) => resolve({ exit: error?.code ?? 0, stdout, stderr }))
        })
      }
      const well = await ssh('pve1', 'cat run/sim/host; systemctl is-active ssh; true')
      assert.equal([well.exit, well.stdout], [0, 'pve1\ninactive\n'])
      assert.is((await ssh('pve1', 'exit 9')).exit, 9)
      const wrong = await ssh('pve2', 'true')
      assert.is(wrong.exit, 255)
      assert.match(wrong.stderr, 'HOST IDENTIFICATION HAS CHANGED')
    }),
  ))

test.run()
