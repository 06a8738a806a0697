/** Checks that the folders under `directories` can be created, and that none has gone with its data. */
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import {
  listHostFolders,
  mayCreateParents,
  parentFolder,
  providesFolder,
  setsAccess,
  type PartFolder,
} from '../../bundle/folders.ts'
import type { PartManifest } from '../../bundle/rendering.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { refused, type Failure } from '../../failure.ts'
import { formatHostPath } from '../../hosts/host-path.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { findLostFolders } from '../../hosts/state/assess.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { packagesToInstall } from '../../hosts/state/readiness.ts'
import { findGuestSettingsChanges, isInAnyFolder } from '../../rollout/ordering/guest-settings.ts'
import type { Step } from '../../rollout/rollout.ts'
import { mayAddResources } from '../guest-needs/run-outlook.ts'

/** An empty folder in its place would hide that the data is missing, so only --override creates one. */
export function refuseLostFolders(run: DeploymentRun, facts: LabFacts): void {
  const lost = findLostFolders(facts).filter(({ host }) => isSelectedByOnly(run, host))
  const names = lost.map(formatHostPath).filter((name) => !run.override.includes(name))
  if (names.length === 0) return

  const options = names.map((name) => `--override ${name}`).join(' ')
  throw refused('files-drifted', names.join(', '), {
    what: `${inflect(names, 'a folder has', 'folders have')} disappeared after being deployed: ${names.join(', ')}`,
    next: `mount the file system or restore the data, and deploy again; or, to start with ${inflect(names, 'an empty folder', 'empty folders')}, use ${options}`,
    suggests: { override: names },
  })
}

/** The step checks its folders again, which also covers a guest that does not exist yet. */
export async function checkFolderCreation({ progress: { checks } }: DeploymentRun, state: RolloutState): Promise<void> {
  const steps = state.rollout.waves.flat()
  for (const fact of state.facts.values()) {
    const { host } = fact
    for (const folder of fact.folders === undefined ? [] : listHostFolders(state.target.hosts[host])) {
      const position = steps.findIndex((step) => step.part === folder.part.id && writesTo(step, host))
      const earlier = steps.slice(0, position)
      const problem = position === -1 ? null : findProblem(state, fact, folder, earlier)
      if (problem === null) continue

      if (mayBeResolved(state, fact, folder, earlier))
        checks.addUnchecked(`${problem.what}, but the steps may resolve that`)
      else await checks.attempt(() => refuseFolder(host, problem))
    }
  }
}

type FolderProblem = Pick<Failure, 'what' | 'next'>

function refuseFolder(host: string, { what, next }: FolderProblem): never {
  throw refused('prerequisite-missing', host, { what, next: `${next}; then deploy again` })
}

function writesTo({ writes }: Step, host: string): boolean {
  return writes.some((write) => write.host === host)
}

function findProblem(
  { target }: RolloutState,
  { host, folders = {}, manifest }: HostFacts,
  folder: PartFolder,
  earlier: readonly Step[],
): FolderProblem | null {
  const { path, part } = folder
  const { state, link } = folders[path] ?? { state: 'absent', link: null }
  if (state === 'folder' && !setsAccess(folder, manifest)) return null

  if (link !== null) {
    const what = `${path} on ${host} leads through the symbolic link ${link}, which a container could have planted`
    const next = `if the link is yours, write the path that "realpath -m ${quoteShellWord(path)}" prints on ${host} under "directories"; otherwise remove the link`
    return { what, next }
  }
  if (state === 'blocked') {
    const what = `the folder ${path} cannot be created on ${host}, because a file or a broken link is in its way`
    return {
      what,
      next: `move that away ("namei ${quoteShellWord(path)}" on ${host} shows it), or choose another path`,
    }
  }

  const parent = parentFolder(folder)
  const done = earlier.filter((step) => writesTo(step, host)).map((step) => step.part)
  const isProvider = (each: PartManifest) => done.includes(each.id) && providesFolder(each, parent)
  if (state !== 'orphan' || mayCreateParents(folder, target) || target.hosts[host]?.parts.some(isProvider) === true)
    return null
  return {
    what: `${host} has no ${parent}, in which ${part.id} needs the folder ${path}`,
    next: `correct the path, or mount the file system that has ${parent}; if that folder is new, add  { path: ${parent} }  to "directories"`,
  }
}

/** A package, a command or a new mount may bring the parent about. */
function mayBeResolved(state: RolloutState, fact: HostFacts, { path }: PartFolder, earlier: readonly Step[]): boolean {
  const { target, before } = state
  const mounts = findGuestSettingsChanges(before, target, earlier).filter(({ guest }) => guest === fact.host)
  if (mounts.some(({ mounted }) => isInAnyFolder(path, mounted))) return true
  if (fact.folders?.[path]?.state !== 'orphan' || fact.folders[path].link !== null) return false

  const writes = earlier.flatMap((step) => step.writes.map((write) => ({ ...write, part: step.part })))
  const onHost = writes.filter(({ host }) => host === fact.host)
  const addsStorage = writes.some(({ changes }) => changes.some((change) => change.path === '/etc/pve/storage.cfg'))
  return (
    (packagesToInstall(fact, target).length > 0 && /^\/(?:etc|usr|var)\//.test(path)) ||
    (addsStorage && fact.pve !== null) ||
    onHost.some(({ part, acts }) => isCustomPart(part) && acts.some(mayAddResources))
  )
}
