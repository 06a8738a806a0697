/**
 * `npm run test:proxmox [PATTERN …]` runs the test files of this folder against the real Proxmox VE
 * programs. Each file gets its own network, mount and PID namespaces, without outside connectivity. The last line of
 * output is "N passed, N failed, N skipped". `npm run test:benchmarks` does the same with the files of benchmarks/.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  removeRehearsalSandbox,
  createRehearsalSandbox,
  runInRehearsalSandbox,
  checkRehearsalPrerequisites,
  raiseInotifyLimit,
} from '../../scripts/lib/rehearsal/machines/sandbox.ts'
import { inspectNodeImage } from '../../scripts/lib/rehearsal/node-image/image.ts'
import { lastRelease } from '../release/intended-differences.ts'
import { ensurePackagesOfCommit } from '../release/versions.ts'
import { failSuite, launchDirectly, runSuite } from '../runner/run-suite.ts'
import { ensureContainerTemplate } from '../tools/container-template.ts'
import { ensureDebianArchive } from '../tools/debian-archive.ts'
import { extraPackages, guestPackages } from './harness/extra-packages.ts'
import { settingsVariable, type TestBedSettings } from './harness/settings.ts'

const nodePackages = ['chrony', 'conntrack', 'corosync', 'ifupdown2', 'nftables', 'python3', 'rsync']

/** The release that a file checks out. Its packages are installed beforehand, because the file has no network. */
const releaseByFile = new Map([
  ['earlier-release.test.ts', '23013cf3'],
  ['guest-disks.test.ts', '1726e8c3'],
  ['last-release.test.ts', lastRelease],
  ['merge-loop.test.ts', '1726e8c3'],
  ['release-054aba69.test.ts', '054aba69'],
  ['release-1726e8c3.test.ts', '1726e8c3'],
  ['upgrade-steps.test.ts', 'cebd34c1'],
])

/** Debian's ifupdown2 3.0.0 accepts files that the one in Proxmox VE 9 warns about. */
function checkIfupdownVersion(root: string): void {
  const query = [`--admindir=${join(root, 'var/lib/dpkg')}`, '--show', '--showformat=${Version}', 'ifupdown2']
  const version = spawnSync('dpkg-query', query, { encoding: 'utf8' }).stdout
  if (spawnSync('dpkg', ['--compare-versions', version, 'ge', '3.3.0']).status !== 0)
    failSuite(`${root} has ifupdown2 ${version}`, 'install 3.3.0 or later there, as in Proxmox VE 9')
}

async function prepare(): Promise<Pick<TestBedSettings, 'archive' | 'image' | 'template'>> {
  const root = process.env['QUORATE_PVE_ROOT'] ?? ''
  if (root === '')
    failSuite(
      'QUORATE_PVE_ROOT is not set',
      'set it to a root file system with Proxmox VE installed; see docs/contributing/testing.md',
    )
  const isInstalled = (program: string) => spawnSync('/bin/sh', ['-c', 'command -v "$1"', 'sh', program]).status === 0
  const reason = await checkRehearsalPrerequisites((program) => Promise.resolve(isInstalled(program)))
  if (reason !== null) failSuite(reason.what, reason.next)
  const image = await inspectNodeImage(root, nodePackages)
  if (image.missing.length > 0)
    failSuite(`${root} has no ${image.missing.join(', ')}`, 'install all of Proxmox VE there')
  checkIfupdownVersion(root)
  process.stdout.write(`Proxmox VE ${image.version}\n`)
  await raiseInotifyLimit()
  const { archive: template } = await ensureContainerTemplate()
  const archive = await ensureDebianArchive([...extraPackages, ...guestPackages])
  return { image: { ...image, packages: nodePackages }, template, archive }
}

let preparing: ReturnType<typeof prepare> | undefined

const [first, ...others] = process.argv.slice(2)
const suite = first === '--benchmarks' ? 'benchmarks' : 'proxmox'

await runSuite(suite, suite === 'benchmarks' ? others : process.argv.slice(2), async (command, print, [file]) => {
  preparing ??= prepare().catch((error: unknown) => {
    if (error instanceof FailureError) failSuite(error.failure.what, error.failure.next)
    throw error
  })
  const prepared = await preparing
  const release = releaseByFile.get(file ?? '')
  if (release !== undefined) ensurePackagesOfCommit(release)
  const enclosure = await createRehearsalSandbox(import.meta.dirname)
  const settings: TestBedSettings = {
    ...prepared,
    folder: join(enclosure.folder, 'machines'),
    cgroup: enclosure.cgroup,
  }
  const argv = ['env', `${settingsVariable}=${JSON.stringify(settings)}`, ...command]
  const interrupted = new AbortController()
  const interrupt = () => interrupted.abort()
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  const running =
    file === 'rehearsal.test.ts'
      ? launchDirectly(argv, print, [file])
      : runInRehearsalSandbox(enclosure, argv, '', print, interrupted.signal)
  const exit = await running.catch(() => null)
  await removeRehearsalSandbox(enclosure)
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  if (interrupted.signal.aborted) failSuite('interrupted', 'run it again to continue')
  return exit
})
