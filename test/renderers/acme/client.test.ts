/** Runs the rendered ACME client against pebble, in a network namespace that has no route out. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { pebblePrograms } from '../../rehearsal/machines/acme/pebble.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { hostAddress } from './client-host.ts'
import { clientScenarios } from './client-scenarios.ts'

const stage = `
mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib || exit 199
ip link set lo up
ip addr add ${hostAddress}/32 dev lo
ip addr add 2001:db8::11/128 dev lo
exec "$@"
`

const it = testUnlessSkipped(daemonSkipReason('dehydrated', 'haproxy', 'ip', 'python3', ...pebblePrograms), test)
const lab = await loadTestLab('certified')

for (const title of Object.keys(clientScenarios)) {
  it(title, () =>
    withFilledFiles(lab, (folder) => {
      const program = nodeTypeScriptArgs(join(import.meta.dirname, 'run-client-scenario.ts'), join(folder, 'n1'), title)
      const { status, stderr } = inNamespace(stage, process.execPath, ...program)
      assert.is(status, 0, stderr)
      return Promise.resolve()
    }),
  )
}

test.run()
