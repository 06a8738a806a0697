/** Stops a run that would overwrite edited or unmanaged files without permission, and shows those files. */
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { failed, nothingChangedMessage, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { PendingFileChangeAssessment } from '../../hosts/state/assess.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { isPmxcfsPath } from '../../proxmox/cluster/plan-membership.ts'
import {
  dedupeFilesSharedByPmxcfs,
  clusterWideFileIdentity,
  hostsSharingPmxcfs,
} from '../../hosts/state/pmxcfs-sharing.ts'
import { diffManualEdits, type ManualFileEditDiff, type ManuallyEditedFile } from '../../hosts/state/manual-edits.ts'
import type { TargetVsHostsComparison } from '../compare-with-hosts.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import type { DeployRequest } from '../../engine/request.ts'
import { findUnmanagedRunningServiceParts } from '../../hosts/state/assumed-state.ts'
import type { Session } from '../../hosts/session.ts'
import {
  areEditsKept,
  isPullablePath,
  indexCoManagedFiles,
  compareDriftWithLab,
  listSettingDifferences,
  describeSettingDifference,
} from '../../hosts/state/setting-drift.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { inflect } from '../../../../renderers/shared/words.ts'

type UnmanagedCheckInput = Pick<TargetVsHostsComparison, 'facts' | 'target' | 'assessment' | 'membershipPlan'>

type LabFiles = ReturnType<typeof indexCoManagedFiles>

/** The directory on the host where overwritten files are saved. */
const backupDirectory = '/var/lib/quorate/adopted/'

/**
 * Throws a FailureError if a host to be changed has files that were edited after deployment, or files that quorate
 * never wrote ("foreign"). Records their content in the run's progress. With --only, files on other hosts are ignored.
 */
export async function refuseOverwritingUnmanagedFiles(
  run: Pick<DeploymentRun, 'progress' | 'secrets' | 'only' | 'adopt' | 'override' | 'session' | 'outerCommand'>,
  input: UnmanagedCheckInput,
  kind: 'edited' | 'foreign',
): Promise<void> {
  const { facts, target, assessment } = input
  const blocking = findBlockingFiles(facts, target, assessment, run)
  if (blocking[kind].length === 0) return
  const disks = findDiskProblems(listGuestHardwareStates(facts, target))
  const listDisks = ({ path }: ManuallyEditedFile) =>
    disks.filter(({ guest }) => isSamePathIgnoringGuestNode(guest.path, path))
  // Such a guest has a refusal of its own, which no option overrides.
  const unmanaged = dedupeFilesSharedByPmxcfs(facts, blocking[kind]).filter(
    (file) => !listDisks(file).some(({ isBlocking }) => isBlocking),
  )
  if (unmanaged.length === 0) return
  const edits = await diffManualEdits(run.session, facts, target, unmanaged, run.secrets)
  run.progress.edits = [...(run.progress.edits ?? []), ...edits]
  const labFiles = indexCoManagedFiles(Object.values(target.hosts))
  throw unmanagedFilesError(
    unmanaged,
    unmanaged.flatMap((file) => describeOverwrittenSettings(input, file, labFiles)),
    unmanaged.some((file) => canPull(input, file, labFiles)),
    unmanaged.flatMap(listDisks).flatMap(({ repair }) => repair?.volume ?? []),
    run.outerCommand === undefined ? await suggestUnblockedHosts(run, input, Object.values(blocking).flat()) : '',
  )
}

/** Throws a FailureError (exit 2) if --override names a file on a host that --only excludes. */
export function refuseOverrideOnUnselectedHost(request: Pick<DeployRequest, 'override' | 'only'>): void {
  const outside = request.override.filter((name) => !isHostSelectedByOnlyOption(request, parseHostPath(name).host))
  if (outside.length === 0) return
  const next = `add ${outside.map((name) => parseHostPath(name).host).join(', ')} to --only`
  throw refusalError(
    'usage',
    `${outside.join(', ')} is on a host that --only excludes`,
    '--override',
    'nothing was changed',
    next,
    2,
  )
}

function findBlockingFiles(
  facts: LabFacts,
  target: LabRendering,
  { drifted, upToDateFiles, foreign, exposed }: PendingFileChangeAssessment,
  run: Pick<DeployRequest, 'override' | 'only' | 'adopt'>,
): Readonly<Record<'edited' | 'foreign', readonly ManuallyEditedFile[]>> {
  // An edit that has been copied into the lab does not block, because the file already has the desired content.
  const isWanted = (host: string, path: string) => upToDateFiles[host]?.some(({ file }) => file.path === path) === true
  const overridden = new Set(run.override.map((name) => clusterWideFileIdentity(facts, parseHostPath(name))))
  const edited = drifted.filter(
    (file) =>
      isHostSelectedByOnlyOption(run, file.host) &&
      !isWanted(file.host, file.path) &&
      !areEditsKept(facts, target, file) &&
      !overridden.has(clusterWideFileIdentity(facts, file)),
  )
  const withReason = (entry: ManuallyEditedFile): ManuallyEditedFile => {
    const why = exposed[`${entry.host}:${entry.path}`]
    return why === undefined ? entry : { ...entry, why }
  }
  return {
    edited: edited.map(withReason),
    foreign: run.adopt ? [] : foreign.map((name) => withReason({ ...parseHostPath(name), kind: 'foreign' })),
  }
}

function parseHostPath(name: string): Pick<ManualFileEditDiff, 'host' | 'path'> {
  const end = name.indexOf(':')
  return { host: name.slice(0, end), path: name.slice(end + 1) }
}

export function refuseNeedlessOverrides(
  { drifted, foreign }: PendingFileChangeAssessment,
  { override }: Pick<DeployRequest, 'override'>,
): void {
  const isEdited = (name: string) => drifted.some(({ host, path }) => name === `${host}:${path}`)
  const needless = override.filter((name) => !isEdited(name))
  const [first] = needless
  if (first !== undefined) {
    const defaultHint =
      'specify HOST:PATH as "quorate drift" shows it, or omit --override, which is needed only for edited files'
    const next = foreign.includes(first)
      ? `quorate does not manage ${first} yet; use --adopt to take it over`
      : defaultHint
    throw refusalError(
      'nothing-to-override',
      `${needless.join(', ')} ${inflect(needless, 'has', 'have')} not been edited`,
      needless.join(', '),
      nothingChangedMessage,
      next,
      2,
    )
  }
}

/** Returns an --only suggestion if the unblocked hosts can be deployed on their own, and otherwise an empty string. */
async function suggestUnblockedHosts(
  run: Pick<DeploymentRun, 'only' | 'session'>,
  { facts, target, membershipPlan }: UnmanagedCheckInput,
  files: readonly ManuallyEditedFile[],
): Promise<string> {
  // A file below /etc/pve blocks every node that shares it.
  const blocked = new Set(
    files.flatMap(({ host, path }) =>
      isPmxcfsPath(path) ? hostsSharingPmxcfs(facts, host).map((entry) => entry.host) : [host],
    ),
  )
  const selected = [...facts.keys()].filter((host) => isHostSelectedByOnlyOption(run, host))
  const unblocked = selected.filter((host) => !blocked.has(host))
  const idle = await findIdleHosts(run.session, new Map([...facts].filter(([host]) => blocked.has(host))), target)
  const groups = unblocked.flatMap((host) => target.hosts[host]?.groups ?? [])
  // A guest that does not exist yet is created by its node.
  const needsBlocked = unblocked.some(
    (host) => facts.get(host)?.isUncreated === true && blocked.has(target.guests?.[host]?.node ?? ''),
  )
  if (
    unblocked.length === 0 ||
    // Nodes cannot join or leave the cluster in a partial run.
    membershipPlan !== null ||
    needsBlocked ||
    groups.some(({ members }) => members.some(({ host }) => idle.includes(host)))
  )
    return ''
  const names = [...blocked].toSorted().join(', ')
  return `; only ${names} ${blocked.size === 1 ? 'is' : 'are'} blocked, so you can deploy the rest with --only ${unblocked.join(' ')}`
}

/**
 * Finds the hosts that were never deployed to and that do not already run all their services. A group cannot become
 * healthy without those hosts.
 */
async function findIdleHosts(session: Session, facts: LabFacts, target: LabRendering): Promise<readonly string[]> {
  const neverDeployed = new Map([...facts].filter(([, { manifest }]) => manifest === null))
  const running = await findUnmanagedRunningServiceParts(session, neverDeployed, target)
  return [...neverDeployed.keys()].filter(
    (host) => (running.get(host)?.size ?? 0) < (target.hosts[host]?.parts.length ?? 0),
  )
}

function describeOverwrittenSettings(
  { facts, target }: UnmanagedCheckInput,
  { host, path, kind }: ManuallyEditedFile,
  labFiles: LabFiles,
): readonly string[] {
  const [fact, file] = [
    facts.get(host),
    indexCoManagedFiles(Object.values(target.hosts).filter((each) => each.host === host)).get(path),
  ]
  const settings =
    kind !== 'foreign'
      ? compareDriftWithLab(fact, path, labFiles)
      : file === undefined
        ? []
        : listSettingDifferences(file, fact?.texts[path] ?? '').filter(({ field }) => field !== null)
  return settings.map((each) => describeSettingDifference(target, path, each))
}

/** `quorate pull` refuses a setting that has also been changed in the lab. */
function canPull({ facts }: UnmanagedCheckInput, { host, path }: ManuallyEditedFile, labFiles: LabFiles): boolean {
  return (
    isPullablePath(path) &&
    compareDriftWithLab(facts.get(host), path, labFiles).every(({ wanted, inLab = wanted }) => inLab === wanted)
  )
}

function unmanagedFilesError(
  unmanaged: readonly ManuallyEditedFile[],
  settings: readonly string[],
  isPullable: boolean,
  detachedVolumes: readonly string[],
  alternative: string,
): FailureError {
  const names = unmanaged.map(({ host, path }) => `${host}:${path}`)
  const all = names.join(', ')
  const details =
    settings.length === 0 ? '' : ` (${settings.slice(0, 10).join('; ')}${settings.length > 10 ? '; …' : ''})`
  const isSingle = names.length === 1
  if (unmanaged.some(({ kind }) => kind === 'foreign')) {
    return refusalError(
      'unmanaged-files',
      `${names.length} ${isSingle ? 'file already exists and is' : 'files already exist and are'} not managed by quorate: ${all}${details}`,
      all,
      nothingChangedMessage,
      `copy anything you want to keep into the lab, then use --adopt to overwrite ${isSingle ? 'the file' : 'the files'} (the old content is saved on the host in ${backupDirectory})${alternative}`,
      4,
    )
  }
  const overrides = names.map((name) => `--override ${name}`).join(' ')
  const copy = `copy the change into the lab${isPullable ? ' with "quorate pull"' : ''}`
  const overwrite = `overwrite it with ${overrides} (the old content is saved on the host in ${backupDirectory})`
  const next =
    detachedVolumes.length === 0
      ? `${copy}, or ${overwrite}`
      : `to attach ${detachedVolumes.join(', ')} again, ${overwrite}; or, to leave that data detached and without backups, ${copy}`
  return refusalError(
    'files-drifted',
    `${names.length} ${isSingle ? 'file was' : 'files were'} changed on the hosts after being deployed: ${all}${details}`,
    all,
    nothingChangedMessage,
    `${next}${alternative}`,
    4,
  )
}

function refusalError(
  code: FailureCode,
  what: string,
  where: string,
  now: string,
  next: string,
  exit: 2 | 4,
): FailureError {
  return failed(code, where, { what, now, next, exit })
}
