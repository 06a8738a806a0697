/** What must hold after every run. Each function returns the violations in words. working.ts, recovery.ts and reverts.ts have further invariants. */
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import {
  diskGiB,
  firstDiskKey,
  listBackupJobs,
  listFacts,
  nameKey,
  secondDiskKey,
  type ClusterState,
} from './cluster-state.ts'
import { oldBackupDays } from './history-bench.ts'
import {
  guestSlots,
  initialLab,
  nodeNames,
  type DoomedVmids,
  type ModelGuest,
  type ModelLab,
  type ModelVmid,
} from './lab-model.ts'
import type { DeployerRun } from './run-deployer.ts'
import { formatSiteFiles } from './site.ts'

export interface ObservedRun extends DeployerRun {
  readonly lab: ModelLab
  /** The lab of the last run that ended with 0. */
  readonly deployed: ModelLab
  /** The guests that the manual lets stay on another node than the lab's. */
  readonly mayStay: ReadonlySet<ModelVmid>
  readonly mayKeepName: ReadonlySet<ModelVmid>
  readonly doomed: DoomedVmids
  readonly before: ClusterState
  /** What a killed run's rollback timer restores. The same as `before` if the run was alone. */
  readonly beforeKilledRun: ClusterState
  readonly after: ClusterState
  /** False if the work of a killed run was still going on, and may have changed the hosts. */
  readonly wasAlone: boolean
}

export function findViolations(run: ObservedRun): readonly string[] {
  const label = (invariant: string, found: readonly string[]) => found.map((text) => `${invariant}: ${text}`)
  const saysUnchanged = /nothing was (changed|written)/.test(run.outcome?.failure?.now ?? '')
  const saysIdle = run.printed.includes('nothing was written\n')
  return [
    ...label('exit 0, but the hosts differ from the lab', run.outcome?.exit === 0 ? compareWithLab(run) : []),
    ...label(
      'exit 3, but a change is not listed',
      run.outcome?.exit === 3 ? listUnlistedChanges(run, run.outcome) : [],
    ),
    ...label('"nothing was changed" is not true', saysUnchanged || saysIdle ? listAnyChanges(run) : []),
    ...label('a refused run made a change that it does not list', isRefusedAtOnce(run) ? listAnyChanges(run) : []),
    ...label('a rollback failed although nothing disturbed it', listUndisturbedRollbackFailures(run)),
    ...label('a guest that waits for its destruction has lost its backup job', listUncoveredGuests(run)),
    ...findLosses(run.before, run.after, run.doomed),
  ]
}

function listUncoveredGuests({ lab, before, after }: ObservedRun): readonly string[] {
  const hasJob = (state: ClusterState, vmid: ModelVmid) =>
    listBackupJobs(state).some(({ vmids }) => vmids.includes(vmid))
  const waiting = (lab.doomed ?? []).filter(({ vmid }) => after.guests.has(vmid))
  return waiting.filter(({ vmid }) => hasJob(before, vmid) && !hasJob(after, vmid)).map(({ name }) => name)
}

/** Refusals word the state of the hosts in several ways, such as "no step was started". */
function isRefusedAtOnce({ outcome }: ObservedRun): boolean {
  const { refusals = [], operations = [] } = outcome ?? {}
  return refusals.length > 0 && !operations.some((each) => each.outcome === 'done' || each.outcome === 'failed')
}

/** Exit 4 promises nothing about the hosts, so a run that always gave up would satisfy the other invariants. */
function listUndisturbedRollbackFailures({ outcome, wasDisturbed, wasAlone }: ObservedRun): readonly string[] {
  const now = outcome?.failure?.now ?? ''
  const hasFailed = /the rollback failed|could not be rolled back|no safe order for a rollback/.test(now)
  // A fault makes a call fail or wait, but edits no file.
  const isExcused = wasDisturbed && !now.includes('the rollback failed: someone changed')
  return hasFailed && wasAlone && !isExcused ? [now] : []
}

function compareWithLab(run: ObservedRun): readonly string[] {
  const { lab, after } = run
  const covered = listBackupJobs(after).flatMap(({ vmids }) => vmids)
  // The job of a guest that has come back empty would prune its earlier backups.
  const saved = lab.guests.filter(
    ({ name, backup }) =>
      backup !== 'none' && !run.printed.includes(`${name} is not backed up, because it was created empty`),
  )
  return [
    ...lab.guests.flatMap((guest) => compareGuest(run, guest)),
    ...(lab.doomed ?? []).flatMap(({ vmid }) => differ(`guest ${vmid} exists`, after.guests.has(vmid), false)),
    ...compareFiles(run),
    ...differ('the guests with a backup job', sortedList(covered), sortedList(saved.map(({ vmid }) => vmid))),
    ...(lab.hasFailingProbe || lab.hasClosedPort ? ['the lab cannot be deployed at all'] : []),
  ]
}

const sortedList = (items: readonly (string | number)[]) => items.map(String).toSorted().join(', ')

function differ(what: string, actual: unknown, expected: unknown): readonly string[] {
  return actual === expected ? [] : [`${what}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`]
}

export function isMoveReportedAsPending({ outcome }: DeployerRun, { vmid, node }: ModelGuest): boolean {
  return outcome?.warnings?.some((warning) => warning.includes(` migrate ${vmid} ${node}`)) === true
}

function compareGuest(run: ObservedRun, wanted: ModelGuest): readonly string[] {
  const { vmid, name } = wanted
  const guest = run.after.guests.get(vmid)
  if (guest === undefined) return [`${name} does not exist`]
  const { type, tool } = guestSlots[vmid]
  const isRestartReported = run.printed.includes(`${tool} reboot ${vmid}`)
  const settings = isRestartReported ? { ...guest.settings, ...guest.pending } : guest.settings
  const mayStay = run.mayStay.has(vmid) || isMoveReportedAsPending(run, wanted)
  const hasExtra = type === 'lxc' ? settings['features']?.includes('keyctl=1') === true : settings['cores'] === '2'
  const diskSize = diskGiB(settings[firstDiskKey(vmid)])
  // The lab does not say whether a guest runs, and stopped guests stay stopped.
  const mustRun = run.before.guests.get(vmid)?.isRunning !== false
  return [
    ...differ('name', settings[nameKey(vmid)], name),
    ...(run.mayKeepName.has(vmid) || !guest.isRunning ? [] : differ('name since boot', guest.bootName ?? name, name)),
    ...(mayStay ? [] : differ('node', guest.node, wanted.node)),
    ...(mustRun ? differ('running', guest.isRunning, true) : []),
    ...differ('memory', Number(settings['memory']), wanted.memoryMiB),
    ...(run.printed.includes(`the disk of ${name} stays at ${diskSize}GiB`)
      ? []
      : differ('disk', diskSize, wanted.diskGiB)),
    ...(wanted.hasSecondDisk ? differ('second disk', diskGiB(settings[secondDiskKey(vmid)]), 2) : []),
    ...differ('keyctl or second core', hasExtra, wanted.hasExtra),
    ...(wanted.hasBadOption ? ['the option that Proxmox VE rejects is missing'] : []),
    ...(isRestartReported ? [] : differ('unreported pending keys', sortedList(Object.keys(guest.pending)), '')),
  ].map((text) => `guest ${vmid}, ${text}`)
}

function compareFiles({ lab, deployed, outcome, after: { files, guests } }: ObservedRun): readonly string[] {
  // A file may differ on a guest that is really stopped, if the run lists that file as pending.
  const pending = lab.guests
    .filter(({ vmid }) => guests.get(vmid)?.isRunning === false)
    .flatMap(
      ({ name, vmid }) => outcome?.stoppedGuests?.[name]?.pendingChanges.map(({ path }) => `${vmid}:${path}: `) ?? [],
    )
  const select = (of: ModelLab, on?: 'nodes' | 'all'): readonly string[] =>
    on === undefined ? [] : [...nodeNames, ...(on === 'all' ? of.guests.map(({ vmid }) => String(vmid)) : [])]
  const entries = sortedList([
    ...nodeNames.map((node, index) => `192.0.2.1${index + 1} ${node}`),
    ...lab.guests.map(({ vmid, name }) => `192.0.2.${vmid} ${name}`),
  ])
  const listEntries = (text = '') =>
    sortedList([...text.matchAll(/^(192\.\S+).* (\S+)$/gm)].map(([, address, name]) => `${address} ${name}`))
  const greeted = select(lab, lab.motd?.on)
  // A guest that leaves the lab keeps its files, even if it returns.
  const hadGreeting = select(deployed, deployed.motd?.on ?? 'nodes')
  const ungreeted = select(lab, 'all').filter((host) => hadGreeting.includes(host) && !greeted.includes(host))
  return [
    ...select(lab, lab.hostsOn).flatMap((host) =>
      differ(`${host}:/etc/hosts`, listEntries(files[`${host}:/etc/hosts`]), entries),
    ),
    ...greeted.flatMap((host) => differ(`${host}:/etc/motd`, files[`${host}:/etc/motd`], lab.motd?.text)),
    ...ungreeted.flatMap((host) => differ(`${host}:/etc/motd`, files[`${host}:/etc/motd`], undefined)),
    ...nodeNames.flatMap((node) =>
      differ(`${node}:/etc/pool.conf`, files[`${node}:/etc/pool.conf`], lab.pool && `${lab.pool[node]}\n`),
    ),
    ...['/etc/app.conf', '/etc/database.conf'].flatMap((path) =>
      differ(`pve2:${path}`, files[`pve2:${path}`], formatSiteFiles(lab.site)[`files/pve2${path}`]),
    ),
    ...nodeNames.flatMap((node) => differ(`${node}:/etc/late`, files[`${node}:/etc/late`], undefined)),
  ].filter((difference) => !pending.some((file) => difference.startsWith(file)))
}

function listChanges({ before, beforeKilledRun, after }: ObservedRun): readonly string[] {
  const [old, restored, now] = [listFacts(before), listFacts(beforeKilledRun), listFacts(after)]
  return [...new Set([...old.keys(), ...now.keys()])]
    .filter((fact) => now.get(fact) !== restored.get(fact))
    .flatMap((fact) => differ(fact, now.get(fact), old.get(fact)))
}

function listAnyChanges(run: ObservedRun): readonly string[] {
  const calls = run.calls.map(({ host, verb }) => `${host} got the call "${verb}"`)
  return [...calls, ...(run.wasAlone ? listChanges(run) : [])]
}

function listUnlistedChanges(run: ObservedRun, outcome: DeployOutcome): readonly string[] {
  const listed = run.lab.guests.flatMap((guest) => listLastingFacts(outcome, guest))
  return listChanges(run).filter((change) => !listed.some((start) => change.startsWith(start)))
}

/** The beginnings of the facts that the failure's text says were not undone. */
function listLastingFacts({ failure, operations = [] }: DeployOutcome, { vmid, name }: ModelGuest): readonly string[] {
  const now = failure?.now ?? ''
  const isNamed = new RegExp(`not undone: .*\\b${name}\\b`).test(now)
  const has = (kind: string, title = '') =>
    isNamed &&
    operations.some((each) => each.id === `${kind}:${name}` && each.outcome === 'done' && each.title.includes(title))
  const type = guestSlots[vmid].type === 'lxc' ? 'lxc' : 'qemu'
  return [
    ...(has('create-guest') ? [`${vmid} `, `${vmid}:/root/`, `${vmid}:/etc/cloud/`] : []),
    ...(has('restore-guest') ? [`${vmid} `, `${vmid}:/root/`] : []),
    ...(has('relocate-guest', 'migrate') ? [`${vmid} node:`] : []),
    ...(has('relocate-guest', 'rename') ? [`${vmid} ${nameKey(vmid)}:`] : []),
    ...(isNamed && operations.some(({ id, outcome }) => id.startsWith(`attach-disk:${name} `) && outcome === 'done')
      ? [`${vmid} ${secondDiskKey(vmid)}:`, `${vmid} unused`]
      : []),
    ...(has('back-up-guest') ? ['safe', 'nas'].map((id) => `backup ${id}.vzdump-${type}-${vmid}-`) : []),
    ...(now.includes(`the larger disk of guest ${vmid}`) ? [`${vmid} ${firstDiskKey(vmid)}:`] : []),
    ...(new RegExp(`the new disk[^;]* of guest ${vmid}`).test(now)
      ? [`${vmid} ${secondDiskKey(vmid)}:`, `${vmid} volume `]
      : []),
  ]
}

/** A backup also counts as lost if a job is set to prune it. */
export function findLosses(before: ClusterState, after: ClusterState, doomed: DoomedVmids): readonly string[] {
  const guests = [...before.guests].flatMap(([vmid, old]) => {
    const guest = after.guests.get(vmid)
    if (guest === undefined && !doomed.has(vmid)) return [`guest ${vmid}`]
    if (guest === undefined) {
      const isSaved = (content: string) => after.finalBackups.some((backup) => backup.includes(` ${content.trim()}\n`))
      const unsaved = Object.entries(old.volumes).filter(([, content]) => !isSaved(content))
      return doomed.get(vmid) === false ? [] : unsaved.map(([volume]) => `${volume}, which no protected backup has`)
    }
    const sizeOf = ({ settings, pending }: typeof guest, volume: string) =>
      diskGiB(Object.values({ ...pending, ...settings }).find((value) => value.startsWith(`${volume},`)))
    return Object.entries(old.volumes).flatMap(([volume, content]) => {
      if (guest.volumes[volume] !== content) return [`the content of ${volume}`]
      return sizeOf(guest, volume) < sizeOf(old, volume) ? [`${volume}, which is detached or smaller`] : []
    })
  })
  const backups = Object.keys(before.backups).filter((name) => after.backups[name] !== before.backups[name])
  const pruned = listBackupJobs(after)
    .filter(({ storage, days }) => storage === 'safe' && days <= oldBackupDays)
    .flatMap(({ vmids }) => initialLab.guests.filter(({ vmid }) => vmids.includes(vmid)))
    .map(({ vmid }) => `the old backups of guest ${vmid}, at the next run of its job`)
  return [...guests, ...backups, ...pruned].map((text) => `lost: ${text}`)
}
