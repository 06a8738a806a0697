/** Measures the peak memory of `quorate plan`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInstalledLauncher } from './installed-launcher.ts'
import { createBenchRepository } from './lab-repository.ts'
import { addGuestToExampleLab, readExampleLab } from './rollout-estimates.ts'
import { runBenchProgram } from './run-program.ts'
import { summarizeTimings } from './timing.ts'

const recordPeak = `process.on('exit', () => require('node:fs').writeFileSync(__filename + '.kib', String(process.resourceUsage().maxRSS)))\n`

/** Returns the median of the peak resident memory, for one more guest in the example lab. */
export async function measurePlanPeakBytes(runs: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-memory-'))
  try {
    const { lab, commit } = await createBenchRepository(join(folder, 'repository'))
    await commit(readExampleLab())
    await commit(addGuestToExampleLab(readExampleLab()))
    const recorder = join(folder, 'peak.cjs')
    writeFileSync(recorder, recordPeak)
    const node = [process.execPath, '--require', recorder, createInstalledLauncher(folder)]
    const plan = [...node, 'plan', '--lab', lab, '--base', 'HEAD~1']
    const peaks: number[] = []
    for (let run = 0; run < runs; run += 1) {
      // A shell forks the process, because on Linux a direct child would inherit this process's memory as its peak.
      await runBenchProgram('sh', ['-c', '"$@"; exit $?', 'sh', ...plan])
      peaks.push(Number(readFileSync(`${recorder}.kib`, 'utf8')) * 1024)
    }
    return summarizeTimings(peaks).median
  } finally {
    rmSync(folder, { recursive: true })
  }
}
