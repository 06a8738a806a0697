/** Sets up the quorum device before the first step, or says in a dry run what would be done. */
import { controlQdeviceOnNode } from '../host/client/quorum-device.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { addQuorumDeviceToCluster, refuseIncompleteCluster } from '../proxmox-cluster/quorum-device/add-to-cluster.ts'
import { distributeQdeviceCertificates, testQuorumDeviceLogin } from '../proxmox-cluster/quorum-device/certificates.ts'
import { planQuorumDeviceSetup } from '../proxmox-cluster/quorum-device/plan-setup.ts'
import type { HostFacts } from '../state/facts.ts'
import { loadOrGenerateHostKeyPairs } from '../step/files/generated-keys.ts'
import { planDeployment } from './plan-deployment.ts'
import type { DeploymentRun, LockedDeploymentRun } from './run.ts'

type Facts = ReadonlyMap<string, HostFacts>

export async function reportPlannedQuorumDeviceSetup(run: DeploymentRun, facts: Facts): Promise<void> {
  const setup = planQuorumDeviceSetup(facts, run)
  if (setup === null) return
  const { device, uncertified, source, isAddition } = setup
  const needsLogin = source === null || device.tls === 'off'
  const actions = [
    ...(needsLogin ? [`sets up corosync-qnetd on the quorum device ${device.host}`] : []),
    ...(uncertified.length > 0 ? [`gives ${uncertified.join(', ')} certificates for the quorum device`] : []),
    ...(isAddition ? ['adds the device to the running cluster, unless it is there already'] : []),
  ]
  run.report({ kind: 'waiting', detail: `before the first step, --apply ${actions.join('; ')}` })
  const obstacle = needsLogin ? await testQuorumDeviceLogin(run, setup) : null
  if (obstacle !== null)
    run.report({ kind: 'waiting', detail: `${obstacle}; --apply prints the commands that you can run instead` })
}

/**
 * Returns the hosts' updated facts, and the digest that the rollout must still be checked against. The rollout is
 * checked first, so that a refusal comes before the device is touched.
 */
export async function setUpQuorumDevice(
  run: LockedDeploymentRun,
  facts: Facts,
): Promise<{ readonly facts: Facts; readonly reviewed: string | null }> {
  const unchanged = { facts, reviewed: run.reviewed }
  const setup = planQuorumDeviceSetup(facts, run)
  if (setup === null) return unchanged
  const { device, isAddition } = setup
  const states = await mapConcurrently(isAddition ? device.nodes : [], (node) =>
    controlQdeviceOnNode(run.session, node, 'status'),
  )
  if (isAddition && states.every(({ isConfigured, isRunning }) => isConfigured && isRunning)) return unchanged
  // After an interrupted addition, the planner would mistake the edit of corosync.conf for drift.
  const isResumed = states.some(({ isConfigured }) => isConfigured)
  if (!isResumed) await planDeployment(await loadOrGenerateHostKeyPairs({ ...run, apply: false }, facts), facts)
  run.progress.rollout = null
  if (isAddition) await refuseIncompleteCluster(run, device)
  await run.keepLease()
  await distributeQdeviceCertificates(run, setup)
  await run.keepLease()
  if (isAddition) await addQuorumDeviceToCluster(run, device)
  // The reviewed rollout was accepted above. It cannot include the corosync steps that follow the addition.
  return { facts: await run.inspectHosts(), reviewed: isAddition && !isResumed ? null : run.reviewed }
}
