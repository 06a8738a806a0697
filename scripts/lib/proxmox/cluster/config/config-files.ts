/** Reads the cluster-wide configuration files of Proxmox VE. */
import type { Session } from '../../../hosts/session.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
import { splitUserCfgLine } from '../../../../../renderers/shared/formats/pve-user-records.ts'

export const pveConfigFileNames = [
  'datacenter.cfg',
  'domains.cfg',
  'ha/groups.cfg',
  'ha/resources.cfg',
  'ha/rules.cfg',
  'jobs.cfg',
  'storage.cfg',
  'user.cfg',
] as const

export type PveConfigFileName = (typeof pveConfigFileNames)[number]

/** The contents of each file, one character per byte. Empty if a file does not exist. */
export type PveConfigFiles = Readonly<Record<PveConfigFileName, string>>

export interface PveConfigChange {
  /** A node on which the files can be read. */
  readonly node: string
  readonly before: PveConfigFiles
  readonly after: PveConfigFiles
  /** By file, the names of the entries that the lab manages. */
  readonly managedEntries: Readonly<Partial<Record<PveConfigFileName, readonly string[]>>>
}

/** A problem that stops the run or is reported as a warning. */
export interface PveConfigProblem {
  readonly what: string
  readonly fix: string
  /** The --accept-loss value that overrides this problem. Absent if it cannot be overridden. */
  readonly accept?: string
}

export interface PveConfigCheckResult {
  readonly objections: readonly PveConfigProblem[]
  readonly warnings: readonly string[]
}

export function pveConfigFileNameFromPath(path: string): PveConfigFileName | undefined {
  return pveConfigFileNames.find((name) => path === `/etc/pve/${name}`)
}

export async function readPveConfigFiles(session: Session, node: string): Promise<PveConfigFiles> {
  const paths = pveConfigFileNames.map((name) => `/etc/pve/${name}`)
  const { texts } = await inspectFilesOnHost(node, session, [], paths)
  return Object.fromEntries(pveConfigFileNames.map((name) => [name, texts[`/etc/pve/${name}`] ?? ''])) as PveConfigFiles
}

/** Returns the fields of each user.cfg line of the given kind, without the leading kind field. */
export function parseUserCfgRecords(text: string, kind: string): readonly (readonly string[])[] {
  const lines = text.split('\n').map(splitUserCfgLine)
  return lines.filter(([first]) => first === kind).map((fields) => fields.slice(1))
}
