/** The namespaces in which workflows run, because act runs their jobs directly on this machine. */
import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { daemonSkipReason } from '../../../renderers/daemons/namespace.ts'
import { failSuite } from '../../../runner/run-suite.ts'
import { appendSystemPath } from '../../../tools/system-path.ts'
import { installedLabsVariable } from './installed-labs.ts'

const unshare = ['unshare', '--map-root-user', '--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child']

/** No packet leaves the namespaces, no process outlives them, and the root file system is read-only in them. */
const isolate = `set -e
ip link set lo up
ip route add local "$2" dev lo
mount --bind "$1" "$1"
mount -o remount,bind,ro /
shift 2
"$@"`

/** `installed` is the folder of `installLab`. All addresses of `subnet` are local in the namespaces. */
export function isolateCommand(command: readonly string[], installed: string, subnet: string): readonly string[] {
  const variables = [`${installedLabsVariable}=${installed}`, `PATH=${appendSystemPath(process.env['PATH'] ?? '')}`]
  return ['env', ...variables, ...unshare, 'sh', '-c', isolate, 'sh', tmpdir(), subnet, ...command]
}

export function requireAct(): void {
  if (spawnSync('act', ['--version']).status !== 0)
    failSuite('act is not installed', 'install nektos act from conda-forge; .ci/run names the version')
}

export function requireNamespaces(): void {
  const reason = daemonSkipReason('ip', 'mount')
  if (reason !== null) failSuite(reason, 'run the suite on Linux with iproute2 and user namespaces')
}
