/** The reports of the operations that revoke an SSH key, on one simulated host. */
import { test } from 'uvu'
import { renderers } from '../../../renderers/index.ts'
import { renderDebianLab } from '../../definition/base-labs.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { useAndClose } from '../../tools/closing.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { appendLine, forRoot, rootKeyFile } from '../ssh-keys/key-lab.ts'
import { checkReports, onBench } from './check-reports.ts'

const render = (...names: readonly string[]) =>
  renderDebianLab(1, { 'services/sshd.yaml': forRoot(['n1'], ...names.map((name) => publicKeyOf(name))) as never })

test('the removal of copies is reported only if there are some', () =>
  useAndClose(startTestBench(render('anna'), 40, renderers), async (bench) => {
    await expectSuccess(bench.deploy(render('anna', 'bert', 'carl')))
    appendLine(bench, 'n1', rootKeyFile, publicKeyOf('bert'))

    await checkReports(onBench(bench, render('anna', 'bert')), {
      'record-ssh-keys:all hosts': 'done',
      'ssh-keys:all hosts': 'nothing-to-do',
    })
    await checkReports(onBench(bench, render('anna')), { 'ssh-keys:all hosts': 'done' })
  }))

test.run()
