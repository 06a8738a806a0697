/** Each kind of key that cannot log in is reported with its cause. Uses a real OpenSSH server. */
import { execFileSync, spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { waitForSshdPort, findFreePort, localSshdBinaryPath } from '../../scripts/lib/bench/openssh-servers.ts'
import { createConnectorFromOptions } from '../../scripts/lib/ssh/trust/access.ts'
import { UnusableHostError } from '../../scripts/lib/ssh/remote.ts'
import { expectFailure, assertFailure } from '../tools/assert-refused.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { createTempFolder } from '../tools/folders.ts'
import { openSshSkipReason } from './loopback-sshd.ts'

const real = testUnlessSkipped(openSshSkipReason, test)

const folder = createTempFolder()

function keyPair(name: string, passphrase: string, ...format: readonly string[]): string {
  const file = join(folder, name)
  execFileSync('ssh-keygen', ['-q', '-t', 'rsa', '-b', '2048', '-N', passphrase, ...format, '-f', file])
  return file
}

for (const format of [[], ['-m', 'PEM'], ['-m', 'PKCS8']]) {
  real(`an encrypted ${format.at(-1) ?? 'OpenSSH'} key is recognized, and the advice is ssh-add`, async () => {
    const identity = keyPair(`locked-${format.at(-1)}`, 'hunter2', ...format)
    const knownHosts = join(folder, 'nobody')
    writeFileSync(knownHosts, '')
    const { failure, exit } = await expectFailure(() =>
      createConnectorFromOptions({}, { lab: folder, identity, knownHosts }, undefined),
    )
    assert.equal([exit, failure.code], [2, 'ssh-key-encrypted'])
    assert.match(failure.next, `ssh-add ${identity}`)
  })
}

real('a server that reaches MaxAuthTries counts as reachable, and the error names that setting', async () => {
  const [host, identity] = [keyPair('host', ''), keyPair('stranger', '')]
  const port = await findFreePort()
  const settings = [`Port ${port}`, 'ListenAddress 127.0.0.1', `HostKey ${host}`, 'AuthorizedKeysFile none']
  const config = [...settings, 'PasswordAuthentication no', 'UsePAM no', 'PidFile none', 'MaxAuthTries 1', '']
  writeFileSync(join(folder, 'config'), config.join('\n'))
  const child = spawn(localSshdBinaryPath ?? '', ['-D', '-f', join(folder, 'config')], { stdio: 'ignore' })
  const gone = new Promise((resolve) => child.once('close', resolve))
  try {
    await waitForSshdPort(port, () => 'see its configuration')
    const knownHosts = join(folder, 'known')
    writeFileSync(knownHosts, `[127.0.0.1]:${port} ${readFileSync(`${host}.pub`, 'utf8')}`)
    const way = { addresses: ['127.0.0.1'], port, user: userInfo().username, via: [], carriers: [] }
    const connect = await createConnectorFromOptions({ n1: way }, { lab: folder, identity, knownHosts }, undefined)
    const error = await expectFailure(() => connect('n1', way))
    assert.instance(error, UnusableHostError)
    assertFailure(error.failure, 'ssh-too-many-keys', ['MaxAuthTries'])
    assert.match(error.failure.next, '--identity')
  } finally {
    child.kill()
    await gone
  }
})

test.run()
