/** Connects the deployer to a simulated lab, for the demo, the benchmark and the tests. */
import type { SshConnectOptions } from '../ssh/remote.ts'
import { defaultDeployOptions, type DeployRequest } from '../engine/request.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { parseKnownHosts } from '../ssh/known-hosts.ts'
import { createSshConnector } from '../ssh/connector.ts'
import type { SimulatedLab } from './lab.ts'

export interface SimulatedDeployer {
  readonly ssh: SshConnectOptions
  /** The part of a request that does not depend on what is deployed. */
  readonly defaults: Omit<DeployRequest, 'target' | 'renderers' | 'secrets' | 'deployLast'>
}

/**
 * `owner` also names the run. The default timeout is generous, because both ends of the connection are in this process
 * and a slow login only means a busy machine. An unreachable host is detected in simulated time instead.
 */
export function createSimulatedDeployer(
  { knownHosts, privateKey, dial, clock }: SimulatedLab,
  { hosts }: LabRendering,
  owner: string,
  timeouts: Pick<SshConnectOptions, 'connectMs' | 'keepaliveMs'> = { connectMs: 120_000 },
): SimulatedDeployer {
  const routes = Object.fromEntries(Object.values(hosts).map(({ host, way }) => [host, way]))
  const ssh = { routes, knownHosts: parseKnownHosts(knownHosts), identity: { privateKey }, dial, ...timeouts }
  const run = { owner, run: owner, token: owner, commit: null, apply: true, report: () => {} }
  return { ssh, defaults: { ...defaultDeployOptions, ...run, connect: createSshConnector(ssh), clock } }
}
