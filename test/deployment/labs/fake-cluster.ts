/** Three nodes in folders, with the Proxmox VE programs of the simulated hosts, but without SSH or systemd. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import type { Clock } from '../../../scripts/lib/clock.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { daemonSkipReason } from '../../renderers/daemons/namespace.ts'
import { quoratePackageRoot } from '../../../scripts/lib/roots.ts'

const nodes = ['pve1', 'pve2', 'pve3']
export const tankAndSafeStorages =
  'zfspool: tank\n\tpool tank\n\tcontent images,rootdir\n\ndir: safe\n\tcontent backup\n\tshared 1\n'
export type FakeProxmoxCluster = ReturnType<typeof createFakeCluster>

export function testWithFakeCluster(title: string, run: (cluster: FakeProxmoxCluster) => Promise<void> | void): void {
  const skipReason = daemonSkipReason('python3')
  if (skipReason !== null) return test.skip(`${title} (skipped: ${skipReason})`, () => {})
  test(title, async () => {
    const root = createMemoryFolder('quorate-cluster-')
    try {
      await run(createFakeCluster(root))
    } finally {
      rmSync(root, { recursive: true })
    }
  })
}

/** `root` is the folder of pve1, and of any host that is not a node. All hosts use its bin and etc/pve. */
function createFakeCluster(folder: string) {
  const root = join(folder, 'pve1')
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  for (const node of nodes) {
    mkdirSync(join(root, 'etc/pve/nodes', node), { recursive: true })
    write(`../${node}/etc/hostname`, `${node}\n`)
    write(`../${node}/run/sim/host`, `${node}\n`)
    if (node !== 'pve1') symlinkSync(join(root, 'etc/pve'), join(folder, node, 'etc/pve'))
  }
  for (const name of ['pvesh', 'pct', 'qm', 'pvesm', 'vzdump'])
    write(`bin/${name}`, `#!/bin/sh\nexec '${quoratePackageRoot}/scripts/lib/simulator/bin/${name}' "$@"\n`)
  const on = (node: string, [program = '', ...args]: readonly string[]) => {
    // Without /usr/sbin, where the health check would find this machine's zpool and smartctl.
    const env = { PATH: `${root}/bin:/usr/bin:/bin`, QUORATE_ROOT: nodes.includes(node) ? join(folder, node) : root }
    const inside = args.map((arg) => (arg.startsWith('/etc/') ? root + arg : arg))
    const { status, stdout, stderr } = spawnSync(program, inside, { env, encoding: 'utf8' })
    return { exit: status ?? 127, stdout, stderr }
  }
  const ask = (node: string, args: readonly string[]) => Promise.resolve(on(node, args))
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  return { root, on, read, write, commands: { query: ask, run: ask } }
}

/** A clock whose `sleep` returns at once and advances the time by at least `minSleepMs`. */
export function instantClock(minSleepMs = 100_000, start = 0): Clock {
  let now = start
  return {
    now: () => now,
    sleep: (ms) => Promise.resolve(void (now += Math.max(minSleepMs, ms))),
    after: () => () => {},
  }
}
