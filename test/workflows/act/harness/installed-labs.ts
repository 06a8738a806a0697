/** The repositories that `init` writes, with their packages installed. They are prepared once for all test files. */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { lastRelease } from '../../../release/intended-differences.ts'
import { checkOutCommit } from '../../../release/versions.ts'

const releases = { last: lastRelease, '0.2.0': '054aba69', earlier: '1726e8c3' }

export type Release = keyof typeof releases

/** This checkout, the one that a benchmark compares it with, or a release. */
export type QuorateVersion = 'current' | 'compared' | Release

/** Has the folder with one repository per version. It is set only inside the namespaces of the suite. */
export const installedLabsVariable = 'QUORATE_INSTALLED_LABS'

export const labSubnet = '192.0.2.0/24'

/** Needs the npm registry, and for a release also the history of this repository. */
export function installLab(folder: string, version: 'current' | Release): void {
  const target = join(folder, version)
  if (existsSync(target)) return
  const sources = version === 'current' ? repositoryRoot : join(folder, `.sources-${version}`)
  if (version !== 'current') {
    mkdirSync(sources)
    checkOutCommit(releases[version], sources)
  }
  installLabFromCheckout(target, sources)
}

export function installLabFromCheckout(target: string, sources: string): void {
  const nodes = ['--node', 'n1=192.0.2.11/24', 'n2=192.0.2.12/24', '--platform', 'debian', '--vpn', 'none']
  execFileSync(process.execPath, [join(sources, 'scripts/launcher.js'), 'init', target, '--name', 'small', ...nodes])
  // Earlier releases write no firewall, and the tests need the same lab from every version.
  rmSync(join(target, 'lab/services/firewall.yaml'), { force: true })
  execFileSync('npm', ['install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: target })
}

/** Throws outside the suite's namespaces, because act would run the jobs directly on this machine. */
export function findInstalledLabs(): string {
  const folder = process.env[installedLabsVariable]
  const isReadOnly = spawnSync('test', ['-w', '/']).status === 1
  if (folder === undefined || !isReadOnly || Object.keys(networkInterfaces()).join() !== 'lo')
    throw new Error('this test needs its own namespaces: run it with "npm run test:workflows"')
  return folder
}
