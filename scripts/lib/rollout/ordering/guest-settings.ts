/** A guest gets its disks and other settings before its packages and files, which may need them. */
import { listChangedLines } from '../../../../renderers/shared/guests/changes.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { bindMountKind } from '../../../../renderers/shared/guests/devices.ts'
import { firstDiskKind, mountKind, parseDiskSize } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { findFileInHostBundle } from '../../bundle/compare.ts'
import type { HostBundles, LabRendering } from '../../bundle/rendering.ts'
import type { PlannerModel } from '../planner-model.ts'
import type { Step } from '../rollout.ts'
import type { LockLookup } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import { restartedGuestNames } from '../steps/guest-restarts.ts'
import { toStepDependency, type StepDependency, type StepEdge } from './step-edges.ts'

/** A step that changes the settings of a guest with `create`. */
export interface GuestSettingsChange<S> {
  readonly guest: string
  readonly step: S
  /** The folders at which a disk or a bind mount appears, or a bind mount gets another source. */
  readonly mounted: readonly string[]
  readonly unmounted: readonly string[]
  /** The folders whose disk grows. The first disk is "/". */
  readonly enlarged: readonly string[]
}

export function findGuestSettingsChanges<S extends Pick<Step, 'writes'>>(
  before: HostBundles,
  after: LabRendering,
  steps: readonly S[],
): readonly GuestSettingsChange<S>[] {
  const names = new Map(Object.entries(after.guests ?? {}).map(([name, { vmid }]) => [vmid, name]))
  const found: GuestSettingsChange<S>[] = []

  for (const step of names.size === 0 ? [] : steps) {
    // Such a guest has a part of its own, with one file.
    const change = step.writes[0]?.changes[0]
    const guest = names.get(parseGuestConfigPath(change?.path ?? '')?.vmid ?? NaN)
    if (change === undefined || guest === undefined || change.kind === 'removed') continue

    const readLines = (hosts: HostBundles) =>
      parseGuestLines(Object.values(findFileInHostBundle(hosts[change.host], change.path)?.file.entries ?? {}).join(''))
    const lines = listChangedLines(readLines(before), readLines(after.hosts))
    const binds = lines.filter(({ kind }) => kind === bindMountKind)
    const disks = lines.filter(({ kind, next }) => [firstDiskKind, mountKind].includes(kind) && next !== undefined)
    const newDisks = disks.filter(({ kind, old }) => kind === mountKind && old === undefined)
    const larger = disks.filter(({ old, next }) => old === undefined || parseDiskSize(next) > parseDiskSize(old))
    found.push({
      guest,
      step,
      mounted: [...newDisks, ...binds.filter(({ next }) => next !== undefined)].map(({ name }) => name),
      unmounted: binds.filter(({ old }) => old !== undefined).map(({ name }) => name),
      enlarged: larger.filter((disk) => !newDisks.includes(disk)).map(({ name }) => name || '/'),
    })
  }
  return found
}

export function isInAnyFolder(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => folder === '/' || `${path}/`.startsWith(`${folder}/`))
}

export interface GuestSettingsOrder {
  readonly waitsFor: StepDependency
  /** Like `waitsFor`, for disks that need no other step, and so can precede even the layer that opens access. */
  readonly waitsForDisk: StepDependency
  /** Keeps the settings and the files of a guest in separate waves of one sequence. */
  readonly locks: LockLookup
}

export function orderGuestSettings({ before, after }: PlannerModel, drafts: readonly DraftStep[]): GuestSettingsOrder {
  const changes = findGuestSettingsChanges(before.rendering.hosts, after.rendering, drafts)
  const writes =
    changes.length === 0 ? [] : drafts.flatMap((draft) => draft.writes.map((write) => ({ ...write, draft })))
  const writesByHost = Map.groupBy(writes, ({ host }) => host)
  const changesStorage = writes.some((write) => write.changes.some(({ path }) => path === '/etc/pve/storage.cfg'))
  const edges: (StepEdge & { readonly isForDisk?: boolean })[] = []
  const locks: { readonly draft: DraftStep; readonly lock: readonly [string, string] }[] = []

  for (const { guest, step, mounted, unmounted, enlarged } of changes) {
    const addsSpace = mounted.length + enlarged.length > 0
    const keepsAddresses = step.readdresses.length === 0
    for (const { draft, changes: files } of writesByHost.get(guest) ?? []) {
      locks.push(
        { draft, lock: [`settings of ${guest}`, 'used'] },
        { draft: step, lock: [`settings of ${guest}`, 'set'] },
      )

      // A file cannot be removed once its bind mount has gone.
      if (keepsAddresses && files.some(({ kind, path }) => kind === 'removed' && isInAnyFolder(path, unmounted)))
        edges.push({ earlier: draft, later: step })
      // A service that is removed may have to stop before a lower memory limit fits.
      else if (draft.kind !== 'removed' || addsSpace || restartedGuestNames(step.restarts).length > 0)
        edges.push({ earlier: step, later: draft, isForDisk: addsSpace && keepsAddresses && !changesStorage })
    }
  }

  const locksByStep = Map.groupBy(locks, ({ draft }) => draft)
  return {
    waitsFor: toStepDependency(edges),
    waitsForDisk: toStepDependency(edges.filter(({ isForDisk }) => isForDisk)),
    locks: (draft) => new Map(locksByStep.get(draft)?.map(({ lock }) => lock)),
  }
}
