/** Brings simulated hosts into the state from which every timed run starts. This deployment is not timed. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { runDeployment } from '../deploy/deploy.ts'
import { defaultDeployOptions } from '../engine/request.ts'
import { createSshConnector } from '../ssh/connector.ts'
import { parseKnownHosts } from '../ssh/known-hosts.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { startSimulatedLab } from '../simulator/lab.ts'

/**
 * The hosts start with their files in place, because adopting them is faster than deploying everything. They are left in
 * `folder`, powered off.
 */
export async function deployToNewSimulatedHosts(
  folder: string,
  target: LabRendering,
  renderers: readonly Renderer[],
  secrets: SecretValueProvider,
): Promise<void> {
  const lab = await startSimulatedLab({ rendering: target, folder, pace: 50, configured: secrets })
  try {
    for (const { node, vmid } of Object.values(target.guests ?? {})) markGuestAsRunning(lab.folder(node), vmid)
    const connect = createSshConnector({
      routes: Object.fromEntries(Object.values(target.hosts).map(({ host, way }) => [host, way])),
      knownHosts: parseKnownHosts(lab.knownHosts),
      identity: { privateKey: lab.privateKey },
      dial: lab.dial,
      // Both ends are in this process, so a slow login only means a busy machine.
      connectMs: 120_000,
    })
    const { failure } = await runDeployment({
      ...defaultDeployOptions,
      target,
      renderers,
      secrets,
      commit: null,
      apply: true,
      adopt: true,
      deployLast: listJumpHosts(target),
      connect,
      clock: lab.clock,
      report: () => {},
      owner: 'bench',
      run: 'bench',
      token: 'bench',
    })
    if (failure !== null) throw new Error(`the first deployment failed: ${failure.what}`)
  } finally {
    await lab.close()
  }
}

/** The test doubles of pct and qm look for this file on the guest's node. */
function markGuestAsRunning(nodeRoot: string, vmid: number): void {
  mkdirSync(join(nodeRoot, 'run/guests'), { recursive: true })
  writeFileSync(join(nodeRoot, 'run/guests', String(vmid)), 'running')
}
