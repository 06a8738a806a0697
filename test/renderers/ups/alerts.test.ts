import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../../settings/state.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildAlertLab, withTargets } from '../notify/lab.ts'

const lab = buildAlertLab(withTargets({ hook: { webhook: { secretUrl: true } } }), {
  'services/ups.yaml': { host: 'pve1', feeds: ['nodes'], batteryTime: '1h' },
})
const script = `ip link set lo up && cd "$1/pve1" && PYTHONPATH="etc/quorate/notify:$2/../notify" python3 -B "$2/alert_cases.py"`

testUnlessSkipped(daemonSkipReason('ip', 'python3'), test)('UPS alerts fire and resolve', async () => {
  await withFilledFiles(requireValidLabState(lab).lab, (folder) => {
    const { status, stderr } = inNamespace(script, folder, import.meta.dirname)
    assert.is(status, 0, stderr)
    return Promise.resolve()
  })
})

test.run()
