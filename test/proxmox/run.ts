/**
 * `npm run test:proxmox [PATTERN …]` runs the test files of this folder, one at a time, against the real Proxmox VE
 * programs. Each file gets its own network, mount and PID namespaces, without outside connectivity. The last line of
 * output is "N passed, N failed, N skipped".
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  removeRehearsalSandbox,
  createRehearsalSandbox,
  runInRehearsalSandbox,
  checkRehearsalPrerequisites,
} from '../../scripts/lib/twin/machines/sandbox.ts'
import { rehearsalImageAptPackages } from '../../scripts/lib/twin/machines/image.ts'
import { raiseInotifyLimit } from '../../scripts/lib/twin/machines/inotify.ts'
import { inspectPveNodeRootfsImage } from '../../scripts/lib/twin/node-image/read-node-image.ts'
import { buildLxcTemplateArchive } from '../../scripts/lib/twin/node-image/container-template.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { settingsVariable, type TestBedSettings } from './harness/settings.ts'

const nodePackages = ['corosync', 'haproxy', 'ifupdown2', 'keepalived', 'nftables', 'python3', 'rsync', 'tinc']
const containerPackages = [...rehearsalImageAptPackages([]), 'busybox', 'dnsmasq', 'iputils-ping']

function fail(what: string, next: string): never {
  process.stdout.write(`${what}\nnext: ${next}\n0 passed, 1 failed, 0 skipped\n`)
  process.exit(1)
}

async function prepare(): Promise<Pick<TestBedSettings, 'image' | 'template'>> {
  const root = process.env['QUORATE_PVE_ROOT'] ?? ''
  if (root === '')
    fail('QUORATE_PVE_ROOT is not set', 'set it to a root file system with Proxmox VE installed; see CONTRIBUTING.md')
  const isInstalled = (program: string) => spawnSync('/bin/sh', ['-c', 'command -v "$1"', 'sh', program]).status === 0
  const reason = await checkRehearsalPrerequisites((program) => Promise.resolve(isInstalled(program)))
  if (reason !== null) fail(reason.what, reason.next)
  const image = await inspectPveNodeRootfsImage(root, nodePackages)
  if (image.missing.length > 0) fail(`${root} has no ${image.missing.join(', ')}`, 'install all of Proxmox VE there')
  await raiseInotifyLimit()
  const making = () => process.stdout.write('building a container template\n')
  const template = await buildLxcTemplateArchive(containerPackages, 13, { folder: '/var/cache/quorate/images', making })
  return { image: { ...image, packages: nodePackages }, template }
}

async function runOutside(
  [program = '', ...args]: readonly string[],
  print: (line: string) => void,
): Promise<number | null> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  createInterface({ input: child.stdout }).on('line', print)
  const [exit] = (await once(child, 'close')) as [number | null]
  return exit
}

/** Returns the numbers of passed, failed and skipped tests. */
async function runFile(
  file: string,
  prepared: Pick<TestBedSettings, 'image' | 'template'>,
): Promise<readonly number[]> {
  const enclosure = await createRehearsalSandbox(import.meta.dirname)
  const settings: TestBedSettings = {
    ...prepared,
    folder: join(enclosure.folder, 'machines'),
    cgroup: enclosure.cgroup,
  }
  const runner = nodeTypeScriptArgs(
    join(import.meta.dirname, '../run.ts'),
    '--no-skips',
    '--dir',
    import.meta.dirname,
    file,
  )
  const argv = ['env', `${settingsVariable}=${JSON.stringify(settings)}`, process.execPath, ...runner]
  const interrupted = new AbortController()
  const interrupt = () => interrupted.abort()
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  let counts = [0, 1, 0]
  const print = (line: string) => {
    const found = /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line)
    if (found === null) process.stdout.write(`${line}\n`)
    else counts = found.slice(1).map(Number)
  }
  const running =
    file === 'rehearsal.test.ts'
      ? runOutside(argv, print)
      : runInRehearsalSandbox(enclosure, argv, '', print, interrupted.signal)
  const exit = await running.catch(() => null)
  await removeRehearsalSandbox(enclosure)
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  if (interrupted.signal.aborted) fail('interrupted', 'run it again')
  return exit === 0 ? counts : counts.with(1, Math.max(1, counts[1] ?? 0))
}

const prepared = await prepare().catch((error: unknown) => {
  if (error instanceof FailureError) fail(error.failure.what, error.failure.next)
  throw error
})
const patterns = process.argv.slice(2)
const all = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.test.ts'))
const files = all.filter((name) => patterns.length === 0 || patterns.some((pattern) => name.includes(pattern)))
if (files.length === 0) fail(`no test file matches ${patterns.join(', ')}`, `name one of ${all.join(', ')}`)
let total = [0, 0, 0]
for (const file of files) {
  const counts = await runFile(file, prepared)
  total = total.map((sum, index) => sum + (counts[index] ?? 0))
}
const [passed, failed, skipped] = total
process.stdout.write(`Proxmox VE ${prepared.image.version}\n${passed} passed, ${failed} failed, ${skipped} skipped\n`)
process.exitCode = failed === 0 ? 0 : 1
