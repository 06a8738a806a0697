/**
 * Guest options that are set with qm(1) and pct(1): how long setting them takes, which ones wait for the next start,
 * and their live values.
 */
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { isDiskKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { listReplicaNodes } from '../../../../renderers/shared/guests/settings.ts'
import type { GuestChangeAwaitingRestart } from '../client/generation.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { removeManagedNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { parseSharedEntries } from '../../bundle/entries/format.ts'
import { haveSameManagedFields } from '../../bundle/entries/merge.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { selectEntryFormat } from '../../bundle/entries/pve-formats.ts'
import { findFileInHostBundle, type FileChange } from '../../bundle/compare.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { liveCoManagedFile, deployedAndDesiredEntryTexts, isFileCreatedByOtherProgram } from './shared-entries.ts'

/** A file as a step writes it, with the names of the entries that the step sets or removes. */
interface WrittenFile {
  readonly path: string
  readonly names: readonly string[]
  readonly text: string
}

/** The time for one call on a busy node. A call waits up to 10 s for the guest's lock (GuestHelpers.pm). */
const callSeconds = 15
/** The time to create or grow a file system. */
const diskSeconds = 60

/**
 * How long it may take to apply the guest configurations in `files`. Allows one call for a guest's settings, one for
 * each disk and one for each replication job.
 */
export function estimateGuestReconfigureSeconds(files: readonly WrittenFile[]): number {
  const guests = files.filter(({ path }) => isGuestConfigPath(path))
  return sumBy(guests, ({ names, text }) => {
    const disks = new Set(names.filter(isDiskKey)).size
    const jobs = listReplicaNodes(parseGuestLines(text)).length
    return callSeconds * (1 + jobs) + diskSeconds * disks
  })
}

export function describeGuestChangeNeedingRestart({ tool, vmid, keys, node }: GuestChangeAwaitingRestart): string {
  const kind = tool === 'pct' ? 'container' : 'VM'
  const where = node === null ? '' : ` on ${node}`
  return `${kind} ${vmid} is running${where}, so changes to ${keys.replaceAll(' ', ', ')} take effect at its next start: ${tool} reboot ${vmid}`
}

/** The pending changes to report under `host`. Each guest is listed once: by its own node if that knows of it. */
export function describePendingGuestChanges(hosts: readonly HostFacts[], host: string): readonly string[] {
  const all = hosts.flatMap((fact) => (fact.pendingGuestChanges ?? []).map((change) => ({ by: fact.host, change })))
  const preferred = [...all.filter(({ change }) => change.node === null), ...all]
  return all
    .filter((each) => each.by === host && each === preferred.find(({ change }) => change.vmid === each.change.vmid))
    .map(({ change }) => describeGuestChangeNeedingRestart(change))
}

/**
 * Tells the planner what settings the changing guests really have, as "key: value" lines by path. A value that means
 * the same as the lab's is spelled as in the lab.
 */
export function readLiveGuestSettings(
  facts: LabFacts,
  { hosts }: Pick<LabRendering, 'hosts'>,
  changes: readonly FileChange[],
): Readonly<Record<string, readonly string[]>> {
  const configs: Record<string, readonly string[]> = {}
  for (const { host, path } of changes) {
    const file = isGuestConfigPath(path) ? findFileInHostBundle(hosts[host], path)?.file : undefined
    if (file?.own === undefined || !isFileCreatedByOtherProgram(file)) continue
    const live = liveCoManagedFile(facts, host, file)
    if (live.text === '') continue
    const format = selectEntryFormat(file.own)
    const versions = deployedAndDesiredEntryTexts(file, live)
    const entries = parseSharedEntries(format, removeManagedNicAliases(live.text, new Set(versions.keys())))
    configs[path] = [...entries].map(([key, line]) => {
      const wanted = file.entries?.[key]
      const isSame = wanted !== undefined && haveSameManagedFields(format, line, wanted, versions.get(key) ?? [])
      return (isSame ? wanted : line).replace(/\n$/, '')
    })
  }
  return configs
}
