import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { refused } from '../../failure.ts'
import {
  queryNodeDevices,
  findPassthroughProblems,
  findDiskProblems,
  type NodeDevices,
} from '../../proxmox/guests/passthrough/node-devices.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { LabRendering } from '../../bundle/rendering.ts'

/**
 * A node loses a device when the guest starts, and again at every boot, so no rollback could restore access. Checks only
 * the guests that the rollout creates or changes, so that a removed device does not block other deployments.
 */
export async function refuseUnsafePassthrough(
  { commands, target }: Pick<DeploymentRun, 'commands' | 'target'>,
  { rollout, facts }: Pick<RolloutState, 'rollout' | 'facts'>,
): Promise<void> {
  if (target.passthrough === undefined) return
  const changes = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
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
    ...(isHomeNode ? findDiskProblems(wanted, neighbours, devices) : []),
  ]
  if (problem === undefined) return
  const what = `${guest} cannot get its devices on ${node}: ${problem.what}`
  throw refused('passthrough-unsafe', `guests/${guest}.yaml`, { what, next: problem.next })
}
