import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findDeployedBase } from '../../scripts/lib/bundle/revisions/since-deployed.ts'
import { createTemporaryRepository } from './temporary-repository.ts'

test('the deployed commit is the base only if there is nothing else to compare', async () => {
  const repository = await createTemporaryRepository()
  const find = () => findDeployedBase(join(repository.folder, 'lab'))
  try {
    const deployed = await repository.commit({ 'lab/lab.yaml': 'one' })
    repository.git('update-ref', 'refs/quorate/deployed', 'HEAD')
    await repository.commit({ 'lab/lab.yaml': 'two' })
    assert.is(await find(), deployed)
    await repository.write({ 'lab/lab.yaml': 'three' })
    assert.is(await find(), undefined)
    repository.git('switch', '--quiet', '-c', 'change')
    await repository.commit({})
    assert.is(await find(), undefined)
  } finally {
    await repository.remove()
  }
})

test.run()
