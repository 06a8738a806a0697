import { readFileSync, writeFileSync } from 'node:fs'
import * as assert from 'uvu/assert'

/** Holds a text against a file, by its path below test/. With QUORATE_UPDATE_GOLDENS=1 the file is written anew. */
export function assertGolden(path: string, text: string): void {
  const file = new URL(`../${path}`, import.meta.url)
  if (process.env['QUORATE_UPDATE_GOLDENS'] === '1') writeFileSync(file, text)
  assert.fixture(text, readFileSync(file, 'utf8'))
}
