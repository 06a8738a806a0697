/**
 * Checks that a node has the NICs of its new network configuration. "ifup -s" accepts a port that does not exist, and
 * ifreload takes the real NIC out of its bridge before it fails (ifupdown2 3.3.0, measured).
 */
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  isInterfacesPath,
  listRequiredNics,
  mayCreateInterface,
  mentionsInterface,
  type RequiredNic,
} from '../../../../renderers/shared/network/required-nics.ts'
import { listLabAuthoredServices } from '../../bundle/lab-authored-services.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { refused } from '../../failure.ts'
import { describeLinks, queryNodeNetwork, type NodeNetwork } from '../../hosts/node-network.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listPlannedChanges, plannedFileText } from '../step-writes.ts'

/** Asks only the nodes whose network configuration the rollout writes. A rehearsal has none of the real NICs. */
export async function checkNodeNics(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { target, rollout } = state
  if (target.isRehearsal === true) return

  const changes = listPlannedChanges(rollout).filter(({ path, kind }) => isInterfacesPath(path) && kind !== 'removed')
  const nodes = unique(changes.map(({ host }) => host)).filter((host) => target.hosts[host]?.kind === 'node')
  const networks = await mapConcurrently(nodes.toSorted(), (node) => queryNodeNetwork(run.session, node))

  for (const network of networks) await run.progress.checks.attempt(() => refuseMissingNics(run, state, network))
}

async function refuseMissingNics(run: DeploymentRun, state: RolloutState, network: NodeNetwork): Promise<void> {
  const { node, links } = network
  const missing = await findBlockingNics(run, state, network)
  if (missing.length === 0) return

  const paths = listPlannedChanges(state.rollout).filter(({ host, path }) => host === node && isInterfacesPath(path))
  throw refused('nic-missing', `${node}:${paths[0]?.path}`, {
    what: `${node} has no interface ${missing.map(describeNic).join(' and no ')}; it has ${describeLinks(links)}`,
    next: `write the name of the right NIC in place of ${unique(missing.map(({ name }) => name)).join(' and ')}: under "port" or "bond" in nodes/${node}.yaml, or in the stanza that you wrote yourself`,
  })
}

/** Reports the missing NICs with which the rollout may still work, and returns the others. */
async function findBlockingNics(run: DeploymentRun, state: RolloutState, network: NodeNetwork): Promise<RequiredNic[]> {
  const { node, links, files } = network
  const labServices = await listLabAuthoredServices(state.target)
  const current = listRequiredNics([...files.values()].join('\n'))
  const blocking: RequiredNic[] = []

  for (const nic of listRequiredNics(predictConfiguration(state, network))) {
    const { name, usedBy } = nic
    if (links.some((link) => link.name === name)) continue

    const problem = `${node} has no interface ${describeNic(nic)}`
    const alternative = links.find(({ altNames }) => altNames.includes(name))
    const isMissingAlready = current.some((old) => old.name === name && old.usedBy === usedBy)
    if (alternative !== undefined)
      reportWarningsOnce(run, [
        `${name} is an alternative name of ${alternative.name} on ${node}, which not every version of ifupdown2 accepts; write ${alternative.name} instead`,
      ])
    else if (nic.isHooked || mayRolloutCreate(state, node, name, labServices))
      run.progress.checks.addUnchecked(`${problem}, but the steps may create it`)
    else if (isMissingAlready || isOptional(state, node, nic))
      reportWarningsOnce(run, [`${problem}; it has ${describeLinks(links)}`])
    else blocking.push(nic)
  }
  return blocking
}

/** The node's own files in interfaces.d stay, and may define an interface that is down now. */
function predictConfiguration({ rollout, target }: RolloutState, { node, files }: NodeNetwork): string {
  const predicted = new Map(files)
  for (const { host, path, stays } of listPlannedChanges(rollout))
    if (host === node && isInterfacesPath(path) && stays !== true)
      predicted.set(path, plannedFileText(target, node, path) ?? '')
  return [...predicted.values()].join('\n')
}

/** Files that can create or rename an interface. */
const creatingPaths = /^\/etc\/(?:tinc|wireguard|openvpn|systemd\/network|udev)\/|\/zerotier-one\//

/** A VPN or one of the user's items may create an interface that it names. */
function mayRolloutCreate(state: RolloutState, node: string, name: string, labServices: readonly string[]): boolean {
  const lines: string[] = []
  for (const { service, writes } of state.rollout.waves.flat()) {
    const { changes = [], acts = [] } = writes.find(({ host }) => host === node) ?? {}
    const hasOwnActions = labServices.includes(service) && acts.length > 0
    if (hasOwnActions) lines.push(...acts.map((act) => ('run' in act ? act.run.join(' ') : act.unit)))

    for (const { path } of changes) {
      const isConfiguring = isInterfacesPath(path) || /^\/etc\/(?:nftables|sysctl)/.test(path)
      if (creatingPaths.test(path) || (hasOwnActions && !isConfiguring))
        lines.push(path, ...(plannedFileText(state.target, node, path) ?? '').split('\n'))
    }
  }
  // A unit has its commands after a key, such as "ExecStart=".
  return lines.some((line) => mentionsInterface(line, name) && mayCreateInterface(line.replace(/^\w+ ?= ?-?/, '')))
}

/** ifreload only warns of a missing NIC that nothing is built on, so the step fails only if a probe needs the NIC. */
function isOptional({ target }: RolloutState, node: string, { name, usedBy }: RequiredNic): boolean {
  const probes = target.hosts[node]!.parts.flatMap(({ probe }) => probe)
  return usedBy === null && !probes.some(({ run }) => run.includes(name))
}

function describeNic({ name, usedBy }: RequiredNic): string {
  return usedBy === null ? name : `${name} (for ${usedBy})`
}
