/**
 * `npm run test:workflows [PATTERN …]` runs the test files of this folder, one at a time. Their workflows run under
 * nektos act, without containers. The last line of output is "N passed, N failed, N skipped".
 */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { createMemoryFolder } from '../../memory-folder.ts'
import { daemonSkipReason } from '../../renderers/daemons/namespace.ts'
import { failSuite, launchDirectly, runSuite } from '../../runner/run-suite.ts'
import { appendSystemPath } from '../../tools/system-path.ts'
import { installedLabsVariable, installLab, labSubnet, type Release } from './harness/installed-labs.ts'

/** No packet leaves the namespaces, no process outlives them, and the root file system is read-only in them. */
const isolate = `set -e
ip link set lo up
ip route add local ${labSubnet} dev lo
mount --bind "$1" "$1"
mount -o remount,bind,ro /
shift
"$@"`
const unshare = ['unshare', '--map-root-user', '--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child']

function requirePrograms(): void {
  if (spawnSync('act', ['--version']).status !== 0)
    failSuite('act is not installed', 'install nektos act from conda-forge; .ci/run names the version')
  const reason = daemonSkipReason('ip', 'mount')
  if (reason !== null) failSuite(reason, 'run the suite on Linux with iproute2 and user namespaces')
}

const releasesByFile = new Map<string, Release>([
  ['last-release.test.ts', 'last'],
  ['release-054aba69.test.ts', '0.2.0'],
  ['earlier-release.test.ts', 'earlier'],
])

const folder = createMemoryFolder('quorate-installed-')
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

await runSuite('workflows', process.argv.slice(2), (command, print, files) => {
  requirePrograms()
  installLab(folder, 'current')
  for (const [file, release] of releasesByFile) if (files.includes(file)) installLab(folder, release)
  const variables = [`${installedLabsVariable}=${folder}`, `PATH=${appendSystemPath(process.env['PATH'] ?? '')}`]
  const argv = ['env', ...variables, ...unshare, 'sh', '-c', isolate, 'sh', tmpdir(), ...command]
  return launchDirectly(argv, print, files)
})
