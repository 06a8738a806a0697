/**
 * Checks the folders and devices that containers get from their nodes: with the plan, and again right before a container
 * is created or changed. quorate never creates such a folder, because its file system may be unmounted.
 */
import { isConfigOfGuest, isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { refused, type ExitCode } from '../../failure.ts'
import type { Step } from '../../rollout/rollout.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { findPathProblems, type PathProblem } from '../../proxmox/guests/passthrough/missing-paths.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'

type Run = Pick<DeploymentRun, 'commands' | 'progress' | 'report'>
type GuestStep = Pick<Step, 'writes' | 'restarts'>

/** A problem that the run may resolve is reported as unchecked. Asks no node unless a container is new or changes. */
export async function checkGuestPaths(run: Run & Pick<DeploymentRun, 'only'>, state: RolloutState): Promise<void> {
  const { checks } = run.progress
  const steps = state.rollout.waves.flat()
  for (const [name, { vmid, nodePaths }] of Object.entries(state.target.guests ?? {})) {
    if (nodePaths === undefined) continue
    const isNew = state.facts.get(name)?.isUncreated === true
    const step = isNew ? undefined : steps.find((each) => changesGuest(each, vmid))
    if (isNew ? !isHostSelectedByOnlyOption(run, name) : step === undefined) continue
    for (const problem of await findBlockingProblems(run, state, name, step, true))
      if (mayProvide(state, name, problem))
        checks.addUnchecked(`${name} cannot start while ${problem.what}, but the steps may resolve that`)
      else await checks.attempt(() => refusePath(name, problem, 4))
  }
}

export async function refuseStepWithMissingPaths(run: Run, state: RolloutState, step: GuestStep): Promise<void> {
  for (const [name, { vmid, nodePaths }] of Object.entries(state.target.guests ?? {}))
    if (nodePaths !== undefined && state.facts.get(name)?.isUncreated !== true && changesGuest(step, vmid))
      for (const problem of await findBlockingProblems(run, state, name, step)) refusePath(name, problem, 3)
}

export async function refuseNewGuestWithMissingPaths(run: Run, state: RolloutState, name: string): Promise<void> {
  for (const problem of await findBlockingProblems(run, state, name, undefined)) refusePath(name, problem, 4)
}

function refusePath(name: string, { what, next }: PathProblem, exit: ExitCode): never {
  throw refused('guest-path-missing', `guests/${name}.yaml`, { what: `${name} cannot start while ${what}`, next, exit })
}

function changesGuest({ writes }: GuestStep, vmid: number): boolean {
  return writes.some(({ changes }) => changes.some(({ path }) => isConfigOfGuest(path, vmid)))
}

/** `step` is undefined for a new container. Warns about the problems that only a later start would have. */
async function findBlockingProblems(
  run: Run,
  { facts, target, before }: RolloutState,
  name: string,
  step: GuestStep | undefined,
  includesFailover = false,
): Promise<readonly PathProblem[]> {
  const { vmid = 0, node: home = '', nodePaths: paths = [] } = target.guests?.[name] ?? {}
  if (paths.length === 0) return []
  const guest = listGuestHardwareStates(facts, target, Object.values(before)).find((each) => each.vmid === vmid)
  const node = guest?.node ?? home
  if (!facts.has(node)) return []
  const { commands } = run
  const isStarted = step === undefined || step.restarts?.includes(name) === true
  const needed = paths.filter(({ key }) => isStarted || guest?.actual.get(key) !== guest?.wanted.get(key))
  const warn = (problems: readonly PathProblem[], when: string) =>
    reportDeploymentWarningsOnce(
      run,
      problems.map(({ what, next }) => `${name} cannot start ${when} while ${what}; ${next}`),
    )
  const shared = includesFailover ? needed.filter(({ sharedWith }) => sharedWith.length > 0) : []
  for (const other of shared[0]?.sharedWith.filter((each) => each !== node && facts.has(each)) ?? [])
    warn(await findPathProblems(commands, other, shared), `on ${other}`)
  const problems = await findPathProblems(commands, node, needed)
  if (problems.length === 0) return []
  const isOff = step !== undefined && isStopped(await queryGuestPower(commands, { node, vmid, type: 'lxc' }))
  // A hook script may provide the path at a start. A running container gets a new path at once, and a changed one later.
  const isBlocking = ({ key }: PathProblem) =>
    !isOff && (isStarted ? guest?.actual.has('hookscript') !== true : guest?.actual.has(key) !== true)
  warn(
    problems.filter((problem) => !isBlocking(problem)),
    'again',
  )
  return problems.filter(isBlocking)
}

/** Whether the run may bring the path about: by a file below it, a storage or its server, a new service or a command. */
function mayProvide(state: RolloutState, name: string, { path }: PathProblem): boolean {
  const { rollout, before, facts, target, membershipPlan } = state
  const servers = target.guests?.[name]?.after ?? []
  if (membershipPlan !== null || servers.some((server) => facts.get(server)?.isUncreated === true)) return true
  return rollout.waves.flat().some(({ part, writes }) =>
    writes.some(({ host, changes, acts }) => {
      if (host === name || changes.some((change) => isGuestConfigPath(change.path))) return false
      const isNewOnNode = facts.get(host)?.pve != null && before[host]?.parts.some(({ id }) => id === part) !== true
      return (
        isCustomPart(part) ||
        (acts.length > 0 && (isNewOnNode || servers.includes(host))) ||
        changes.some((change) => change.path === '/etc/pve/storage.cfg' || change.path.startsWith(`${path}/`))
      )
    }),
  )
}
