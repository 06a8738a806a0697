import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { createDryRunFilter } from '../../../scripts/lib/hosts/state/undeployed-commands.ts'
import { renderAppLab } from '../../deployment/labs/app-lab.ts'

const withProbe = (program: string) =>
  renderAppLab({ 'services/apps.yaml': `shop: { hosts: [docker], probe: [{ title: works, run: [${program}] }] }\n` })

test("a preview runs an application's probe only once it is deployed", async () => {
  const facts = new Map([['docker', { manifest: withProbe('old').hosts['docker'] } as HostFacts]])
  const mayRun = await createDryRunFilter(withProbe('new'), facts)
  const commands = [['old'], ['new'], ['quorate-app', 'health', 'shop']]
  assert.equal(
    commands.map((command) => mayRun('docker', 'apps.shop', command)),
    [true, false, true],
  )
})

test.run()
