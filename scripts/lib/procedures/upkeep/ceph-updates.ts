/** What new Ceph packages mean for a node's update: the notes of its plan, its refusals, and its daemons' restarts. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { describeCephFailure, runCephOnAnyHost } from '../../proxmox/ceph/read-cluster.ts'
import { isCephOutageAccepted } from '../../proxmox/ceph/may-stop.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import {
  findCephObstaclesToUpdate,
  cephDaemonTypes,
  listRunningCephDaemons,
  requireCephDaemonsUp,
  waitUntilCephCanSpareNode,
} from './ceph-waits.ts'
import { isCephMember, listReachableCephMembers, isSelectedForUpdate, type UpkeepRequest } from './request.ts'
import { queryUpdateStatus, type UpdateStatus } from './host-status.ts'
import type { HostUpdatePlan } from './plan-updates.ts'
import type { UpdateSurvey } from './survey-updates.ts'
import { removeNooutFromNode, setNooutOnNode } from './ceph-noout.ts'
import { describeAptRemoval, type PackageUpdate, type AptUpdates } from './pending-updates.ts'
import { upkeepError } from './health-gates.ts'
import { describeEndOfRun } from './maintenance-window.ts'

const manualUpgrade = 'which you must do manually: https://pve.proxmox.com/wiki/Category:Ceph_Upgrade'

/** Other packages with "ceph" in their name, such as ceph-iscsi, have their own version numbers. */
const daemonPackage = /^ceph(?:-(?:base|common|mon|mgr|osd|mds))?(?::|$)/

/** Ceph lists a stopped manager or metadata server for this long, which would hide a failed restart. */
const beaconGraceMs = 35_000

export async function addCephFindings(request: UpkeepRequest, survey: UpdateSurvey): Promise<UpdateSurvey> {
  const { ceph, apply } = request
  const { host } = survey
  if (ceph === undefined || !isCephMember(request, host)) return survey
  const refusals = [...survey.refusals, ...findCephPackageRisks(request, host, survey)]
  const releaseChange = await findCephReleaseChange(request, survey)
  if (releaseChange !== null) refusals.push(releaseChange)
  // With --apply, Ceph is asked when the node is next.
  const obstacles = apply ? [] : await findCephObstaclesToUpdate(request, ceph.firstReading, host)
  const warnings = obstacles.map(({ why }) => `the update cannot start at the moment: ${why}`)
  return { ...survey, refusals, warnings: [...survey.warnings, ...warnings] }
}

export function listCephPackageUpdates({ packages }: AptUpdates): readonly PackageUpdate[] {
  return packages.filter(({ name }) => daemonPackage.test(name))
}

/** A client may use any release, so only members have risks. */
export function findCephPackageRisks(request: UpkeepRequest, host: string, pending: AptUpdates): readonly string[] {
  if (!isCephMember(request, host)) return []
  const removals = pending.removed.filter((name) => daemonPackage.test(name)).map(describeAptRemoval)
  for (const { name, from, to } of listCephPackageUpdates(pending))
    if (from !== null && parseMajorVersion(from) !== parseMajorVersion(to))
      return [`${name} ${from} → ${to} is a new major release of Ceph, ${manualUpgrade}`, ...removals]
  return removals
}

/** Says why the node's daemons must not restart, if a person has installed another release but not started it yet. */
async function findCephReleaseChange(request: UpkeepRequest, status: UpdateStatus): Promise<string | null> {
  const { host, outdatedCephDaemons, installedCephVersion } = status
  const { ceph, acceptOutage } = request
  if (ceph === undefined || !isCephMember(request, host) || outdatedCephDaemons.length === 0) return null
  const others = listReachableCephMembers(request).filter((member) => member !== host)
  const result = await runCephOnAnyHost(ceph.session, [host, ...others], ['versions'])
  const running = result.exit === 0 ? (result.stdout.match(/(?<=ceph version )\d[\w.]*/g) ?? []) : []
  if (running.length === 0)
    return isCephOutageAccepted('ceph', acceptOutage)
      ? null
      : `the running release of Ceph is unknown, because ${describeCephFailure(result)}; to continue anyway, add --accept-outage ceph`
  const other = running.find((version) => parseMajorVersion(version) !== parseMajorVersion(installedCephVersion))
  if (other === undefined) return null
  return `Ceph ${installedCephVersion} is installed but ${other} is running, so a restart would be an upgrade to a new major release, ${manualUpgrade}`
}

function parseMajorVersion(version: string): string | undefined {
  return /^(?:\d+:)?(\d+)/.exec(version)?.[1]
}

/** A node whose daemons run an old version is not up to date, even if apt has nothing to install. */
export function addCephNotesToPlan(request: UpkeepRequest, plan: HostUpdatePlan, status: UpdateStatus): HostUpdatePlan {
  const { outdatedCephDaemons: outdated, nooutOsds, unconfirmedNooutOsds: unconfirmed } = status
  const isSelected = isSelectedForUpdate(request, plan.host)
  const notes = [
    ...plan.notes,
    outdated.length > 0 &&
      `not yet restarted with the new version of Ceph: ${outdated.join(', ')}; upkeep restarts the monitors of all nodes first`,
    nooutOsds.length > 0 && `noout stays on ${nooutOsds.join(', ')} until "quorate upkeep --apply" finds them up`,
    unconfirmed.length > 0 &&
      `a change of noout was interrupted; unless you set that flag yourself, run "ceph osd unset-group noout ${unconfirmed.join(' ')}", and then "quorate upkeep --apply"`,
    isSelected && isCephMember(request, plan.host) && describeRestarts(request, plan, status),
  ]
  const noted = { ...plan, notes: unique(notes.filter((note) => typeof note === 'string')) }
  if (outdated.length === 0 || plan.state !== 'up-to-date') return noted
  return isSelected && !request.apply ? { ...noted, state: 'pending', seconds: 60 } : { ...noted, state: 'waiting' }
}

function describeRestarts(request: UpkeepRequest, plan: HostUpdatePlan, status: UpdateStatus): string | null {
  const { outdatedCephDaemons, cephadmDaemons } = status
  if (cephadmDaemons.length > 0 && plan.packages.some(({ name }) => name.startsWith('ceph')))
    return `not restarted with a new version, because cephadm runs them in containers: ${cephadmDaemons.join(', ')}; update them with "ceph orch upgrade start"`
  if (outdatedCephDaemons.length + listCephPackageUpdates(plan).length === 0) return null
  if (request.postponeRestarts) return "--postpone-restarts postpones only reboots; Ceph's daemons are still restarted"
  const isPartial = request.ceph?.members.some((host) => !isSelectedForUpdate(request, host))
  if (!isPartial || request.apply || plan.restart.length === 0) return null
  return 'the reboot is postponed if Ceph on the nodes that --only excludes must get the new version first'
}

/** A reboot would start the node's new OSDs before the monitors of other nodes run the new version. */
export function mustRestartCephFirst(request: UpkeepRequest, { host, outdatedCephDaemons }: UpdateStatus): boolean {
  return isCephMember(request, host) && request.ceph?.hasRestartedDaemons !== true && outdatedCephDaemons.length > 0
}

/**
 * `notUpdated` lists the nodes that have not installed their Ceph packages yet. A type of daemon is restarted only if
 * the types before it are new on all nodes. Returns the nodes on which a daemon was restarted.
 */
export async function restartCephDaemons(request: UpkeepRequest, notUpdated: readonly string[]): Promise<Set<string>> {
  const statuses: UpdateStatus[] = []
  for (const host of listReachableCephMembers(request)) statuses.push(await queryUpdateStatus(request, host))
  const oldNodes = request.ceph?.nodes.filter(({ host }) => notUpdated.includes(host)) ?? []
  const restarted = new Set<string>()
  for (const { type } of cephDaemonTypes) {
    const isOfType = (name: string) => name.startsWith(`${type}.`)
    let isComplete = !oldNodes.some(({ ceph }) => ceph?.daemons.some(isOfType))
    for (const status of statuses) {
      const { host, outdatedCephDaemons } = status
      if (!outdatedCephDaemons.some(isOfType)) continue
      if (isSelectedForUpdate(request, host) && (await restartDaemons(request, status, type))) restarted.add(host)
      else isComplete = false
    }
    if (!isComplete) break
  }
  return restarted
}

/** Returns false if the run has to end. */
async function restartDaemons(request: UpkeepRequest, status: UpdateStatus, type: string): Promise<boolean> {
  const { host } = status
  const names = status.outdatedCephDaemons.filter((name) => name.startsWith(`${type}.`))
  const reading = await waitUntilCephCanSpareNode(request, host, { type, endsWithRun: true })
  if (describeEndOfRun(request, request.clock.now()) !== null) return false
  const releaseChange = await findCephReleaseChange(request, status)
  if (releaseChange !== null) throw upkeepError('upkeep-blocked', `on ${host}, ${releaseChange}`)
  if (type === 'osd') await setNooutOnNode(request, host, reading)
  request.reportProgress(host, `restarting ${names.join(', ')} to run the new version`)
  const units = names.map((name) => `ceph-${name.replace('.', '@')}.service`)
  // Ceph's units allow as few as three starts in 30 minutes, and this resets the count.
  await request.commands.run(host, ['systemctl', 'reset-failed', ...units])
  const argv = ['systemctl', 'restart', ...units]
  await runOrFail(request.commands, host, argv, `the restart of ${names.join(', ')} on ${host}`)
  if (type === 'mgr' || type === 'mds') await request.clock.sleep(beaconGraceMs)
  const wereUp = listRunningCephDaemons(reading, host).filter((name) => name.startsWith(`${type}.`))
  await requireCephDaemonsUp(request, host, wereUp)
  if (type === 'osd') await removeNooutFromNode(request, host)
  return true
}
