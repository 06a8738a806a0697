import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { ansibleVersion, mergeUnitActions, timeAnsibleRollout } from '../../scripts/lib/bench/ansible.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { useAndClose } from '../tools/closing.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { startNodeAndGuest } from './node-and-guest.ts'

test('the actions on one unit are merged into one Ansible task', () => {
  const commands = ['daemon-reload', 'enable a', 'restart a', 'reload b'].map((words) => [
    'systemctl',
    ...words.split(' '),
  ])
  assert.equal(mergeUnitActions([...commands, ['sysctl', '-p', 'b']]), [
    ['sh', '-c', 'systemctl daemon-reload && systemctl enable a && systemctl restart a'],
    ['systemctl', 'reload', 'b'],
    ['sysctl', '-p', 'b'],
  ])
})

const skipReason = openSshSkipReason ?? ((await ansibleVersion()) === null ? 'Ansible is not installed' : null)

testUnlessSkipped(skipReason, test)('Ansible reaches a guest through its node, and runs the test doubles', async () => {
  await useAndClose(startNodeAndGuest(), async ({ folder, programs, servers, nodeRoundTrips }) => {
    mkdirSync(programs)
    const record = '#!/bin/sh\necho "$* $(cat "$QUORATE_ROOT/etc/agent/a.conf")" >>"$QUORATE_ROOT/calls"\n'
    writeFileSync(join(programs, 'agentctl'), record, { mode: 0o755 })
    const files = [{ path: '/etc/agent/a.conf', mode: '0640', text: null }]
    const rollout = {
      workloads: [{ host: 'guest', creation: [], files, commands: [['agentctl', 'load']] }],
      texts: new Map([['guest/etc/agent/a.conf', 'a = {{ 1 }}\n']]),
      jumpHosts: new Map([
        ['node', null],
        ['guest', 'node'],
      ]),
      servers,
      hostsFolder: folder,
    }
    await timeAnsibleRollout(rollout, 'serial', join(folder, 'ansible'))
    assert.is(readFileSync(join(folder, 'guest/calls'), 'utf8'), 'load a = {{ 1 }}\n')
    assert.is(statSync(join(folder, 'guest/etc/agent/a.conf')).mode & 0o777, 0o640)
    assert.ok(nodeRoundTrips() > 0)
    assert.not.ok(existsSync(join(folder, 'node/etc')))
  })
})

test.run()
