/** Three Proxmox nodes in namespaces of their own, with the real corosync and the twin's stand-ins: what takes minutes with machines takes seconds. */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import { top } from '../../house/source-tree.ts'

const needed = ['/usr/sbin/corosync', '/usr/lib/python3/dist-packages/fusepy.py', '/dev/fuse']
const absent = process.getuid?.() === 0 ? needed.filter((path) => !existsSync(path)) : ['root']

/** A test that needs them. */
export const nodes: typeof test = Object.assign(
  (name: string, run: Parameters<typeof test>[1]) =>
    absent.length === 0 ? test(name, run) : test.skip(`${name} (missing: ${absent.join(', ')})`, run),
  test,
)

/**
 * What shell commands print, line by line. They have what nodes.sh defines, such as `on NODE COMMAND` with 1 to 3 for the node; nothing
 * of the nodes is left.
 */
export function onNodes(commands: string): readonly string[] {
  // A folder in which theirs are made: what is mounted there ends with them, and the folder stays.
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nodes-'))
  const { status, stdout, stderr } = spawnSync('unshare', unshareWords(commands), {
    encoding: 'utf8',
    timeout: 120_000,
    killSignal: 'SIGKILL',
    env: { ...process.env, TMPDIR: folder },
  })
  rmSync(folder, { recursive: true, force: true })
  if (status !== 0) throw new Error(`ended with ${status}:\n${stdout}${stderr.slice(-6000)}`)
  return stdout.split('\n').filter(Boolean)
}

/** As `onNodes`, for commands that read their standard input. */
export function startNodes(commands: string) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nodes-'))
  const env = { ...process.env, TMPDIR: folder }
  const child = spawn('unshare', unshareWords(commands), { env, stdio: ['pipe', 'pipe', 'ignore'] })
  return child.once('close', () => rmSync(folder, { recursive: true, force: true }))
}

function unshareWords(commands: string): readonly string[] {
  const words = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private']
  return [...words, 'sh', join(top, 'test/twin/namespaces/nodes.sh'), join(top, 'scripts/lib/twin/proxmox'), commands]
}
