/** Measures the work of some code as a number that is the same on every machine, regardless of load. */
import { Session } from 'node:inspector'
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'

export interface WorkCounter {
  /** Returns the number of JavaScript blocks entered since the start, excluding Node.js's own modules. */
  done(): number
  end(): void
}

/**
 * Work inside a built-in function is not counted, however long it takes. The whole process runs slower until `end` is
 * called.
 */
export function startWorkCounter(): WorkCounter {
  const session = new Session()
  session.connect()
  let sum = 0
  // An in-process inspector session responds synchronously.
  session.post('Profiler.enable')
  session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
  return {
    done() {
      session.post('Profiler.takePreciseCoverage', (error, coverage) => {
        if (error !== null) throw error
        const scripts = coverage.result.filter(({ url }) => !url.startsWith('node:'))
        const blocks = scripts.flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
        sum += blocks.reduce((all, { count }) => all + count, 0)
      })
      return sum
    },
    end() {
      session.disconnect()
    },
  }
}

/**
 * Runs a program of this folder and parses its JSON output. It needs its own process, because work is counted only for
 * code that has not run before counting starts. In the test process, that would depend on the order of the tests.
 */
export function runCountingProgram(program: string): unknown {
  const file = fileURLToPath(new URL(program, import.meta.url))
  // Optimized code does not count the calls that it has inlined.
  const run = spawnSync(process.execPath, ['--no-opt', '--no-maglev', ...nodeTypeScriptArgs(file)], {
    encoding: 'utf8',
    maxBuffer: 2 ** 24,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  if (run.status !== 0) throw new Error(`${program} ended with ${run.status ?? run.signal}`)
  return JSON.parse(run.stdout)
}
