/** The bandwidth of a migration, backup or restore. Pure. */

/** In KiB/s, for a datacenter without a limit. */
export const defaultTransferLimit = 10_240

/** HA's migrations obey only the datacenter's limit. */
export function limitsHaMigrations(limits: string): boolean {
  return /default|migration/.test(limits)
}

/** `limits` is the datacenter's "bwlimit". Returns KiB/s. */
export function parseDefaultLimit(limits: string): number | undefined {
  const limit = /default\W+([1-9]\d*)/.exec(limits)?.[1]
  return limit === undefined ? undefined : Number(limit)
}
