/** Collects what a guest has, what was deployed to it, and what the lab says. Pure. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { indexGuestStates, isBeingCreated, isRestored, isRestoreUnfinished } from '../../hosts/state/guest-state.ts'
import {
  emptyVolumeRecord,
  listVolumeRecordPaths,
  omitEarlierGuest,
  parseResizeRecord,
  parseVolumeRecord,
  type VolumeRecord,
} from '../../hosts/state/volume-record.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'

export interface GuestHardwareState extends Pick<GuestCreationPlan, 'tool' | 'vmid' | 'storage' | 'namedIn'> {
  readonly name: string
  /** The node that has reported the guest's configuration, and the path under which it has. */
  readonly host: string
  readonly path: string
  /** The node that has the guest. */
  readonly node: string
  /** Its creation or restore may not have added its disks yet. */
  readonly isUnfinished: boolean
  /** A revert returns it to the lab, so its disks are the lab's, although none is deployed. */
  readonly isComingBack?: boolean
  readonly actual: GuestLines
  readonly deployed: GuestLines
  readonly wanted: GuestLines
  readonly record: VolumeRecord
  /** By volume, the size to which its file system has yet to grow. */
  readonly resizes: ReadonlyMap<string, string>
}

/** Covers the existing guests with `create` whose configuration is among the facts. One that is losing it wants nothing. */
export function listGuestHardwareStates(
  facts: LabFacts,
  target: Pick<LabRendering, 'guests' | 'hosts'>,
  before: readonly HostConfigBundle[] = [...facts.values()].flatMap(({ manifest }) => manifest ?? []),
): readonly GuestHardwareState[] {
  const old = indexGuestFiles(before)
  const next = indexGuestFiles(Object.values(target.hosts))
  const states = indexGuestStates(facts)
  const leaving = [...old].flatMap(([vmid, [file]]) => {
    const tool = parseGuestConfigPath(file?.path ?? '')?.type === 'lxc' ? 'pct' : 'qm'
    return next.has(vmid) || file === undefined ? [] : [[String(vmid), { vmid, tool }] as const]
  })
  const staying = Object.entries(target.guests ?? {}).filter(([, { vmid }]) => next.has(vmid))
  return [...staying, ...leaving].flatMap(([name, guest]) => {
    const { vmid } = guest
    const deployed = old.get(vmid) ?? []
    const wanted = next.get(vmid) ?? []
    const file = [...wanted, ...deployed].find(({ host, path }) => (facts.get(host)?.texts[path] ?? '') !== '')
    if (file === undefined) return []
    const { host, path } = file
    const [text = '', recordText, resizeText = ''] = [path, ...listVolumeRecordPaths(path)].map(
      (each) => facts.get(host)?.texts[each],
    )
    if (wanted.length === 0 && recordText === undefined) return []
    const lines = {
      actual: parseGuestLines(text),
      deployed: parseGuestLines(deployed.map((each) => each.text).join('')),
      wanted: parseGuestLines(wanted.map((each) => each.text).join('')),
    }
    const state = states.get(vmid)
    const node = state?.report?.node ?? host
    const isUnfinished = isBeingCreated(state) || isRestoreUnfinished(state)
    const isComingBack = deployed.length === 0 && state?.destruction?.record.name === name
    // A restored guest has new volumes, and those that have survived are detached on purpose.
    const record = isRestored(state)
      ? emptyVolumeRecord
      : omitEarlierGuest({ ...lines, record: parseVolumeRecord(recordText ?? '') })
    return {
      ...guest,
      name,
      host,
      path,
      node,
      isUnfinished,
      isComingBack,
      ...lines,
      record,
      resizes: parseResizeRecord(resizeText),
    }
  })
}

/** By VMID. After a killed run, a guest may be recorded on two nodes. */
function indexGuestFiles(bundles: readonly HostConfigBundle[]) {
  const files = bundles.flatMap(({ host, parts }) =>
    parts
      .flatMap((part) => (parseGuestPartId(part.id) === null ? [] : part.files))
      .map(({ path, entries = {} }) => ({ host, path, text: Object.values(entries).join('') })),
  )
  return Map.groupBy(files, ({ path }) => parseGuestConfigPath(path)?.vmid ?? NaN)
}
