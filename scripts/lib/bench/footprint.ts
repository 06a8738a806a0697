/** Measures quorate's size on disk, its startup time compared with an empty Node.js program, and its peak memory. */
import { lstatSync, mkdtempSync, readdirSync, rmSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { quoratePackageRoot } from '../roots.ts'
import { unique, sumBy } from '../../../renderers/shared/collections.ts'
import { runBenchProgram, createInstalledLauncher, createBenchRepository } from './programs.ts'
import { timeTasksRoundRobin, summarizeTimings, type TimingStats } from './timing.ts'
import { addGuestToExampleLab, readExampleLab } from './rollout-estimates.ts'

export interface InstallFootprint {
  /** Installed size in bytes of the package and of all its dependencies. Null if npm cannot report it. */
  readonly size: { readonly own: number; readonly dependencies: number; readonly packages: number } | null
  readonly starts: Readonly<Record<'node' | 'help' | 'check', TimingStats>>
}

export async function measureFootprint(runs: number): Promise<InstallFootprint> {
  const node = (...args: readonly string[]) => runBenchProgram(process.execPath, args)
  const folder = mkdtempSync(join(tmpdir(), 'quorate-installed-'))
  try {
    const installed = createInstalledLauncher(folder)
    const tasks = {
      node: () => node('-e', '0'),
      help: () => node(installed, '--help'),
      check: () => node(installed, 'check', '--lab', join(quoratePackageRoot, 'docs/examples/benchmark')),
    }
    const starts = await timeTasksRoundRobin(tasks, runs)
    return { size: await installedSize().catch(() => null), starts }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function installedSize(): Promise<InstallFootprint['size']> {
  const npm = (...args: readonly string[]) => runBenchProgram('npm', args, { cwd: quoratePackageRoot })
  const packed = await npm('pack', '--dry-run', '--json')
  const [{ unpackedSize }] = JSON.parse(packed.slice(packed.indexOf('['))) as [{ unpackedSize: number }]
  const listed = await npm('ls', '--omit=dev', '--omit=peer', '--all', '--parseable')
  const folders = unique(listed.split('\n').filter((line) => line.includes('node_modules')))
  return { own: unpackedSize, dependencies: sumBy(folders, packageBytes), packages: folders.length }
}

/** Excludes nested node_modules, because those packages are counted separately. */
function packageBytes(folder: string): number {
  const entries = readdirSync(folder, { withFileTypes: true }).filter(({ name }) => name !== 'node_modules')
  return sumBy(entries, (entry) => {
    const path = join(folder, entry.name)
    return entry.isDirectory() ? packageBytes(path) : lstatSync(path).size
  })
}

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
