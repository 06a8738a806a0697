/** Hiding plaintext secrets must not alter what the services generate, because scripts read the output of `render`. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hideSecretsInRendering } from '../../scripts/lib/bundle/hide-secrets.ts'
import { readLabValues } from '../settings/lab-files.ts'
import { checkLabValues } from '../settings/state.ts'

test('nothing is hidden in the rendering of a lab without plaintext secrets', () => {
  const files = readdirSync(join(import.meta.dirname, '../settings'))
  const names = files.flatMap((file) => /^(.+)-changed\.yaml$/.exec(file)?.[1] ?? [])
  const states = names.map((name) => checkLabValues(readLabValues(`${name}.yaml`)))
  const renderings = states.flatMap((state) => (state.kind === 'sound' ? [state.rendering] : []))
  assert.ok(renderings.length >= 10)

  const toLines = (value: object) => JSON.stringify(value, null, 1).split('\n')
  for (const rendering of renderings) {
    const exact = new Set(toLines(rendering))
    assert.equal(
      toLines(hideSecretsInRendering(rendering)).filter((line) => !exact.has(line)),
      [],
    )
  }
})

test.run()
