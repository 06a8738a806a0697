/** Runs agent_cases.py on a node's rendered files, and checks Alertmanager's configuration for the same lab. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../../settings/state.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildAlertLab, withCeph, withPrometheus, withTargets } from './lab.ts'

const targets = withTargets({
  hook: { webhook: { secretUrl: true } },
  discord: { discord: {} },
  slack: { slack: {} },
  alive: { heartbeat: {} },
})

testUnlessSkipped(daemonSkipReason('ip', 'python3'), test)(
  'the alert agent passes the cases in agent_cases.py',
  async () => {
    await withFilledFiles(requireValidLabState(buildAlertLab(targets, withCeph)).lab, (folder) => {
      const script = 'ip link set lo up && cd "$1/pve1" && PYTHONPATH=etc/quorate/notify python3 -B "$2/agent_cases.py"'
      const { status, stderr } = inNamespace(script, folder, import.meta.dirname)
      assert.is(status, 0, stderr)
      return Promise.resolve()
    })
  },
)

testUnlessSkipped(daemonSkipReason('amtool'), test)(
  'Alertmanager escapes chat mentions, and leaves Ceph alerts and heartbeats to the nodes',
  async () => {
    await withFilledFiles(requireValidLabState(buildAlertLab(targets, withCeph, withPrometheus())).lab, (folder) => {
      const config = readFileSync(join(folder, 'pve1/etc/prometheus/alertmanager.yml'), 'utf8')
      assert.not.match(config, 'alive')
      assert.match(config, /receiver: sent-by-the-nodes\n.*QuorateCephError/)
      const data = JSON.stringify({ alerts: [{ status: 'firing', annotations: { summary: '@here <!channel>' } }] })
      for (const [kind, key] of [
        ['discord', 'message'],
        ['slack', 'text'],
      ] as const) {
        const [chat] = JSON.parse(new RegExp(`${kind}_configs: (.*)`).exec(config)?.[1] ?? '') as Record<
          string,
          string
        >[]
        const script =
          'echo "$1" | amtool template render --template.glob=/dev/null --template.data=/dev/stdin --template.text="$2"'
        const { stdout, stderr } = spawnSync('sh', ['-c', script, 'sh', data, chat?.[key] ?? ''], { encoding: 'utf8' })
        assert.is(stdout, 'firing: @\u200Bhere ‹!channel›\n', stderr)
      }
      return Promise.resolve()
    })
  },
)

test.run()
