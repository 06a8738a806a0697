/** Brings simulated hosts into the state from which every timed run starts. This deployment is not timed. */
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { runDeployment } from '../deploy/deploy.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { startSimulatedLab } from '../simulator/lab.ts'
import { writeWithFolders } from '../simulator/host-folder.ts'
import { createSimulatedDeployer } from '../simulator/deployer.ts'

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
    // The test doubles of pct and qm look for this file on the guest's node.
    for (const { node, vmid } of Object.values(target.guests ?? {}))
      writeWithFolders(join(lab.folder(node), 'run/guests', String(vmid)), 'running')
    const { defaults } = createSimulatedDeployer(lab, target, 'bench')
    const deployLast = listJumpHosts(target)
    const { failure } = await runDeployment({ ...defaults, target, renderers, secrets, adopt: true, deployLast })
    if (failure !== null) throw new Error(`the first deployment failed: ${failure.what}`)
  } finally {
    await lab.close()
  }
}
