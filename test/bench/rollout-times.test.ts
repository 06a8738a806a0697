import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { ansibleVersion } from '../../scripts/lib/bench/ansible.ts'
import { planBenchmarkRollouts } from '../../scripts/lib/bench/rollout-estimates.ts'
import { timeBenchmarkRollouts } from '../../scripts/lib/bench/rollout-times.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const skipReason = openSshSkipReason ?? ((await ansibleVersion()) === null ? 'Ansible is not installed' : null)

testUnlessSkipped(skipReason, test)(
  'quorate and Ansible both deploy the timed changes of the example lab',
  async () => {
    const { rollouts, skipped, failures } = await timeBenchmarkRollouts(await planBenchmarkRollouts(), () => {})
    assert.equal([...skipped, ...failures], [])
    const measured = ['measuredSeconds', 'ansibleSeconds', 'ansibleForksSeconds']
    assert.equal(
      rollouts.map((rollout) => [rollout.name, measured.filter((key) => key in rollout)]),
      [
        ['the first deployment', []],
        ['a lower MTU in a VPN', []],
        ['a sysctl setting on all hosts', measured],
        ['one more guest', measured],
      ],
    )
  },
)

test.run()
