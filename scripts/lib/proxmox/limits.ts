/** Queries how much bandwidth a migration, backup or restore may use. */
import { queryPveObject, type PveQueryRunner } from './pvesh.ts'
import { limitsHaMigrations, defaultTransferLimit, parseDefaultLimit } from './transfer-limit.ts'

/**
 * Returns the --bwlimit option that keeps a migration, backup or restore from saturating the link that corosync uses.
 * The limit is the datacenter's default, or 10 MiB/s if none is set.
 */
export async function queryPveBwlimitArgs(commands: PveQueryRunner, node: string): Promise<readonly string[]> {
  return ['--bwlimit', String(await queryTransferLimit(commands, node))]
}

/** The same limit, in KiB/s. */
export async function queryTransferLimit(commands: PveQueryRunner, node: string): Promise<number> {
  return parseDefaultLimit(await queryBandwidthLimits(commands, node)) ?? defaultTransferLimit
}

export async function hasHaMigrationLimit(commands: PveQueryRunner, node: string): Promise<boolean> {
  return limitsHaMigrations(await queryBandwidthLimits(commands, node))
}

async function queryBandwidthLimits(commands: PveQueryRunner, node: string): Promise<string> {
  return (await queryPveObject(commands, node, '/cluster/options')).text('bwlimit')
}
