/** Revocations after an upgrade, after a failed run and for one of two accounts, on one simulated Debian host. */
import { existsSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderDebianLab } from '../../definition/base-labs.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { useAndClose } from '../../tools/closing.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { onBench, wrapProgram } from '../operation-reports/check-reports.ts'
import { appendLine, listHostsAccepting, readHostFile, rootKeyFile } from './key-lab.ts'

const [anna, sam] = [publicKeyOf('anna'), publicKeyOf('sam')]
const render = (keys: Readonly<Record<string, readonly string[]>>, more = {}) =>
  renderDebianLab(1, { 'services/sshd.yaml': { hosts: ['n1'], keys, ...more } })

/** The owner's key is not in the lab, and the lab's key for sam has a copy. */
const withDeployed = (lab: LabRendering, use: (bench: TestBench) => Promise<void>) =>
  useAndClose(startTestBench(lab, 40, renderers), async (bench) => {
    for (const key of [anna, sam]) appendLine(bench, 'n1', rootKeyFile, key)
    await expectSuccess(bench.deployOnce(lab, {}))
    await use(bench)
  })
const accepts = (bench: TestBench, key: string) => listHostsAccepting(bench, key, ['n1']).length > 0

test('a key file that version 0.3.0 has marked as staying is removed with the service', () => {
  const text = JSON.stringify(render({ root: [sam] }))
  assert.match(text, '"stays":"if-host-leaves"')
  return withDeployed(JSON.parse(text.replaceAll('"if-host-leaves"', 'true')) as LabRendering, async (bench) => {
    await expectSuccess(bench.deploy(renderDebianLab(1, {})))
    assert.equal([accepts(bench, sam), accepts(bench, anna)], [false, true])
    assert.not.ok(existsSync(hostFilePath(bench, 'n1', '/etc/ssh/authorized_keys/root')))
  })
})

test('a run that is rolled back removes no copy, and neither does its revert', () => {
  const before = render({ root: [sam] })
  return withDeployed(before, async (bench) => {
    const copies = readHostFile(bench, 'n1', rootKeyFile)
    const after = render({}, { users: ['root'] })
    const failOnce = `case $* in *reload*) ! mkdir "$QUORATE_ROOT/failed" 2>/dev/null || exit 1 ;; esac`
    wrapProgram(onBench(bench, after), 'systemctl', failOnce)
    assert.is((await bench.deploy(after)).exit, 3)

    await expectSuccess(bench.deploy(before))
    assert.is(readHostFile(bench, 'n1', rootKeyFile), copies)
  })
})

test('an account that keeps a key keeps its copy', () =>
  withDeployed(render({ root: [sam], sam: [sam] }), async (bench) => {
    const ownFile = '/home/sam/.ssh/authorized_keys'
    appendLine(bench, 'n1', ownFile, sam)
    await expectSuccess(bench.deploy(render({ sam: [sam] })))
    assert.equal([accepts(bench, sam), readHostFile(bench, 'n1', ownFile)], [false, `${sam}\n`])
  }))

test.run()
