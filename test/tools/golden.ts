import { readFileSync, writeFileSync } from 'node:fs'
import * as assert from 'uvu/assert'

/** Compares text with a golden file, whose path is relative to test/. QUORATE_UPDATE_GOLDENS=1 rewrites the file. */
export function assertGolden(path: string, text: string): void {
  const file = new URL(`../${path}`, import.meta.url)
  if (process.env['QUORATE_UPDATE_GOLDENS'] === '1') writeFileSync(file, text)
  assert.fixture(text, readFileSync(file, 'utf8'))
}
