/** Runs the script that lists a node's stopped guests on a folder, which has two containers and two VMs. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { queryIdleGuests, refreshGuestPower } from '../../../scripts/lib/proxmox/guest-power.ts'
import type { PveQueryRunner } from '../../../scripts/lib/proxmox/pvesh.ts'
import { suiteWithFolder } from '../../tools/folders.ts'

const test = suiteWithFolder('the idle guests of a node')

/** Container 201 and VM 301 are running. */
function createNode(folder: string, lxcLs: string): PveQueryRunner {
  const files = {
    'etc/pve/nodes/n1/lxc/201.conf': 'hostname: one\n',
    'etc/pve/nodes/n1/lxc/20.conf': 'hostname: two\n',
    'etc/pve/nodes/n1/qemu-server/301.conf': 'name: three\n',
    'etc/pve/nodes/n1/qemu-server/302.conf': 'name: four\n',
    'run/qemu-server/301.pid': '4711\n',
    'bin/lxc-ls': `#!/bin/sh\n${lxcLs}\n`,
    'bin/pct': '#!/bin/sh\n[ "$2" = 201 ] && echo "status: running" || echo "status: stopped"\n',
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text, { mode: 0o755 })
  }

  const env = { PATH: `${folder}/bin:/usr/bin:/bin`, QUORATE_ROOT: folder }
  return {
    query(_node, [program = '', ...args]) {
      const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
      return Promise.resolve({ exit: status ?? 255, stdout, stderr })
    },
  }
}

const listIdle = async (node: PveQueryRunner) => Object.fromEntries(await queryIdleGuests(node, 'n1'))

test('a guest is idle if it has neither a process nor a lock', async ({ folder }) => {
  const node = createNode(folder, 'echo 201')
  assert.equal(await listIdle(node), { 20: 'pct', 302: 'qm' })

  writeFileSync(join(folder, 'etc/pve/nodes/n1/lxc/20.conf'), 'lock: backup\n')
  assert.equal(await listIdle(node), { 302: 'qm' })
})

test('no container counts as stopped if lxc-ls fails, so pct is asked', async ({ folder }) => {
  const node = createNode(folder, 'exit 1')
  assert.equal(await listIdle(node), { 302: 'qm' })

  const outdated = [201, 20].map((vmid) => ({ vmid, node: 'n1', type: 'lxc', isRunning: false }) as const)
  const refreshed = await refreshGuestPower(node, 'n1', outdated)
  assert.equal(
    refreshed.map(({ isRunning }) => isRunning),
    [true, false],
  )
})

test('no VM counts as stopped without the folder of the process IDs', async ({ folder }) => {
  const node = createNode(folder, 'echo 201')
  rmSync(join(folder, 'run/qemu-server'), { recursive: true })
  assert.equal(await listIdle(node), { 20: 'pct' })
})

test.run()
