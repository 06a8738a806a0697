/** Sets up the quorum device before the first step, and adds it to a running cluster. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { controlQdeviceOnNode } from '../../hosts/client/quorum-device.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  addQuorumDeviceToCluster,
  refuseIncompleteCluster,
  distributeQdeviceCertificates,
  testQuorumDeviceLogin,
  planQuorumDeviceSetup,
  type QuorumDeviceSetup,
} from '../../proxmox/cluster/quorum-device.ts'
import type { LockedContext, OperationKind, ResumeInput, DeployOperation } from '../../engine/operation-kind.ts'
import type { LockedRun } from '../../engine/run.ts'
import { defineResumption, defineOperation } from './define.ts'

export const quorumDevice: OperationKind = {
  // After an interrupted addition, the planner would mistake the edit of corosync.conf for drift.
  async resume({ run, facts }) {
    const setup = planQuorumDeviceSetup(facts, run)
    if (setup === null || (await queryAddition(run, setup)) !== 'interrupted') return []
    return [defineResumption('quorum-device', setup.device.host, describeSetup(setup))]
  },

  async plan({ run, facts }) {
    const setup = planQuorumDeviceSetup(facts, run)
    if (setup === null || (await queryAddition(run, setup)) === 'complete') return []
    const operation = defineOperation('quorum-device', setup.device.host, {
      ...describeSetup(setup),
      when: 'before-rollout',
      needsFreshFacts: true,
      supersedesReview: setup.isAddition,
      ...(setup.isAddition && { unchecked: 'whether the device votes, and the corosync steps that follow' }),
      check: () => checkSetup(run, setup),
    })
    return [operation]
  },
}

/** Only a run that holds the lease may ask. */
async function queryAddition(
  { session, keepLease }: ResumeInput['run'],
  { device, isAddition }: QuorumDeviceSetup,
): Promise<'unknown' | 'not-started' | 'interrupted' | 'complete'> {
  if (!isAddition || keepLease === undefined) return 'unknown'
  const states = await mapConcurrently(device.nodes, (node) => controlQdeviceOnNode(session, node, 'status'))
  if (states.every(({ isConfigured, isRunning }) => isConfigured && isRunning)) return 'complete'
  return states.some(({ isConfigured }) => isConfigured) ? 'interrupted' : 'not-started'
}

function needsLogin({ source, device }: QuorumDeviceSetup): boolean {
  return source === null || device.tls === 'off'
}

function describeSetup(
  setup: QuorumDeviceSetup,
): Pick<DeployOperation, 'title' | 'done' | 'duration'> & { run(context: LockedContext): Promise<void> } {
  const { uncertified, isAddition } = setup
  const actions = needsLogin(setup) ? ['set up corosync-qnetd'] : []
  if (uncertified.length > 0) actions.push(`give ${uncertified.join(', ')} certificates for the quorum device`)
  if (isAddition) actions.push('add the quorum device to the running cluster, unless it is there already')
  return {
    title: actions.join('; '),
    done: isAddition ? 'added the quorum device to the cluster' : 'set up the quorum device',
    duration: typicalTime('changeClusterMember'),
    run: ({ run }) => setUpQuorumDevice(run, setup),
  }
}

/** A failed login is no refusal, because the run then prepares the commands that an administrator can run instead. */
async function checkSetup(run: ResumeInput['run'], setup: QuorumDeviceSetup): Promise<void> {
  const obstacle = !run.apply && needsLogin(setup) ? await testQuorumDeviceLogin(run, setup) : null
  if (obstacle !== null)
    run.report({ kind: 'waiting', detail: `${obstacle}; --apply prints the commands that you can run instead` })
  if (setup.isAddition) await refuseIncompleteCluster(run, setup.device)
}

async function setUpQuorumDevice(run: LockedRun, setup: QuorumDeviceSetup): Promise<void> {
  const { device, isAddition } = setup
  if (isAddition) await refuseIncompleteCluster(run, device)
  await run.keepLease()
  await distributeQdeviceCertificates(run, setup)
  await run.keepLease()
  if (isAddition) await addQuorumDeviceToCluster(run, device)
}
