/**
 * A suite whose tests build on each other. After one failure the remaining tests fail immediately, instead of waiting
 * minutes for a timeout.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { suite } from 'uvu'

export interface SequentialSuite {
  (name: string, run: () => Promise<void>): void
  skip(name: string, run: () => Promise<void>): void
  after(close: () => Promise<void>): void
  run(): void
}

/** Prints a line with the time since the test file started. */
export function printProgress(text: string): void {
  process.stderr.write(`[${new Date(performance.now()).toISOString().slice(11, 19)}] ${text}\n`)
}

export function sequentialSuite(title: string): SequentialSuite {
  const tests = suite(title)
  let failed: string | null = null
  const add = (name: string, run: () => Promise<void>) =>
    tests(name, async () => {
      if (failed !== null) throw new Error(`not run, because "${failed}" failed`)
      const startedAt = Date.now()
      process.stderr.write('\n')
      printProgress(`## ${name}`)
      try {
        await run()
      } catch (error) {
        failed = name
        await keepNodes(error)
        throw error
      }
      process.stderr.write(`## passed in ${Math.round((Date.now() - startedAt) / 1000)} s\n`)
    })
  return Object.assign(add, {
    skip: (name: string, run: () => Promise<void>) => {
      printProgress(`## skipped: ${name}`)
      tests.skip(name, run)
    },
    after: (close: () => Promise<void>) => tests.after(close),
    run: () => tests.run(),
  })
}

/** With QUORATE_PVE_KEEP=1 the nodes keep running until Ctrl-C. */
async function keepNodes(error: unknown): Promise<void> {
  if (process.env['QUORATE_PVE_KEEP'] !== '1') return
  process.stderr.write(`## failed: ${String(error)}\nquorate rehearse --lab test/proxmox --shell NODE opens a shell\n`)
  await sleep(2 ** 31 - 1)
}
