/** What worked before a run works after it, unless the lab takes it away. It is observed on the hosts, without quorate. */
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { runCommandLine } from '../labs/cli-lab.ts'
import { readClusterState, type ClusterState } from './cluster-state.ts'
import type { HistoryBench } from './history-bench.ts'
import { guestSlots, nodeNames, type DoomedVmids, type ModelLab } from './lab-model.ts'
import { readNasStorage } from './nas.ts'
import { isMemberUp } from './pool.ts'
import { createTransport } from './run-deployer.ts'
import { readRunningSite } from './site.ts'

/** The names of the backends, storages, guests and probes that work. */
export type Working = ReadonlySet<string>

const names = {
  backend: 'the backend of the site',
  app: 'the probe of custom.app',
  database: 'the probe of custom.database',
  member: (node: string) => `the probe of custom.pool on ${node}`,
  storage: (id: string) => `the storage ${id}`,
  guest: (vmid: number) => `guest ${vmid}`,
}

export function observeWorking(hosts: SimulatedLab, { guests, files }: ClusterState): Working {
  const { appPort, appPassword, password, backendPort } = readRunningSite(hosts)
  const working = new Set<string>()
  if (appPort !== undefined && appPort === backendPort) working.add(names.backend)
  if (password !== undefined) working.add(names.database)
  if (password !== undefined && password === appPassword) working.add(names.app)
  for (const node of nodeNames) if (isMemberUp(hosts, node)) working.add(names.member(node))

  if (readNasStorage(hosts) === 'online') working.add(names.storage('nas'))
  if (/^dir: safe$/m.test(files['cluster:/etc/pve/storage.cfg'] ?? '')) working.add(names.storage('safe'))
  for (const [vmid, { isRunning }] of guests)
    if (isRunning && hosts.node(guestSlots[vmid].names[0]).reachable()) working.add(names.guest(vmid))
  return working
}

/** What the plan may remove. A guest that merely leaves the lab keeps running. */
function listRemoved({ site = {}, pool, nasExport }: ModelLab, doomed: DoomedVmids): Working {
  return new Set([
    ...(site.backendPort === undefined ? [names.backend] : []),
    ...(site.app === undefined ? [names.app] : []),
    ...(site.database === undefined ? [names.database] : []),
    ...(pool === undefined ? nodeNames.map(names.member) : []),
    ...(nasExport === undefined ? [names.storage('nas')] : []),
    ...doomed.keys().map(names.guest),
  ])
}

export interface EndedRun {
  /** Undefined if the deployer was killed. */
  readonly exit: number | undefined
  readonly lab: ModelLab
  readonly doomed: DoomedVmids
  /** What worked before the run, and before any killed run whose work was still going on. */
  readonly worked: Working
  readonly hadNas: boolean
}

/** A complete rollback must keep everything working too. Exit 4 promises nothing. */
export async function findBreakages(bench: HistoryBench, run: EndedRun): Promise<readonly string[]> {
  const { hosts } = bench
  const { exit, lab, worked } = run
  if (exit !== 0 && exit !== 3) return []

  const expected = exit === 0 ? worked.difference(listRemoved(lab, run.doomed)) : worked
  const listBroken = () => [...expected.difference(observeWorking(hosts, readClusterState(hosts)))]
  // A guest that has just been started is not reachable at once.
  if (listBroken().length > 0) await bench.settle()
  const faults = listBroken().map((name) => `${name} has stopped working`)
  if (exit === 0 && !run.hadNas && readNasStorage(hosts) === 'offline') faults.push('a new backup storage is offline')
  return faults.map((fault) => `exit ${exit}, but ${fault}`)
}

/** For a run that has ended with 0. A change is applied, or `drift` shows it. */
export async function findIgnoredChanges(bench: HistoryBench, lab: ModelLab): Promise<readonly string[]> {
  const { hosts } = bench
  const faults: string[] = []
  const option = lab.site?.app?.option
  if (option !== undefined && readRunningSite(hosts).lastOption !== option)
    faults.push(`exit 0, but the application's command has not run with "${option}"`)

  const { guests } = readClusterState(hosts)
  const differing = lab.guests.filter(({ vmid, isPrivileged = false }) => {
    const isUnprivileged = guests.get(vmid)?.settings['unprivileged'] === '1'
    return guestSlots[vmid].type === 'lxc' && isPrivileged === isUnprivileged
  })
  if (differing.length === 0) return faults

  const { exit, out } = await runCommandLine(createTransport(hosts, null).transport, `drift --lab ${bench.lab}`)
  const hidden = differing.filter(({ name }) => exit !== 1 || !new RegExp(`\\b${name}\\b.*privileged`).test(out))
  return [...faults, ...hidden.map(({ name }) => `"privileged" of ${name} is neither applied nor drift:\n${out}`)]
}
