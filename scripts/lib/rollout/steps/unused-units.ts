/** Stops and disables the units that a custom item has enabled, once no part of the host uses them. */
import type { HostAction, PerHost } from '../../../../renderers/renderer.ts'
import { listSystemctlCalls, unitOfFile } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { getOwn, unique } from '../../../../renderers/shared/collections.ts'
import { isApplicationCommand } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { dockerUnits, listApplications } from '../../bundle/item-projects.ts'
import {
  listNamedUnits,
  mayEnableUnit,
  mayProvideAccess,
  namesUnit,
  usesDaemonOfUnit,
  type UnitOrigins,
} from '../../bundle/item-units.ts'
import type { HostConfigBundle, LabRendering, PartManifest } from '../../bundle/rendering.ts'
import type { HostWrite, Rollout, UnusedUnit } from '../rollout.ts'
import { removalLeavesAllFilesOnHost } from './host-changes.ts'

type Waves = Rollout['waves']

interface HostChange {
  readonly old: HostConfigBundle
  readonly next: HostConfigBundle
  readonly contents: LabRendering['contents']
  /** Of custom items, in the order of the steps. */
  readonly writes: readonly HostWrite[]
  /** Undefined if the host was not asked. */
  readonly origins: UnitOrigins | undefined
}

interface PlannedUnit extends UnusedUnit {
  /** The last write that changes an item which used the unit, so that the commands of all those items can still use it. */
  readonly write: HostWrite
  readonly hasActions: boolean
}

/** Without `origins`, the steps show what happens if no unit was enabled before its item. */
export function stopUnusedUnits(
  waves: Waves,
  before: LabRendering,
  after: LabRendering,
  origins: PerHost<UnitOrigins> | undefined,
): Waves {
  const itemWrites = waves.flat().flatMap(({ part, writes }) => (isCustomPart(part) ? writes : []))
  const planned: PlannedUnit[] = []
  for (const [host, writes] of Map.groupBy(itemWrites, (write) => write.host)) {
    const [old, next] = [before, after].map(({ hosts }) => getOwn(hosts, host))
    if (old === undefined || next === undefined) continue
    const ownOrigins = origins && (getOwn(origins, host) ?? {})
    planned.push(...planUnitsOfHost({ old, next, contents: after.contents, writes, origins: ownOrigins }))
  }
  if (planned.length === 0) return waves

  return waves.map((wave) => {
    const inWave = planned.filter(({ write }) => wave.some(({ writes }) => writes.includes(write)))
    return wave.map((step) => ({ ...step, writes: step.writes.map((write) => addActions(write, inWave)) }))
  })
}

function planUnitsOfHost(change: HostChange): readonly PlannedUnit[] {
  const { old, writes, origins } = change
  // An item whose files have all moved to another one has no step of its own.
  const isChangedBy = ({ changes }: HostWrite, { id, files }: PartManifest) =>
    changes.some(({ part, path }) => part === id || files.some((file) => file.path === path))
  const items = old.parts.filter((part) => isCustomPart(part.id) && writes.some((write) => isChangedBy(write, part)))
  const recorded = Object.keys(origins ?? {}).filter((unit) => origins?.[unit] === 'disabled')

  return unique([...items.flatMap(listNamedUnits), ...recorded]).flatMap((unit) => {
    const users = items.filter((item) => namesUnit(item, unit) || usesDaemonOfUnit(item, unit))
    const write = writes.findLast((each) => users.some((item) => isChangedBy(each, item)))
    if (write === undefined || isStillNeeded(change, unit)) return []

    const isEnabledByItem = users.some((item) => mayEnableUnit(item, unit))
    const outcome = decideOutcome(change, unit, users, isEnabledByItem)
    const hasActions = outcome === 'stopped' || (outcome === 'stopped-if-recorded' && isEnabledByItem)
    return outcome === null ? [] : { unit, outcome, write, hasActions }
  })
}

/** An item that has stopped naming the unit no longer needs it, even if it keeps the package. */
function isStillNeeded({ old, next, contents }: HostChange, unit: string): boolean {
  // Containers that the lab does not know may run beside its last application.
  if (dockerUnits.includes(unit) && [old, next].some((bundle) => listApplications(bundle).length > 0)) return true

  const hasUnitFile = ({ parts }: HostConfigBundle) =>
    parts.some(({ files }) => files.some(({ path }) => unitOfFile(path) === unit && path.endsWith(unit)))
  const losesUnitFile = hasUnitFile(old) && !hasUnitFile(next)
  const hasNamedUnit = (id: string) => old.parts.some((part) => part.id === id && namesUnit(part, unit))
  return next.parts.some(
    (part) =>
      namesUnit(part, unit, contents) || (!losesUnitFile && !hasNamedUnit(part.id) && usesDaemonOfUnit(part, unit)),
  )
}

/** Null if there is nothing to do or to report. */
function decideOutcome(
  { next, writes, origins }: HostChange,
  unit: string,
  users: readonly PartManifest[],
  isEnabledByItem: boolean,
): UnusedUnit['outcome'] | null {
  const origin = origins?.[unit]
  const removed = users.filter(({ id }) => !next.parts.some((part) => part.id === id))
  const listVerbs = (acts: readonly HostAction[]) =>
    listSystemctlCalls(acts).flatMap((call) => (call.unit === unit ? call.verb : []))
  const verbs = listVerbs(writes.flatMap(({ acts }) => acts))
  const isKeptOnPurpose = listVerbs(removed.flatMap(({ onRemove }) => onRemove.acts)).some((verb) =>
    ['enable', 'start'].includes(verb),
  )
  const isDisabled = verbs.includes('disable') || verbs.includes('mask')
  if (origin === 'enabled' || isKeptOnPurpose || (isDisabled && verbs.includes('stop'))) return null

  const staysEnabled = !isDisabled && (isEnabledByItem || origin === 'disabled')
  const changes = writes.flatMap((write) => write.changes)
  const keepsAllFiles = removed.some(({ id }) => {
    const own = changes.filter(({ part }) => part === id)
    return own.length > 0 && removalLeavesAllFilesOnHost(own)
  })
  if (keepsAllFiles || users.some((item) => mayProvideAccess(item, unit)))
    return staysEnabled ? 'kept-for-access' : null
  if (origins === undefined) return isDisabled && !isEnabledByItem ? null : 'stopped-if-recorded'
  if (origin === 'disabled') return 'stopped'
  return staysEnabled ? 'kept-without-record' : null
}

/** The writes of a wave to one host are merged, so none of them may start a unit that another one stops. */
function addActions(write: HostWrite, inWave: readonly PlannedUnit[]): HostWrite {
  const onHost = inWave.filter((each) => each.write.host === write.host)
  if (onHost.length === 0) return write

  const isOnStoppedUnit = (act: HostAction) => {
    const calls = listSystemctlCalls([act])
    return (
      calls.length > 0 && calls.every((call) => onHost.some(({ unit, hasActions }) => hasActions && unit === call.unit))
    )
  }
  const isScript = (act: HostAction) => 'run' in act && act.run[0] !== 'systemctl'
  const isMask = (act: HostAction) => listSystemctlCalls([act]).some(({ verb }) => verb === 'mask')
  const kept = write.acts.filter((act) => isScript(act) || isMask(act) || !isOnStoppedUnit(act))
  const own = onHost.filter((each) => each.write === write)
  if (own.length === 0) return { ...write, acts: kept }

  // A socket or a timer could start its service again.
  const isService = (unit: string) => Number(unit.endsWith('.service'))
  const stops = own
    .flatMap(({ unit, hasActions }) => (hasActions ? unit : []))
    .toSorted((a, b) => isService(a) - isService(b))
    .flatMap(
      (unit) =>
        [
          { unit, do: 'stop' },
          { unit, do: 'disable' },
        ] as const,
    )
  // A command may need the unit. A successor may need its port, or has to start the project that the unit stops.
  const position = kept.findLastIndex((act) => isScript(act) && !isApplicationCommand(act)) + 1
  const unusedUnits = own.map(({ unit, outcome }) => ({ unit, outcome }))
  return { ...write, acts: kept.toSpliced(position, 0, ...stops), unusedUnits }
}
