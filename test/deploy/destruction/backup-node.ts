/** One node in a folder, with the test doubles of Proxmox VE, for the checks and the making of a final backup. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveStorageCfg } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import { findBackupObstacles } from '../../../scripts/lib/deploy/destruction/backup-obstacles.ts'
import type { DoomedGuest } from '../../../scripts/lib/deploy/destruction/doomed-guest.ts'
import type { LockedRun } from '../../../scripts/lib/engine/run.ts'
import { listNodeStorages } from '../../../scripts/lib/proxmox/storages.ts'
import { simulatedProgramsFolder } from '../../../scripts/lib/simulator/lab.ts'
import { createLocalHost } from '../../deployment/local-host.ts'
import { useAndClose } from '../../tools/closing.ts'

const storageCfg = `zfspool: tank
\tpool tank/guests

pbs: vault
\tserver backup.example.com
\tdatastore main
\tcontent backup

dir: fast
\tcontent images,rootdir

dir: safe
\tcontent backup
`

export const container = 'hostname: notes\nunprivileged: 1\nrootfs: fast:vm-130-disk-0,size=1G\n'
export const vm = 'name: notes\nscsi0: fast:vm-130-disk-0,size=1G\n'

export type BackupNode = Awaited<ReturnType<typeof startNode>>

export const withBackupNode = (use: (node: BackupNode) => Promise<void>) => useAndClose(startNode(), use)

async function startNode() {
  const host = await createLocalHost()
  host.replace('pvesm', `exec '${simulatedProgramsFolder}/pvesm' "$@"`)
  host.write('etc/hostname', 'host\n')
  host.write('run/sim/host', 'host\n')
  // The test doubles find a node's folder by its name.
  host.write('run/sim/lab', `${host.root}/lab\n`)
  mkdirSync(join(host.root, 'lab'))
  symlinkSync(host.root, join(host.root, 'lab/host'))
  host.write('etc/pve/.version', '')
  host.write('etc/pve/storage.cfg', storageCfg)
  host.write('etc/pve/priv/storage/vault.pw', 'the password\n')

  const execute = ([program = '', ...args]: readonly string[]) => {
    const env = { PATH: `${host.root}/bin:${simulatedProgramsFolder}:/usr/bin:/bin`, QUORATE_ROOT: host.root }
    const { status, stdout, stderr } = spawnSync(program, args, { env, cwd: host.root, encoding: 'utf8' })
    return { exit: status ?? 127, stdout, stderr }
  }
  const commands = {
    query: (_node: string, argv: readonly string[]) => Promise.resolve(execute(argv)),
    run(_node: string, argv: readonly string[]) {
      const { exit, stdout, stderr } = execute(argv)
      return Promise.resolve({ exit, stdout: stdout + stderr, stderr: '' })
    },
  }

  let now = 0
  const clock = { now: () => now, sleep: (ms: number) => Promise.resolve(void (now += ms)) }
  const createRun = (more: object = {}) =>
    ({
      session: host.session,
      commands,
      clock,
      target: { hosts: {} },
      keepLease: async () => {},
      report: () => {},
      ...more,
    }) as unknown as LockedRun

  function createGuest(text: string, more: Partial<DoomedGuest> = {}): DoomedGuest {
    const tool = text.includes('rootfs') ? 'pct' : 'qm'
    host.write(`etc/pve/nodes/host/${tool === 'pct' ? 'lxc' : 'qemu-server'}/130.conf`, text)
    const config = parseGuestConfig(text)
    return { name: 'notes', node: 'host', vmid: 130, tool, addresses: [], backupStorage: 'safe', config, ...more }
  }

  const storages = await listNodeStorages(commands, 'host')
  return {
    ...host,
    createRun,
    createGuest,
    /** Runs in the node's root folder. */
    sh(script: string) {
      const { exit, stdout, stderr } = execute(['sh', '-ec', `umask 022; ${script}`])
      if (exit !== 0) throw new Error(`${script}: ${stderr}`)
      return stdout.trim()
    },
    /** Returns all reasons and their advice as one text, which is empty if there are none. */
    async findObstacles(text: string, guest: Partial<DoomedGuest> = {}, run: object = {}) {
      const sections = parsePveStorageCfg(host.read('etc/pve/storage.cfg') ?? '')
      const found = await findBackupObstacles(createRun(run), createGuest(text, guest), storages, sections)
      return found.map(({ what, next }) => `${what}: ${next}`).join('\n')
    },
  }
}
