import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { failureCodeDescriptions } from '../../scripts/lib/failure-codes.ts'

const codes = Object.keys(failureCodeDescriptions)

test('every declared failure code is used in the source', () => {
  const scripts = join(import.meta.dirname, '../../scripts')
  const source = readdirSync(scripts, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('failure-codes.ts'))
    .map((file) => readFileSync(join(scripts, file), 'utf8'))
    .join('\n')
  assert.equal(
    codes.filter((code) => !source.includes(`'${code}'`)),
    [],
  )
})

test('failure codes are in kebab case', () => {
  assert.equal(
    codes.filter((code) => !/^[a-z]+(?:-[a-z]+)*$/.test(code)),
    [],
  )
})

test.run()
