/** Three nodes in a folder, whose Proxmox VE is test/twin/machines/inside/pve-guests.py. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import type { Clock } from '../../../scripts/lib/deployment/clock.ts'
import { memoryFolder } from '../../memory-folder.ts'
import { missing } from '../../renderers/daemons/namespace.ts'

export const standInPrograms = ['pvesh', 'pct', 'qm', 'pvesm', 'pvesr', 'ha-manager', 'vzdump']
export type Cluster = ReturnType<typeof clusterIn>

export function withCluster(title: string, run: (cluster: Cluster) => Promise<void> | void): void {
  const why = missing('python3')
  if (why !== null) return test.skip(`${title} (skipped: ${why})`, () => {})
  test(title, async () => {
    const root = memoryFolder('quorate-cluster-')
    try {
      await run(clusterIn(root))
    } finally {
      rmSync(root, { recursive: true })
    }
  })
}

function clusterIn(root: string) {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  for (const folder of ['bin', 'run', ...[1, 2, 3].map((id) => `etc/pve/nodes/pve${id}`)])
    mkdirSync(join(root, folder), { recursive: true })
  for (const name of standInPrograms)
    symlinkSync(join(import.meta.dirname, '../../twin/machines/inside/pve-guests.py'), join(root, 'bin', name))
  const on = (node: string, [program = '', ...words]: readonly string[]) => {
    const env = { PATH: `${root}/bin:/usr/bin:/bin`, QUORATE_ROOT: root, NODE: node }
    const inside = words.map((word) => (word.startsWith('/etc/') ? root + word : word))
    const { status, stdout, stderr } = spawnSync(program, inside, { env, encoding: 'utf8' })
    return { exit: status ?? 127, stdout, stderr }
  }
  const ask = (node: string, words: readonly string[]) => Promise.resolve(on(node, words))
  const read = (path: string) => readFileSync(join(root, path), 'utf8')
  const state = () => JSON.parse(read('etc/pve/stand-in.json')) as Record<string, Record<string, string>>
  const set = (more: object) => write('etc/pve/stand-in.json', JSON.stringify({ ...state(), ...more }))
  write('etc/pve/stand-in.json', '{}')
  return { root, on, read, write, state, set, commands: { ask, run: ask } }
}

/** Whoever sleeps by it is awake at once, and at least so many milliseconds later. */
export function hastyClock(least = 100_000, start = 0): Clock {
  let now = start
  return { now: () => now, sleep: (ms) => Promise.resolve(void (now += Math.max(least, ms))), after: () => () => {} }
}
