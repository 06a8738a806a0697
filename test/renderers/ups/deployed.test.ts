/** Deploys the UPS service to simulated hosts, whose systemd and upsc are test doubles. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { applyMergePatch, readLabValues, type LabValues } from '../../settings/lab-files.ts'
import { startSettingsTestLab } from '../../settings/simulated-lab.ts'

const onFirst = readLabValues('ups.yaml')
const onSecond = applyMergePatch(onFirst, { 'services/ups.yaml': { host: 'n2' } })
const without = applyMergePatch(onFirst, { 'services/ups.yaml': null })

test('the service is added, its cable moves to another node, and it is removed', async () => {
  const lab = await startSettingsTestLab(without, [onFirst, onSecond])
  const deploy = async (values: LabValues) => {
    const { exit, failure } = await lab.deploy(values)
    assert.is(exit, 0, JSON.stringify(failure))
  }
  const isActive = (unit: string) => `systemctl is-active ${unit}.service`
  const hasUps = 'test -e "$QUORATE_ROOT/etc/nut/ups.conf"'
  try {
    await deploy(onFirst)
    await lab.type('n1', `${hasUps} && ${isActive('nut-driver@ups')} && ${isActive('nut-monitor')}`)
    await deploy(onSecond)
    await lab.type('n1', `! ${hasUps} && ! ${isActive('nut-server')} && ${isActive('nut-monitor')}`)
    await lab.type('n2', `${hasUps} && ${isActive('nut-server')}`)
    await deploy(without)
    await lab.type('n2', `! ${hasUps} && ! ${isActive('nut-monitor')} && ! systemctl is-enabled nut.target`)
  } finally {
    await lab.bench.close()
  }
})

test.run()
