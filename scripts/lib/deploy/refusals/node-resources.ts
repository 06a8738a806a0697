/** Checks that the nodes have the bridges, folders and devices that their guests need. */
import { isBridgeAdded } from '../../bundle/guests/guest-bridges.ts'
import type { GuestNodePath } from '../../../../renderers/shared/model/optional-hooks.ts'
import { providesFolder } from '../../bundle/folders.ts'
import { refused, type ExitCode } from '../../failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { isConfigOfGuest, isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import type { Step } from '../../rollout/rollout.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { findPathProblems, type PathProblem } from '../../proxmox/guests/passthrough/missing-paths.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import {
  queryNodeDevices,
  findPassthroughProblems,
  findNodeDiskProblems,
  type NodeDevices,
} from '../../proxmox/guests/passthrough/node-devices.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { describeNodeBridges } from '../guest-needs/missing-bridges.ts'
import { changesGuestConfig, listPlannedChanges } from '../step-writes.ts'
import { findRemovedBridge, removedBridgeError } from './node-rules.ts'

type Run = DeploymentRun
type GuestStep = Pick<Step, 'writes' | 'restarts'>

/**
 * Checks the bridges that guests need, but in whose network their node has no address. Refuses if such a bridge neither
 * exists nor is created, or if the rollout would remove it with the node's address.
 */
export async function refuseMissingGuestBridges({ session, commands }: Run, state: RolloutState): Promise<void> {
  const { before, target, facts, rollout } = state
  const bridges = (target.guestBridges ?? []).filter(({ node }) => facts.has(node))
  const removed = findRemovedBridge(before, target.hosts, bridges)
  if (removed !== undefined) throw removedBridgeError(removed)
  if (rollout.waves.length === 0) return
  const required = bridges.filter(
    (bridge) => bridge.isCreatedOnDemand === undefined && !isBridgeAdded(before, target.hosts, bridge),
  )
  const results = await Promise.all(
    required.map(({ node, name }) => runBatchedCommands(node, session, [['ip', 'link', 'show', 'dev', name]])),
  )
  const missing = required.find((_, index) => results[index]?.[0]?.exit !== 0)
  if (missing === undefined) return
  const { node, network, name, guest, isForFailover } = missing
  throw refused('bridge-missing', node, {
    what: `${node} has no bridge ${name}, which ${guest} needs for the network "${network}"${isForFailover === true ? ' after a failover' : ''}${await describeNodeBridges(commands, node)}`,
    next: `create the bridge on ${node} (for an SDN VNet, apply the configuration: pvesh set /cluster/sdn), correct "bridge" in networks.yaml, or define the bridge under "options" in services/interfaces.yaml so that quorate creates it`,
  })
}

/**
 * Checks the folders and devices that containers get from their nodes. Only a folder that the lab describes is created,
 * because the file system of another may be unmounted. A problem that the run may resolve is reported as unchecked, and is checked again right
 * before the container is created or changed. Asks no node unless a container is new or changes.
 */
export async function checkGuestPaths(run: Run, state: RolloutState): Promise<void> {
  const { checks } = run.progress
  const steps = state.rollout.waves.flat()
  for (const [name, { vmid, nodePaths }] of Object.entries(state.target.guests ?? {})) {
    if (nodePaths === undefined) continue
    const isNew = state.facts.get(name)?.isUncreated === true
    const step = isNew ? undefined : steps.find((each) => changesGuestConfig(each, vmid))
    if (isNew ? !isSelectedByOnly(run, name) : step === undefined) continue
    for (const problem of await findBlockingProblems(run, state, name, step, true))
      if (mayProvide(state, name, problem))
        checks.addUnchecked(`${name} cannot start while ${problem.what}, but the steps may resolve that`)
      else await checks.attempt(() => refusePath(name, problem, 4))
  }
}

export async function refuseStepWithMissingPaths(run: Run, state: RolloutState, step: GuestStep): Promise<void> {
  for (const [name, { vmid, nodePaths }] of Object.entries(state.target.guests ?? {}))
    if (nodePaths !== undefined && state.facts.get(name)?.isUncreated !== true && changesGuestConfig(step, vmid))
      for (const problem of await findBlockingProblems(run, state, name, step)) refusePath(name, problem, 3)
}

export async function refuseNewGuestWithMissingPaths(run: Run, state: RolloutState, name: string): Promise<void> {
  for (const problem of await findBlockingProblems(run, state, name, undefined)) refusePath(name, problem, 4)
}

function refusePath(name: string, { what, next }: PathProblem, exit: ExitCode): never {
  throw refused('guest-path-missing', `guests/${name}.yaml`, { what: `${name} cannot start while ${what}`, next, exit })
}

/** `step` is undefined for a new container. Warns about the problems that only a later start would have. */
async function findBlockingProblems(
  run: Run,
  state: RolloutState,
  name: string,
  step: GuestStep | undefined,
  isBeforeRun = false,
): Promise<readonly PathProblem[]> {
  const { facts, target, before } = state
  const { vmid = 0, node: home = '', nodePaths: paths = [] } = target.guests?.[name] ?? {}
  if (paths.length === 0) return []
  const guest = listGuestHardwareStates(facts, target, Object.values(before)).find((each) => each.vmid === vmid)
  const node = guest?.node ?? home
  if (!facts.has(node)) return []
  const { commands } = run
  const isStarted = step === undefined || step.restarts?.includes(name) === true
  const needed = paths.filter(({ key }) => isStarted || guest?.actual.get(key) !== guest?.wanted.get(key))
  const warn = ({ what, next }: PathProblem, when: string) =>
    reportWarningsOnce(run, [`${name} cannot start ${when} while ${what}; ${next}`])
  const findProblems = async (host: string, wanted: readonly GuestNodePath[]) => {
    const found = await findPathProblems(commands, host, wanted)
    return found.filter(({ isMissing, path }) => !(isBeforeRun && isMissing && isCreatedByStep(state, host, path)))
  }
  const shared = isBeforeRun ? needed.filter(({ sharedWith }) => sharedWith.length > 0) : []
  for (const other of shared[0]?.sharedWith.filter((each) => each !== node && facts.has(each)) ?? [])
    for (const problem of await findProblems(other, shared)) warn(problem, `on ${other}`)
  const problems = await findProblems(node, needed)
  if (problems.length === 0) return []
  const isOff = step !== undefined && isStopped(await queryGuestPower(commands, { node, vmid, type: 'lxc' }))
  // A hook script may provide the path at a start. A running container gets a new path at once, and a changed one later.
  const isBlocking = ({ key }: PathProblem) =>
    !isOff && (isStarted ? guest?.actual.has('hookscript') !== true : guest?.actual.has(key) !== true)
  for (const problem of problems) if (!isBlocking(problem)) warn(problem, 'again')
  return problems.filter(isBlocking)
}

function isCreatedByStep({ rollout, target }: RolloutState, node: string, folder: string): boolean {
  const providers = target.hosts[node]?.parts.filter((part) => providesFolder(part, folder)) ?? []
  return listPlannedChanges(rollout).some(({ host, part }) => host === node && providers.some(({ id }) => id === part))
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

/**
 * A node loses a device when the guest starts, and again at every boot, so no rollback could restore access. Checks only
 * the guests that the rollout creates or changes, so that a removed device does not block other deployments.
 */
export async function refuseUnsafePassthrough(run: Run, { rollout, facts }: RolloutState): Promise<void> {
  const { commands, target } = run
  if (target.passthrough === undefined) return
  const changes = listPlannedChanges(rollout)
  const devicesByNode = new Map<string, NodeDevices>()
  for (const [guest, wanted] of Object.entries(target.passthrough)) {
    const isCreated = rollout.makes?.some(({ host }) => host === guest) === true
    if (!isCreated && !changes.some(({ path }) => isConfigOfGuest(path, wanted.vmid))) continue
    const current = [...facts.values()].flatMap(({ guests = [] }) => guests).find(({ vmid }) => vmid === wanted.vmid)
    const homeNodes = [...wanted.nodes.slice(0, 1), ...(current?.node == null ? [] : [current.node])]
    for (const node of new Set([...homeNodes, ...wanted.nodes].filter((each) => facts.has(each)))) {
      const devices = devicesByNode.get(node) ?? (await queryNodeDevices(commands, node))
      devicesByNode.set(node, devices)
      refuseUnavailableDevices(target, guest, node, devices, homeNodes.includes(node))
    }
  }
}

/** `isHomeNode` is as for `findPassthroughProblems`. */
export function refuseUnavailableDevices(
  { passthrough = {} }: LabRendering,
  guest: string,
  node: string,
  devices: NodeDevices,
  isHomeNode: boolean,
): void {
  const wanted = passthrough[guest]
  if (wanted === undefined) return
  const neighbours = Object.values(passthrough).filter(({ nodes }) => nodes[0] === node)
  const [problem] = [
    ...findPassthroughProblems(wanted, devices, isHomeNode),
    ...(isHomeNode ? findNodeDiskProblems(wanted, neighbours, devices) : []),
  ]
  if (problem === undefined) return
  const what = `${guest} cannot get its devices on ${node}: ${problem.what}`
  throw refused('passthrough-unsafe', `guests/${guest}.yaml`, { what, next: problem.next })
}
