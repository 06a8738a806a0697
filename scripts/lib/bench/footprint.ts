/** Measures quorate's size on disk, and its startup time compared with an empty Node.js program. */
import { lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { quoratePackageRoot } from '../roots.ts'
import { unique, sumBy } from '../../../renderers/shared/collections.ts'
import { runBenchProgram } from './run-program.ts'
import { timeTasksRoundRobin, type TimingStats } from './timing.ts'
import { createInstalledLauncher } from './installed-launcher.ts'

export interface InstallFootprint {
  /** Installed size in bytes of the package and of all its dependencies. Null if npm cannot report it. */
  readonly size: { readonly own: number; readonly dependencies: number; readonly packages: number } | null
  readonly starts: Readonly<Record<'node' | 'help' | 'check', TimingStats>>
}

export async function measureInstallSizeAndStartupTime(runs: number): Promise<InstallFootprint> {
  const node = async (...args: readonly string[]) => {
    await runBenchProgram(process.execPath, args)
  }
  const folder = mkdtempSync(join(tmpdir(), 'quorate-installed-'))
  try {
    const installed = createInstalledLauncher(folder)
    const starts = await timeTasksRoundRobin(
      {
        node: () => node('-e', '0'),
        help: () => node(installed, '--help'),
        check: () => node(installed, 'check', '--lab', join(quoratePackageRoot, 'lab')),
      },
      runs,
    )
    return { size: await installedSize().catch(() => null), starts }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function installedSize(): Promise<NonNullable<InstallFootprint['size']>> {
  const packed = await runBenchProgram('npm', ['pack', '--dry-run', '--json'], {
    cwd: quoratePackageRoot,
  })
  const [{ unpackedSize }] = JSON.parse(packed.slice(packed.indexOf('['))) as [{ unpackedSize: number }]
  const listed = await runBenchProgram('npm', ['ls', '--omit=dev', '--omit=peer', '--all', '--parseable'], {
    cwd: quoratePackageRoot,
  })
  const folders = unique(listed.split('\n').filter((line) => line.includes('node_modules')))
  const dependencies = sumBy(folders, (folder) => packageBytes(folder))
  return { own: unpackedSize, dependencies, packages: folders.length }
}

/** Excludes nested node_modules, because those packages are counted separately. */
function packageBytes(folder: string): number {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .reduce((total, entry) => {
      const path = join(folder, entry.name)
      return total + (entry.isDirectory() ? packageBytes(path) : lstatSync(path).size)
    }, 0)
}
