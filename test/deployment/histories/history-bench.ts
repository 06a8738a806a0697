/** A git repository and a simulated cluster on which the initial lab is deployed, and the means to work with both. */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../../bundle/temporary-repository.ts'
import { startTestBench } from '../bench.ts'
import { isLeased, pendingTimers } from '../host-inventory.ts'
import { removeHostFolders } from '../remove-hosts.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { readClusterState } from './cluster-state.ts'
import { formatLabFiles, guestSlots, initialLab, newModelGuest, nodeNames, vmids, type ModelLab } from './lab-model.ts'
import { setNasState } from './nas.ts'
import { installProxmoxFaultSwitch } from './proxmox-fault.ts'
import { runDeployer } from './run-deployer.ts'

export interface HistoryClone extends Pick<TemporaryRepository, 'git'> {
  /** The lab's folder in the repository. */
  readonly lab: string
  /** Returns the commit's hash. */
  commit(lab: ModelLab): Promise<string>
}

export interface HistoryBench extends HistoryClone {
  readonly hosts: SimulatedLab
  /** Clones the repository as it is now. */
  clone(options: { readonly isShallow: boolean }): Promise<HistoryClone>
  /** Runs a program on a node, as an administrator would. Returns whether it succeeded. */
  type(node: string, ...argv: readonly (string | number)[]): boolean
  /** Waits until no lease, rollback timer or background job is left, and the guests have booted. */
  settle(): Promise<void>
  close(): Promise<void>
}

/** The guests of the initial lab have a backup from each of this many past days. */
export const oldBackupDays = 2

/** The date as it is in the name of a backup. */
const formatDay = (time: Date) => time.toLocaleDateString('sv').replaceAll('-', '_')

const oldBackupTimes = Array.from(
  { length: oldBackupDays },
  (_, index) => new Date(Date.now() - (oldBackupDays - index) * 86_400_000),
)

export const isOldBackup = (name: string): boolean => oldBackupTimes.some((time) => name.includes(formatDay(time)))

const hostFolderNames = [...nodeNames, ...vmids.map((vmid) => guestSlots[vmid].names[0])]

interface BenchFolders {
  readonly hosts: string
  readonly repository: string
}

let template: Promise<BenchFolders> | undefined

/** The initial deployment runs once per process, and each history gets a copy of its result. */
export async function startHistoryBench(): Promise<HistoryBench> {
  const bench = await startBench(await (template ??= deployInitialLab()))
  // Each start of the hosts has a new login key, which only the nodes get by themselves.
  const keys = join(bench.hosts.folder('pve1'), 'etc/pve/priv/authorized_keys')
  for (const { name } of initialLab.guests) cpSync(keys, join(bench.hosts.folder(name), 'root/.ssh/authorized_keys'))
  await bench.settle()
  return bench
}

async function deployInitialLab(): Promise<BenchFolders> {
  const bench = await startBench()
  const folders = { hosts: dirname(bench.hosts.folder('pve1')), repository: dirname(bench.lab) }
  process.once('exit', () => Object.values(folders).forEach((folder: string) => removeHostFolders(folder)))
  try {
    // The simulated pct and qm find a guest's folder by its name.
    for (const { names } of Object.values(guestSlots)) symlinkSync(names[0], join(folders.hosts, names[1]))
    await bench.commit(initialLab)
    const { outcome, printed } = await runDeployer(bench, {}, null)
    if (outcome?.exit !== 0) throw new Error(`the initial lab cannot be deployed:\n${printed}`)
    for (const time of oldBackupTimes) createOldBackups(bench, time)
  } finally {
    await bench.hosts.close()
  }
  return folders
}

function createOldBackups(bench: HistoryBench, time: Date): void {
  for (const { node, vmid } of initialLab.guests) {
    const folder = join(bench.hosts.folder(node), 'run/backups')
    mkdirSync(folder, { recursive: true })
    const earlier = readdirSync(folder)
    if (!bench.type(node, 'vzdump', vmid, '--storage', 'safe')) throw new Error(`${vmid} cannot be backed up`)
    // The list of a storage has the time of the file, and vzdump prunes by the time in its name.
    const name = readdirSync(folder).find((each) => !earlier.includes(each)) ?? ''
    utimesSync(join(folder, name), time, time)
    for (const parent of [folder, join(folder, '../sim/checksums')])
      renameSync(join(parent, name), join(parent, name.replace(/\d{4}_\d\d_\d\d/, formatDay(time))))
  }
}

async function startBench(copyFrom?: BenchFolders): Promise<HistoryBench> {
  const repository = await createTemporaryRepository()
  if (copyFrom !== undefined) execFileSync('cp', ['-a', `${copyFrom.repository}/.`, repository.folder])
  const options = {
    proxmox: 'clustered',
    uncreatedGuests: hostFolderNames,
    ...(copyFrom && { copyFrom: copyFrom.hosts }),
  } as const
  const bench = await startTestBench(renderAllHosts(), 50, renderers, options)
  const hosts = bench.lab
  installProxmoxFaultSwitch(hosts)
  for (const node of nodeNames) writeFileSync(join(hosts.folder(node), 'run/sim/bridges'), 'vmbr0\n')
  setNasState(hosts, 'up')
  const repositories = [repository]
  return {
    ...openClone(repository),
    hosts,
    async clone({ isShallow }) {
      const clone = await createTemporaryRepository()
      repositories.push(clone)
      rmSync(join(clone.folder, '.git'), { recursive: true })
      // With a plain path, git would copy all objects and ignore the depth.
      clone.git('clone', '--quiet', ...(isShallow ? ['--depth', '1'] : []), `file://${repository.folder}`, '.')
      return openClone(clone)
    },
    type(node, program = '', ...args) {
      const root = hosts.folder(node)
      const env = { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root }
      return spawnSync(String(program), args.map(String), { env, cwd: root }).status === 0
    },
    settle: () => waitUntilQuiet(hosts),
    async close() {
      await bench.close()
      for (const each of repositories) await each.remove()
    },
  }
}

function openClone(repository: TemporaryRepository): HistoryClone {
  const lab = join(repository.folder, 'lab')
  return {
    lab,
    git: (...args) => repository.git(...args),
    async commit(model) {
      rmSync(lab, { recursive: true, force: true })
      const files = Object.entries(formatLabFiles(model)).map(([path, text]) => [`lab/${path}`, text] as const)
      return await repository.commit({ '.gitignore': 'node_modules/\n', ...Object.fromEntries(files) })
    },
  }
}

function renderAllHosts(): LabRendering {
  const files = formatLabFiles({ ...initialLab, guests: vmids.map((vmid) => newModelGuest(vmid, 'pve1')) })
  return renderLabFiles(files)
}

async function waitUntilQuiet(hosts: SimulatedLab): Promise<void> {
  const deadline = hosts.clock.now() + 3_600_000
  // The hosts notice a guest's start within 100 ms.
  await wall(150)
  for (let work = listPendingWork(hosts); work.length > 0; work = listPendingWork(hosts)) {
    if (hosts.clock.now() > deadline) throw new Error(`the hosts are still busy after an hour: ${work.join(', ')}`)
    await hosts.clock.sleep(10_000)
  }
}

function listPendingWork(hosts: SimulatedLab): readonly string[] {
  const running = hostFolderNames.filter((host) => hosts.node(host).reachable())
  const booting = [...readClusterState(hosts).guests]
    .filter(([vmid, { isRunning }]) => isRunning !== running.includes(guestSlots[vmid].names[0]))
    .map(([vmid]) => `the power of ${vmid}`)
  const jobs = running.flatMap((host) => [
    ...pendingTimers(hosts.folder(host)),
    ...readdirSync(join(hosts.folder(host), 'run/sim/services')),
    ...(isLeased(hosts.folder(host)) ? [`the lease on ${host}`] : []),
  ])
  return [...booting, ...jobs]
}
