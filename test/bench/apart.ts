import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { typescript } from '../tools/typescript.ts'

/**
 * What a program of this folder prints, which is JSON. It runs by itself, for work is counted only of code that nobody has run before the count began:
 * in the tests' own process that depends on which of them came first.
 */
export function apart(program: string): unknown {
  const file = fileURLToPath(new URL(program, import.meta.url))
  const run = spawnSync(process.execPath, typescript(file), {
    encoding: 'utf8',
    maxBuffer: 2 ** 24,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  if (run.status !== 0) throw new Error(`${program} ended with ${run.status ?? run.signal}`)
  return JSON.parse(run.stdout)
}
