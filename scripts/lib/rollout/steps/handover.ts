/**
 * A Compose project can pass from a custom item to an application, and back. The part that loses it must not stop it,
 * because the other one has started it by then.
 */
import { isDeepStrictEqual } from 'node:util'
import type { HostAction, HostEffect } from '../../../../renderers/renderer.ts'
import { unitOfFile } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { applicationCommand, applicationPartId } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import type { FileChange } from '../../bundle/compare.ts'
import { isInitialFile } from '../../bundle/initial-files.ts'
import {
  endsDocker,
  findHeir,
  isForOtherProjects,
  listApplications,
  listChangeActions,
  listSuccessors,
  usesProject,
  type HostVersions,
} from '../../bundle/item-projects.ts'
import type { PartManifest } from '../../bundle/rendering.ts'
import { findHostBundle, findServicePartOnHost, type PlannerModel } from '../planner-model.ts'
import type { PartChange } from './host-changes.ts'

export function findHostVersions({ before, after }: PlannerModel, host: string): HostVersions {
  return { old: findHostBundle(before.rendering, host), next: findHostBundle(after.rendering, host) }
}

/** Leaves the project, and Docker, running for the part that has them after the rollout. */
export function handOverProjects(model: PlannerModel, change: PartChange, isRollback: boolean): PartChange {
  const { host } = change
  const { part } = change.changes[0]!
  const hasApplications = listApplications(findHostBundle(model.after.rendering, host)).length > 0
  // A rollback removes an application with the action of its first step, which knows how the project ran before.
  const heir = isRollback ? undefined : findHeir(findHostVersions(model, host), part)
  if (heir !== undefined) return releaseProject(model, change, heir)
  if (!hasApplications) return change

  const changes = change.changes.map((each): FileChange =>
    !isRollback && isFileInUse(model, each) ? { ...each, stays: true } : each,
  )
  return { ...change, changes, ...(isCustomPart(part) && { effects: adaptItemEffects(model, change) }) }
}

export function explainHandover(model: PlannerModel, host: string, part: string): readonly string[] {
  const successors = listSuccessors(findHostVersions(model, host), part).map(({ name }) => applicationPartId(name))
  const [old, next] = findVersions(model, host, part)
  if (successors.length > 0) {
    const skipped = next === undefined && old?.onRemove.acts.length !== 0 ? ', so onRemove does not stop it' : ''
    return [`${successors.join(', ')} has taken over the Compose project of ${part}${skipped}`]
  }
  const endsDockerOnRemoval = next === undefined && old?.onRemove.acts.some(endsDocker) === true
  const hasApplications =
    endsDockerOnRemoval && listApplications(findHostBundle(model.after.rendering, host)).length > 0
  return hasApplications ? [`onRemove does not stop Docker, because ${host} has applications`] : []
}

function releaseProject(model: PlannerModel, change: PartChange, heir: PartManifest): PartChange {
  const [old] = findVersions(model, change.host, change.changes[0]!.part)
  const release = { ...old!.onRemove, acts: [applicationCommand('release', old!.application!.name)] }
  return { ...change, effects: [release, ...(hasOwnStep(model, change.host, heir) ? [] : [heir.files[0]!.onChange])] }
}

function adaptItemEffects(model: PlannerModel, { host, changes, kind, effects }: PartChange): readonly HostEffect[] {
  const { part } = changes[0]!
  const successors = listSuccessors(findHostVersions(model, host), part)
  const [, next] = findVersions(model, host, part)
  const isWanted = (act: HostAction) => {
    if (kind === 'removed') return !endsDocker(act) && (successors.length === 0 || isForOtherProjects(act, successors))
    // A removed file brings the item's old actions with it.
    const isCurrent = listChangeActions(next!).some((each) => isDeepStrictEqual(each, act))
    return isCurrent || !successors.some((each) => usesProject([act], each))
  }
  const kept = effects.flatMap((effect) => {
    const acts = effect.acts.filter(isWanted)
    if (acts.length === effect.acts.length) return effect
    return acts.length === 0 ? [] : { ...effect, acts }
  })

  // A unit that wraps Compose takes the project down when it is stopped.
  const losesUnit = changes.some((each) => each.kind === 'removed' && unitOfFile(each.path) !== null)
  const starts = successors
    .map(({ name }) => findServicePartOnHost(model.after.rendering, host, applicationPartId(name))!)
    .filter((successor) => losesUnit || !hasOwnStep(model, host, successor))
  return [...kept, ...starts.map(({ files }) => files[0]!.onChange)]
}

/** Whether an application now has a removed file under `initial`, or mounts it after its item has gone. */
export function isFileInUse({ after }: PlannerModel, { host, path, part, kind }: FileChange): boolean {
  if (kind !== 'removed') return false

  const bundle = findHostBundle(after.rendering, host)
  const isMounted = listApplications(bundle).some(
    (application) =>
      path.startsWith(`${application.path}/`) &&
      application.services.some(({ mounts }) => mounts.some(({ source }) => source === path)),
  )
  return isInitialFile(bundle, path) || (isCustomPart(part) && isMounted)
}

function hasOwnStep(model: PlannerModel, host: string, { id, files }: PartManifest): boolean {
  const [old] = findVersions(model, host, id)
  const hashes = new Map(old?.files.map(({ path, renderHash }) => [path, renderHash]))
  return files.some(({ path, renderHash }) => hashes.get(path) !== renderHash)
}

function findVersions({ before, after }: PlannerModel, host: string, part: string) {
  return [before, after].map(({ rendering }) => findServicePartOnHost(rendering, host, part))
}
