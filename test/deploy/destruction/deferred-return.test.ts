/** A revert that deploys twice reports what both deployments have done. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import {
  DeferredReturnError,
  deployWithDeferredReturns,
} from '../../../scripts/lib/deploy/destruction/deferred-return.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { defaultDeployOptions, type DeployRequest } from '../../../scripts/lib/engine/request.ts'

const idle: DeployOutcome = {
  format: 1,
  lab: 'demo',
  rollout: null,
  commit: null,
  exit: 0,
  hosts: {},
  steps: [],
  failure: null,
}

function deployTwice(...halves: Partial<DeployOutcome>[]): Promise<DeployOutcome> {
  const request = { ...defaultDeployOptions, apply: true, without: [], outageNames: [], report() {} }
  return deployWithDeferredReturns(request as unknown as DeployRequest, ({ canDeferReturns, outageNames }) => {
    if (canDeferReturns === true) throw new DeferredReturnError([{ name: 'notes', vmid: 140 } as OrderedGuest])
    assert.is(outageNames, undefined, 'the first half may remove a group that --accept-outage names')
    return Promise.resolve({ ...idle, ...halves.shift() })
  })
}

test('the guests that either half has destroyed are listed with their final backups', async () => {
  const wiki = { vmid: 110, backup: 'safe:backup/vzdump-lxc-110-final.tar.zst' }
  const shop = { vmid: 120 }
  assert.equal((await deployTwice({ destroyed: { wiki } }, { destroyed: { shop } })).destroyed, { wiki, shop })
  assert.equal((await deployTwice({ destroyed: { wiki } }, {})).destroyed, { wiki })
  assert.not('destroyed' in (await deployTwice({}, {})))
})

test('the units that either half has repaired are listed', async () => {
  const { repairedUnits } = await deployTwice(
    { repairedUnits: { n1: ['a'], n2: ['a'] } },
    { repairedUnits: { n1: ['b'] } },
  )
  assert.equal(repairedUnits, { n1: ['a', 'b'], n2: ['a'] })
})

test('the first half counts only its confirmed steps, and is not done without any', async () => {
  const step = (outcome: 'confirmed' | 'nothing-to-do') => ({ id: 1, outcome, detail: '' })
  const report = async (...steps: DeployOutcome['steps']) => (await deployTwice({ steps }, {})).operations?.[0]
  assert.is((await report(step('confirmed'), step('nothing-to-do')))?.result, '1 step confirmed before the restore')
  assert.is((await report(step('nothing-to-do')))?.outcome, 'nothing-to-do')
})

test.run()
