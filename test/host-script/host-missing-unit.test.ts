/** Stopping and disabling a unit that systemd no longer knows. Runs the real host script on a folder. */
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles } from '../../scripts/lib/hosts/client/stage.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { callFencedVerb, minimalManifest, suiteWithHost, type LocalHost } from '../deployment/local-host.ts'

const test = suiteWithHost('host script: missing units')

async function turnOff(host: LocalHost, undoneGenerations: readonly string[]) {
  host.replace(
    'systemctl',
    `case $1 in
    stop) echo "Failed to stop $2: Unit $2 not loaded." >&2; exit 5 ;;
    disable) echo "Failed to disable unit: Unit $2 does not exist" >&2; exit 1 ;;
    esac`,
  )
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g2',
    files: [],
    actions: [
      { unit: 'web.timer', do: 'stop' },
      { unit: 'web.timer', do: 'disable' },
    ],
    undoneGenerations,
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  })
  await callFencedVerb(host, 'arm', 'g2', '600')
  return await callFencedVerb(host, 'activate', 'g2')
}

test('stopping a unit that no longer exists does not fail a rollback', async ({ host }) => {
  const { records } = await turnOff(host, ['g1'])
  assert.ok(records.some(([kind]) => kind === 'activated'))
})

test('stopping a unit that no longer exists fails an ordinary step', async ({ host }) => {
  const { failure } = await expectFailure(turnOff(host, []))
  assert.match(failure.what, 'systemctl stop web.timer exited with 5')
})

test.run()
