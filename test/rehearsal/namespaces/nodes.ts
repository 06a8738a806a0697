/**
 * Three Proxmox VE nodes in namespaces, with the real corosync and the twin's test doubles. Tests that take minutes on
 * machines take seconds here.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import { repositoryRoot } from '../../conventions/source-tree.ts'

const needed = ['/usr/sbin/corosync', '/usr/lib/python3/dist-packages/fusepy.py', '/dev/fuse']
const absent = process.getuid?.() === 0 ? needed.filter((path) => !existsSync(path)) : ['root']

/** Defines a test that is skipped if this machine cannot run the nodes. */
export const namespaceNodesTest: typeof test = Object.assign(
  (name: string, run: Parameters<typeof test>[1]) =>
    absent.length === 0 ? test(name, run) : test.skip(`${name} (missing: ${absent.join(', ')})`, run),
  test,
)

/**
 * Runs shell commands and returns their output lines. The commands can use the functions of nodes.sh, such as `on NODE
 * COMMAND`, with NODE from 1 to 3. The nodes are removed afterwards.
 */
export function runOnNamespaceNodes(commands: string): readonly string[] {
  // The parent of the nodes' folders. Their mounts end with the namespaces, but the folder has to be removed.
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nodes-'))
  const { status, stdout, stderr } = spawnSync('unshare', unshareArgs(commands), {
    encoding: 'utf8',
    timeout: 120_000,
    killSignal: 'SIGKILL',
    env: { ...process.env, TMPDIR: folder },
  })
  rmSync(folder, { recursive: true, force: true })
  if (status !== 0) throw new Error(`ended with ${status}:\n${stdout}${stderr.slice(-6000)}`)
  return stdout.split('\n').filter(Boolean)
}

/** Like `runOnNamespaceNodes`, for commands that read their standard input. */
export function startNamespaceNodes(commands: string) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nodes-'))
  const env = { ...process.env, TMPDIR: folder }
  const child = spawn('unshare', unshareArgs(commands), { env, stdio: ['pipe', 'pipe', 'ignore'] })
  return child.once('close', () => rmSync(folder, { recursive: true, force: true }))
}

function unshareArgs(commands: string): readonly string[] {
  const flags = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private']
  return [
    ...flags,
    'sh',
    join(repositoryRoot, 'test/rehearsal/namespaces/nodes.sh'),
    join(repositoryRoot, 'scripts/lib/rehearsal/proxmox'),
    commands,
  ]
}
