/** Three freshly installed Proxmox VE nodes that already have a VPN between them and are about to form a cluster. */
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { runBatchedCommands } from '../../../scripts/lib/hosts/probe.ts'
import { openHostSession } from '../../../scripts/lib/hosts/session.ts'
import { startDeployedBench, type TestBench } from '../bench.ts'
import { renderInitLab } from './new-lab.ts'

export const freshClusterNodes = ['pve1', 'pve2', 'pve3']

export interface FreshCluster {
  readonly bench: TestBench
  /** The lab including its cluster. */
  readonly whole: LabRendering
}

export async function startFreshCluster(pace: number): Promise<FreshCluster> {
  const first = await renderInitLab(freshClusterNodes, (files) =>
    Object.fromEntries(Object.entries(files).filter(([path]) => path !== 'services/corosync.yaml')),
  )
  const whole = await renderInitLab(freshClusterNodes)
  return { bench: await startDeployedBench(whole, pace, renderers, { proxmox: 'as-installed', first }), whole }
}

/** Returns the vote count and quorum state that each node reports. */
export async function queryQuorumVotes(
  { connect, lab }: TestBench,
  { hosts }: LabRendering,
): Promise<readonly string[]> {
  const routes = Object.fromEntries(Object.values(hosts).map(({ host, way }) => [host, way]))
  const session = openHostSession(connect, routes, 'asking', lab.clock)
  try {
    const results = await Promise.all(
      freshClusterNodes.map((node) => runBatchedCommands(node, session, [['corosync-quorumtool', '-s']])),
    )
    return results.map(([result]) => {
      const field = (key: string) => new RegExp(`^${key}:\\s+(\\S+)`, 'm').exec(result?.stdout ?? '')?.[1] ?? '?'
      return `${field('Total votes')} of ${field('Expected votes')}, quorate ${field('Quorate')}`
    })
  } finally {
    session.close()
  }
}

export const fullQuorumVotes = freshClusterNodes.map(() => '3 of 3, quorate Yes')
