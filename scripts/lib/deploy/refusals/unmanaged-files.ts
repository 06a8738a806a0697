/** Stops a run that would overwrite edited or unmanaged files without permission, and shows those files. */
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { findFileInHostBundle } from '../../bundle/compare.ts'
import { isInitialFile } from '../../bundle/initial-files.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { failed, refused, type Failure } from '../../failure.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { isPmxcfsPath } from '../../proxmox/cluster/plan-membership.ts'
import {
  dedupeFilesSharedByPmxcfs,
  clusterWideFileIdentity,
  hostsSharingPmxcfs,
} from '../../hosts/state/pmxcfs-sharing.ts'
import { diffManualEdits, type ManualFileEditDiff, type ManuallyEditedFile } from '../../hosts/state/manual-edits.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import type { DeployRequest } from '../../engine/request.ts'
import { findRunningParts } from '../../hosts/state/assumed-state.ts'
import {
  areEditsKept,
  isPullablePath,
  indexCoManagedFiles,
  compareDriftWithLab,
  listSettingDifferences,
  type SettingDifference,
} from '../../hosts/state/setting-drift.ts'
import { describeSettingDifference } from '../../hosts/state/describe-setting.ts'
import { describeBlockingLinks, findAcceptedLink, findLinkTarget, type BlockingLink } from '../../hosts/state/links.ts'
import { createCommandFilter } from '../../hosts/state/undeployed-commands.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { inflect, formatNamesWithHasOrHave, pluralize } from '../../../../renderers/shared/words.ts'
import { attachDiskKind } from '../operation-kinds/guest-disks.ts'
import { encodeHostPathArgument, formatHostPath, type PathOnHost } from '../../hosts/host-path.ts'

type Files = readonly ManuallyEditedFile[]
type LabFiles = ReturnType<typeof indexCoManagedFiles>

/** The directory on the host where overwritten files are saved. */
const backupDirectory = '/var/lib/quorate/adopted/'

/** Throws a FailureError (exit 2) if --override names a file on a host that --only excludes. */
export function refuseOverrideOnUnselectedHost(request: Pick<DeployRequest, 'override' | 'only'>): void {
  const outside = request.override.filter((name) => !isSelectedByOnly(request, parseHostPath(name).host))
  if (outside.length === 0) return
  const next = `add ${outside.map((name) => parseHostPath(name).host).join(', ')} to --only`
  const what = `${outside.join(', ')} is on a host that --only excludes`
  throw failed('usage', '--override', { what, now: 'nothing was changed', next, exit: 2 })
}

export function refuseNeedlessOverrides({ override, progress }: DeploymentRun, { assessment }: HostComparison): void {
  // The run is planned again after it has attached a disk, which may have been the only edit.
  if (progress.operations.listRecords().some(({ kind, status }) => kind === attachDiskKind && status === 'done')) return
  const needless = override.filter((name) => !assessment.drifted.some(({ host, path }) => name === `${host}:${path}`))
  const [first] = needless
  if (first === undefined) return
  const what = `${formatNamesWithHasOrHave(needless)} not been edited`
  const next = assessment.foreign.includes(first)
    ? `quorate does not manage ${first} yet; use --adopt to take it over`
    : 'specify HOST:PATH as "quorate drift" shows it, or omit --override, which is needed only for edited files'
  throw refused('nothing-to-override', needless.join(', '), { what, next, exit: 2 })
}

/** Throws a FailureError if the lab has a file where a host has a symbolic link. No option overrides that. */
export function refuseLinksAtManagedPaths(run: DeploymentRun, { facts, target, assessment }: HostComparison): void {
  const links = new Map<string, BlockingLink>()
  for (const { host, path } of [...assessment.changes, ...assessment.drifted]) {
    const linkTarget = findLinkTarget(facts.get(host), path)
    if (linkTarget === null || !isSelectedByOnly(run, host)) continue
    if (findAcceptedLink(facts.get(host), findBundleFile(target.hosts[host], path)) !== null) continue
    links.set(`${host}:${path}`, { host, path, target: linkTarget })
  }
  if (links.size === 0) return

  const { code, where, what, next } = describeBlockingLinks([...links.values()])
  throw refused(code, where, { what, next })
}

/** Throws a FailureError if the lab has a file where a host has something else. An empty folder counts as nothing. */
export function refuseFoldersAtManagedPaths(run: DeploymentRun, { facts, assessment }: HostComparison): void {
  const blocked = assessment.changes.filter(
    (change) => change.kind !== 'removed' && isSelectedByOnly(run, change.host) && isFolder(facts, change),
  )
  if (blocked.length === 0) return

  const where = blocked.map(formatHostPath).join(', ')
  const what = `the lab has a file where the host has a folder that is in use, or a device: ${where}`
  const next =
    'if the folder has files from the lab, deploy their removal in a commit of its own; otherwise move it away on the host; then deploy again'
  throw refused('path-is-folder', where, { what, next })
}

function isFolder(facts: LabFacts, { host, path }: PathOnHost): boolean {
  const onDisk = facts.get(host)?.paths[path]
  return onDisk?.kind === 'other' && onDisk.linkTarget === undefined
}

/**
 * Throws a FailureError if a host to be changed has files that were edited after deployment, or files that quorate
 * never wrote ("foreign"). Records their content in the run's progress. With --only, files on other hosts are ignored.
 */
export async function refuseOverwritingUnmanagedFiles(
  run: DeploymentRun,
  input: HostComparison,
  kind: 'edited' | 'foreign',
): Promise<void> {
  const { facts, target } = input
  const blocking = findBlockingFiles(run, input)
  if (blocking[kind].length === 0) return
  const disks = findDiskProblems(listGuestHardwareStates(facts, target))
  const listDisks = ({ path }: ManuallyEditedFile) =>
    disks.filter(({ guest }) => isSamePathIgnoringGuestNode(guest.path, path))
  // A link, a folder and such a guest have refusals of their own, which no option overrides.
  const unmanaged = dedupeFilesSharedByPmxcfs(facts, blocking[kind]).filter(
    (file) =>
      findLinkTarget(facts.get(file.host), file.path) === null &&
      !(kind === 'foreign' && isFolder(facts, file)) &&
      !listDisks(file).some(({ isBlocking }) => isBlocking),
  )
  if (unmanaged.length === 0) return
  const edits = await diffManualEdits(run.session, facts, target, unmanaged, run.secrets)
  run.progress.edits = [...(run.progress.edits ?? []), ...edits]
  const detachedVolumes = unmanaged.flatMap(listDisks).flatMap(({ repair }) => repair?.volume ?? [])
  const { code, where, next, ...details } = describeRefusal(input, unmanaged, detachedVolumes)
  const alternative =
    run.outerCommand === undefined ? await suggestUnblockedHosts(run, input, Object.values(blocking).flat()) : ''
  throw refused(code, where, { ...details, next: `${next}${alternative}` })
}

function findBlockingFiles(run: DeploymentRun, comparison: HostComparison): Record<'edited' | 'foreign', Files> {
  const { facts, target } = comparison
  const { drifted, upToDateFiles, foreign, exposed } = comparison.assessment
  // An edit that has been copied into the lab does not block, because the file already has the desired content.
  const isWanted = (host: string, path: string) => upToDateFiles[host]?.some(({ file }) => file.path === path) === true
  const overridden = new Set(run.override.map((name) => clusterWideFileIdentity(facts, parseHostPath(name))))
  const edited = drifted.filter(
    (file) =>
      isSelectedByOnly(run, file.host) &&
      !isWanted(file.host, file.path) &&
      !isInitialFile(target.hosts[file.host], file.path) &&
      // A lost folder has a refusal of its own.
      facts.get(file.host)?.folders?.[file.path] === undefined &&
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

function describeRefusal(input: HostComparison, files: Files, detachedVolumes: string[]): Omit<Failure, 'now'> {
  const labFiles = indexCoManagedFiles(Object.values(input.target.hosts))
  const settings = files.flatMap((file) => describeOverwrittenSettings(input, file, labFiles))
  const names = files.map(({ host, path }) => `${host}:${path}`)
  const where = names.join(', ')
  const details =
    settings.length === 0 ? '' : ` (${settings.slice(0, 10).join('; ')}${settings.length > 10 ? '; …' : ''})`
  const saved = `(the old content is saved on the host in ${backupDirectory})`
  if (files.some(({ kind }) => kind === 'foreign')) {
    const what = `${pluralize(names.length, 'file already exists and is', 'files already exist and are')} not managed by quorate: ${where}${details}`
    const next = `copy anything you want to keep into the lab, then use --adopt to overwrite ${inflect(names, 'the file')} ${saved}`
    return { code: 'unmanaged-files', where, what, next }
  }
  const isPullable = files.some((file) => canPull(input, file, labFiles))
  const copy = `copy the change into the lab${isPullable ? ' with "quorate pull"' : ''}`
  const overwrite = `overwrite it with ${names.map((name) => `--override ${encodeHostPathArgument(name)}`).join(' ')} ${saved}`
  const what = `${pluralize(names.length, 'file was', 'files were')} changed on the hosts after being deployed: ${where}${details}`
  const isOfApplication = ({ host, path, kind }: ManuallyEditedFile) =>
    kind === 'edited' &&
    parseApplicationPartId(findFileInHostBundle(input.target.hosts[host], path)?.part ?? '') !== null
  const initial = files.some(isOfApplication) ? '; if the application rewrites the file, list it under "initial"' : ''
  const next =
    detachedVolumes.length === 0
      ? `${copy}, or ${overwrite}${initial}`
      : `to attach ${detachedVolumes.join(', ')} again, ${overwrite}; or, to leave that data detached and without backups, ${copy}`
  return { code: 'files-drifted', where, what, next, suggests: { override: names } }
}

function describeOverwrittenSettings(input: HostComparison, edited: ManuallyEditedFile, labFiles: LabFiles): string[] {
  const { facts, target } = input
  const { host, path, kind } = edited
  const describe = (setting: SettingDifference) => describeSettingDifference(target, path, setting)
  if (kind !== 'foreign') return compareDriftWithLab(facts.get(host), path, labFiles).map(describe)
  const file = indexCoManagedFiles(Object.values(target.hosts).filter((each) => each.host === host)).get(path)
  if (file === undefined) return []
  const settings = listSettingDifferences(file, facts.get(host)?.texts[path] ?? '')
  return settings.filter(({ field }) => field !== null).map(describe)
}

/** `quorate pull` refuses a setting that has also been changed in the lab. */
function canPull({ facts }: HostComparison, { host, path }: ManuallyEditedFile, labFiles: LabFiles): boolean {
  if (!isPullablePath(path)) return false
  return compareDriftWithLab(facts.get(host), path, labFiles).every(({ wanted, inLab = wanted }) => inLab === wanted)
}

/** Returns an --only suggestion if the unblocked hosts can be deployed on their own, and otherwise an empty string. */
async function suggestUnblockedHosts(run: DeploymentRun, comparison: HostComparison, files: Files): Promise<string> {
  const { facts, target, membershipPlan } = comparison
  const blocked = new Set<string>()
  for (const { host, path } of files) {
    // A file below /etc/pve blocks every node that shares it.
    if (isPmxcfsPath(path)) for (const node of hostsSharingPmxcfs(facts, host)) blocked.add(node.host)
    else blocked.add(host)
  }
  const selected = [...facts.keys()].filter((host) => isSelectedByOnly(run, host))
  const unblocked = selected.filter((host) => !blocked.has(host))
  const idle = await findIdleHosts(run, new Map([...facts].filter(([host]) => blocked.has(host))), target)
  const groups = unblocked.flatMap((host) => target.hosts[host]?.groups ?? [])
  // A guest that does not exist yet is created by its node.
  const needsBlocked = unblocked.some(
    (host) => facts.get(host)?.isUncreated === true && blocked.has(target.guests?.[host]?.node ?? ''),
  )
  // Nodes cannot join or leave the cluster in a partial run.
  if (unblocked.length === 0 || membershipPlan !== null || needsBlocked) return ''
  if (groups.some(({ members }) => members.some(({ host }) => idle.includes(host)))) return ''
  const names = [...blocked].toSorted().join(', ')
  return `; only ${names} ${inflect(blocked.size, 'is', 'are')} blocked, so you can deploy the rest with --only ${unblocked.join(' ')}`
}

/**
 * Finds the hosts that were never deployed to and that do not already run all their services. A group cannot become
 * healthy without those hosts.
 */
async function findIdleHosts(run: DeploymentRun, facts: LabFacts, target: LabRendering): Promise<readonly string[]> {
  const neverDeployed = new Map([...facts].filter(([, { manifest }]) => manifest === null))
  const running = await findRunningParts(run.session, neverDeployed, target, await createCommandFilter(run, facts))
  return [...neverDeployed.keys()].filter(
    (host) => (running.get(host)?.size ?? 0) < (target.hosts[host]?.parts.length ?? 0),
  )
}
