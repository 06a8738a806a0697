import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { refuseUnknownHostNames } from '../../scripts/lib/bundle/unknown-hosts.ts'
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

test('a mistyped host is refused with the one that was meant, and any other name with those there are', () => {
  assert.is(refusalOf('alpha', 'gamma'), null)
  assert.equal(refusalOf('alpha', 'gama'), [2, '"gama" is not a host of the lab', 'did you mean "gamma"?'])
  assert.equal(refusalOf('constructor'), [
    2,
    '"constructor" is not a host of the lab',
    'choose one of alpha, beta, gamma',
  ])
})

test.run()
