/** Judges Ceph's health by its named checks. Many working clusters never reach HEALTH_OK. Pure. */
import type { CephHealthCheck, CephReport } from './report.ts'

/** The warnings that do not stop Proxmox VE's own rolling restart of Ceph either. */
const harmlessWarnings = new Set([
  'AUTH_INSECURE_GLOBAL_ID_RECLAIM',
  'AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED',
  'BLUESTORE_DISK_SIZE_MISMATCH',
  'BLUESTORE_SLOW_OP_ALERT',
  'LARGE_OMAP_OBJECTS',
  'MON_CLOCK_SKEW',
  'PG_NOT_DEEP_SCRUBBED',
  'PG_NOT_SCRUBBED',
  'RECENT_CRASH',
  'TELEMETRY_CHANGED',
])

/**
 * These say nothing about availability, even as errors, and end only after all daemons have been updated. Ceph 19.2.6
 * and 20.2.4 raise the AUTH checks for every older key ("Upgrading and Rotating CephX Keys" in Ceph's manual).
 */
const unfinishedUpgradeChecks = new Set([
  'AUTH_INSECURE_CLIENT_KEY_TYPE',
  'AUTH_INSECURE_KEYS_ALLOWED',
  'AUTH_INSECURE_KEYS_CREATABLE',
  'AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE',
  'AUTH_INSECURE_SERVICE_KEY_TYPE',
  'AUTH_INSECURE_SERVICE_TICKETS',
  'DAEMON_OLD_VERSION',
])

const harmlessFlags = new Set(['noout', 'noscrub', 'nodeep-scrub', 'notieragent'])

/** The checks that are not muted, accepted by name or harmless. */
export function listBlockingCephChecks(report: CephReport, accepted: readonly string[]): readonly CephHealthCheck[] {
  return report.checks.filter((check) => !check.isMuted && !accepted.includes(check.name) && !isHarmless(check, report))
}

export function formatCephCheck({ name, message }: CephHealthCheck): string {
  return `${name} (${message})`
}

function isHarmless({ name, severity, message }: CephHealthCheck, { osds, groupFlags }: CephReport): boolean {
  if (unfinishedUpgradeChecks.has(name)) return true
  if (severity !== 'HEALTH_WARN') return false
  if (name === 'OSD_FLAGS') return areHarmless([...groupFlags, ...osds.flatMap(({ flags }) => flags)])
  if (name !== 'OSDMAP_FLAGS') return harmlessWarnings.has(name)
  // The OSD map also has permanent flags. The message lists only those that cause the warning.
  const [, flags] = /^(\S+) flag\(s\) set/.exec(message) ?? []
  return flags !== undefined && areHarmless(flags.split(','))
}

function areHarmless(flags: readonly string[]): boolean {
  return flags.every((flag) => harmlessFlags.has(flag))
}
