/** Finds updates and restarts that would move a member of a Ceph cluster to another major release. */
import { describeCephCommandFailure, runCephOnAnyHost } from '../../proxmox/ceph/read-cluster.ts'
import { isCephOutageAccepted } from '../../proxmox/ceph/may-stop.ts'
import { listReachableCephMembers } from './ceph-noout.ts'
import { isCephMember } from './ceph-waits.ts'
import type { UpdateStatus } from './host-status.ts'
import type { PackageUpdate, AptUpdates } from './pending-updates.ts'
import type { RollingUpdateRequest } from './request.ts'

const manualUpgrade = 'which you must do manually: https://pve.proxmox.com/wiki/Category:Ceph_Upgrade'

/** Other packages with "ceph" in their name, such as ceph-iscsi, have their own version numbers. */
const daemonPackage = /^ceph(?:-(?:base|common|mon|mgr|osd|mds))?(?::|$)/

function parseMajorVersion(version: string): string | undefined {
  return /^(?:\d+:)?(\d+)/.exec(version)?.[1]
}

export function listCephPackageUpdates({ packages }: AptUpdates): readonly PackageUpdate[] {
  return packages.filter(({ name }) => daemonPackage.test(name))
}

/** A client may use any release, so only members have risks. */
export function findCephPackageRisks(
  request: RollingUpdateRequest,
  host: string,
  pending: AptUpdates,
): readonly string[] {
  if (!isCephMember(request, host)) return []
  const upgrade = listCephPackageUpdates(pending).find(
    ({ from, to }) => from !== null && parseMajorVersion(from) !== parseMajorVersion(to),
  )
  return [
    ...(upgrade === undefined
      ? []
      : [`${upgrade.name} ${upgrade.from} → ${upgrade.to} is a new major release of Ceph, ${manualUpgrade}`]),
    ...pending.removed
      .filter((name) => daemonPackage.test(name))
      .map((name) => `apt would remove ${name}; check the package sources in /etc/apt`),
  ]
}

/** Says why the node's daemons must not restart, if a person has installed another release but not started it yet. */
export async function findCephReleaseChange(
  request: RollingUpdateRequest,
  host: string,
  { outdatedCephDaemons, installedCephVersion }: UpdateStatus,
): Promise<string | null> {
  const { ceph, acceptOutage } = request
  if (ceph === undefined || !isCephMember(request, host) || outdatedCephDaemons.length === 0) return null
  const others = listReachableCephMembers(request).filter((member) => member !== host)
  const result = await runCephOnAnyHost(ceph.session, [host, ...others], ['versions'])
  const running = result.exit === 0 ? (result.stdout.match(/(?<=ceph version )\d[\w.]*/g) ?? []) : []
  if (running.length === 0)
    return isCephOutageAccepted('ceph', acceptOutage)
      ? null
      : `the running release of Ceph is unknown, because ${describeCephCommandFailure(result)}; to continue anyway, add --accept-outage ceph`
  const other = running.find((version) => parseMajorVersion(version) !== parseMajorVersion(installedCephVersion))
  return other === undefined
    ? null
    : `Ceph ${installedCephVersion} is installed but ${other} is running, so a restart would be an upgrade to a new major release, ${manualUpgrade}`
}
