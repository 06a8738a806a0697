/** For programs of `runTwinProgram`. Deploys lab/, sets up real Ceph on its nodes, and returns helpers to operate it. */
import { join } from 'node:path'
import type { DeployOutcome } from '../../../../scripts/lib/engine/outcome.ts'
import { buildRehearsalNetworkTopology } from '../../../../scripts/lib/rehearsal/machines/topology.ts'
import { afterAllSteps } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { applyLabEdit, type LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from '../inside/operator.ts'
import type { TwinProgramInput } from '../inside/test-twin.ts'
import { startRadosClient } from './client.ts'
import { createRealCephCluster, realCephAdminKeyring, realCephPool, waitForCleanCeph } from './cluster.ts'
import { radosClientAddress } from './lab-edits.ts'

export const realCephAddresses = { pve1: '10.9.0.11', pve2: '10.9.0.12', pve3: '10.9.0.13' }

export async function startOperatedCeph() {
  const operated = await startOperatedTwin()
  const { context, twin, nodes, sh } = operated
  await createRealCephCluster(operated, {
    addresses: realCephAddresses,
    publicSubnet: '10.9.0.0/24',
    clusterSubnet: '10.10.0.0/24',
  })
  let previous = operated.base
  let deployed: readonly LabEdit[] = []
  return {
    ...operated,
    onAllNodes: (script: string) => Promise.all(nodes.map((node) => sh(node, script))),
    waitUntilClean: () => waitForCleanCeph(operated, 'pve1'),
    /** Deploys these edits on top of all that succeeded before. `events` is the progress output, as JSON lines. */
    async change(edits: readonly LabEdit[]): Promise<DeployOutcome & { readonly events: string }> {
      const target = await operated.changed([...deployed, ...edits])
      const options = { previous, adopt: true, without: [], fullSoaksFrom: afterAllSteps }
      let events = ''
      const outcome = await context.deploy(operated.sideOf(target), options, (event) => {
        events += `${JSON.stringify(event)}\n`
        context.reportEvent(event)
      }).outcome
      if (outcome === null) throw new Error('the deployment ended without a result')
      if (outcome.exit === 0) {
        ;[previous, deployed] = [target, [...deployed, ...edits]]
        for (const edit of edits) applyLabEdit(join(operated.folder, 'repository/lab'), edit)
      }
      return { ...outcome, events }
    },
    /** Resolves when the node has shut itself down, and removes its links. */
    async waitUntilOff(node: string) {
      await twin.machine(node).ended()
      await twin.powerOff(node)
    },
    /** Returns the OSDs that have the noout flag, and "cluster" if the whole cluster has it. */
    async listNoout(node = 'pve1'): Promise<readonly string[]> {
      const dump = await sh(node, 'ceph osd dump')
      const osds = [...dump.matchAll(/^(osd\.\d+) .*\bnoout\b/gm)].map(([, name = '']) => name)
      return [...(/^flags .*noout/m.test(dump) ? ['cluster'] : []), ...osds]
    },
    async startClient() {
      const { images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
      const [first] = buildRehearsalNetworkTopology([operated.lab]).nodes
      return await startRadosClient({
        image: images['pve1']!.folder,
        segment: first!.nics.find(({ port }) => port === 'eno2')!.segment,
        address: `${radosClientAddress}/24`,
        monitors: Object.values(realCephAddresses).join(' '),
        key: await sh('pve1', `ceph-authtool -p ${realCephAdminKeyring}`),
        pool: realCephPool,
      })
    },
  }
}
