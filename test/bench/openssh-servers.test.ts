import { execFileSync, spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startBenchmarkSshServers } from '../../scripts/lib/bench/openssh-servers.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

testUnlessSkipped(openSshSkipReason, test)(
  "after the server has closed, a session's PATH does not fall back to this machine's real programs",
  async () => {
    const servers = await startBenchmarkSshServers({ n1: '192.0.2.11' }, [])
    const options = ['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'LogLevel=ERROR'].map(
      (one) => `-o${one}`,
    )
    const login = [
      '-F',
      'none',
      '-i',
      servers.identity,
      '-p',
      String(servers.port('192.0.2.11')),
      ...options,
      '127.0.0.1',
    ]
    let PATH = ''
    const findsPrograms = () => spawnSync('/bin/sh', ['-c', 'command -v env'], { env: { PATH } }).status === 0
    try {
      PATH = execFileSync('ssh', [...login, 'printf %s "$PATH"'], { encoding: 'utf8' })
      assert.ok(findsPrograms())
    } finally {
      await servers.close()
    }
    assert.not(findsPrograms())
  },
)

test.run()
