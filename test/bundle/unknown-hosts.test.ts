import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { refuseUnknownHostNames } from '../../scripts/lib/bundle/select-hosts.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { renderSmallLab } from '../deployment/labs/small-lab.ts'

const lab = renderSmallLab({ body: 'one' }, {}, ['alpha', 'beta', 'gamma'])

function refusalOf(...names: readonly string[]) {
  try {
    refuseUnknownHostNames(lab, names, '--only')
    return null
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return [error.exit, error.failure.what, error.failure.next]
  }
}

test('an unknown host name is refused with the nearest match, or with the list of hosts', () => {
  assert.is(refusalOf('alpha', 'gamma'), null)
  assert.equal(refusalOf('alpha', 'gama'), [2, '"gama" is not a host of the lab', 'did you mean "gamma"?'])
  assert.equal(refusalOf('constructor'), [
    2,
    '"constructor" is not a host of the lab',
    'choose one of alpha, beta, gamma',
  ])
})

test.run()
