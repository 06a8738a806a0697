/** keepalived holds no address until the unit that it tracks runs, so the two deploy together only in that order. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { formatContainer, guestLabYaml, renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

function render(unit: string | null, tracked = unit) {
  const www = { network: 'public', address: 'www', id: 5, priorities: { web1: 250, web2: 240 } }
  const site = {
    hosts: ['guests'],
    files: { '/etc/site.conf': 'site\n' },
    onChange: [{ unit, do: 'restart' }],
    onRemove: [{ unit, do: 'stop' }],
  }
  return renderGuestLab({
    'lab.yaml': `${guestLabYaml}packages: install\n`,
    'networks.yaml':
      'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0, virtual: { www: 192.0.2.9 } }\n',
    'guests/wiki.yaml': null,
    'guests/web1.yaml': formatContainer(101, 'pve1', ''),
    'guests/web2.yaml': formatContainer(102, 'pve1', ''),
    'services/hosts.yaml': null,
    'services/keepalived.yaml': JSON.stringify({ routers: { www: unit === null ? www : { ...www, unit: tracked } } }),
    ...customItemFiles(unit === null ? {} : { site }),
  })
}

function withNewGuests(lab: LabRendering, run: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['web1', 'web2'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), run)
}

test('a router and its tracked item deploy in one commit, and the item can be removed again', () => {
  const lab = render('site.service')
  return withNewGuests(lab, async (bench) => {
    await expectSuccess(bench.deploy(lab))
    await expectSuccess(bench.deploy(render(null)))
  })
})

test('a new router that tracks a misspelt unit is rolled back', () => {
  const lab = render('site.service', 'stie.service')
  return withNewGuests(lab, async (bench) => {
    const { exit, failure } = await bench.deploy(lab)
    assertFailure(failure, 'group-unhealthy', ['the owner of 192.0.2.9'])
    assert.is(exit, 3, failure?.now)
  })
})

test.run()
