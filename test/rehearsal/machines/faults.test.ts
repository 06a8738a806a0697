import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertContract } from '../../contracts/contract.ts'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const cases = [
  {
    name: 'the deployer is killed while corosync.conf changes on all nodes',
    edits: [
      ['services/corosync.yaml', 'token: 3000', 'token: 4000'],
      ['nodes/n1.yaml', '    port: eno1', '    port: eno1\n    line: { latency: 3, loss: 0.1 }'],
    ],
    faults: ['deployer-killed@1.activated'],
    ended: ['ended without a result'],
    hosts: ['new'],
    slow: 'n1 3 ms and 0.1 % loss',
  },
  {
    name: 'sshd rejects its configuration, or dies ten seconds after its restart',
    // One host is enough, and each additional step would add four soak periods.
    edits: [['files/n2/etc/ssh/sshd_config.d/10-lab.conf', null, 'MaxAuthTries 5\n']],
    faults: ['config-refused@1', 'unit-dies@1'],
    ended: [
      'failed with exit code 3: n2 refuses to activate: systemctl restart ssh.service exited with 1',
      'failed with exit code 3: did not stay healthy: expected "ssh.service has not failed", but systemctl is-failed ssh.service exited with 0',
    ],
    hosts: ['new', 'unchanged'],
    slow: null,
  },
] as const

/** Whether this machine's kernel can simulate the link latency that the lab specifies. */
const netem = ['tc', 'qdisc', 'add', 'dev', 'lo', 'root', 'netem', 'delay', '1ms']
const hasNetem = spawnSync('unshare', ['--net', ...netem]).status === 0

for (const { name, edits, faults, ended, hosts, slow } of cases) {
  twinTest(`${name}: afterwards every host is completely ${hosts.join(' or ')}`, () =>
    withLabRepository('test/labs/trio', edits, async (folder) => {
      const { report, log } = await runRehearseCommand(folder, '--fault', ...faults)
      assertContract('rehearsal', report)
      assert.equal(report.violations, [], log.slice(-3000))
      assert.equal(
        report.faults.map(({ name: struck }) => struck),
        faults.map((fault) => fault.split('@')[0]),
      )
      const last = report.faults.slice(-ended.length).map(({ rollout }) => rollout ?? '')
      assert.ok(
        last.every((text, index) => text.includes(ended[index] ?? '')),
        JSON.stringify(last, null, 2),
      )
      assert.equal([...new Set(Object.values(report.hosts))].toSorted(), hosts)
      const fast = report.notRehearsed.some((what) => what.includes(`links (${slow}; in each direction)`))
      assert.is(fast, slow !== null && !hasNetem, report.notRehearsed.join('\n'))
      assert.equal(rehearsalLeftovers(), [])
    }),
  )
}

test.run()
