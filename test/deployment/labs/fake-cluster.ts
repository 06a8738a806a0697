/** Three nodes in a folder, with Proxmox VE simulated by test/twin/machines/inside/pve-guests.py. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import type { Clock } from '../../../scripts/lib/clock.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { daemonSkipReason } from '../../renderers/daemons/namespace.ts'

export const fakeProxmoxPrograms = ['pvesh', 'pct', 'qm', 'pvesm', 'pvesr', 'ha-manager', 'vzdump']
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

function createFakeCluster(root: string) {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  for (const folder of ['bin', 'run', ...[1, 2, 3].map((id) => `etc/pve/nodes/pve${id}`)])
    mkdirSync(join(root, folder), { recursive: true })
  for (const name of fakeProxmoxPrograms)
    symlinkSync(join(import.meta.dirname, '../../twin/machines/inside/pve-guests.py'), join(root, 'bin', name))
  const on = (node: string, [program = '', ...args]: readonly string[]) => {
    // Without /usr/sbin, where the health check would find this machine's zpool and smartctl.
    const env = { PATH: `${root}/bin:/usr/bin:/bin`, QUORATE_ROOT: root, NODE: node }
    const inside = args.map((arg) => (arg.startsWith('/etc/') ? root + arg : arg))
    const { status, stdout, stderr } = spawnSync(program, inside, { env, encoding: 'utf8' })
    return { exit: status ?? 127, stdout, stderr }
  }
  const ask = (node: string, args: readonly string[]) => Promise.resolve(on(node, args))
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  const state = () => JSON.parse(read('etc/pve/stand-in.json')) as Record<string, Record<string, string>>
  const set = (more: object) => write('etc/pve/stand-in.json', JSON.stringify({ ...state(), ...more }))
  write('etc/pve/stand-in.json', '{}')
  return { root, on, read, write, state, set, commands: { query: ask, run: ask } }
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
