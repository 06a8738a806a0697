/** Three servers as Proxmox VE's installer leaves them, with a VPN between them by now, that are to become one cluster. */
import { renderers } from '../../../renderers/index.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import { runOn } from '../../../scripts/lib/deployment/host/probe.ts'
import { openSession } from '../../../scripts/lib/deployment/host/session.ts'
import { startDeployed, type Bench } from '../bench.ts'
import { newLab } from './new-lab.ts'

export const nodes = ['pve1', 'pve2', 'pve3']

export interface FreshCluster {
  readonly bench: Bench
  /** The lab with its cluster. */
  readonly whole: Rendering
}

export async function startFreshCluster(pace: number): Promise<FreshCluster> {
  const first = await newLab(nodes, (files) =>
    Object.fromEntries(Object.entries(files).filter(([path]) => path !== 'services/corosync.yaml')),
  )
  const whole = await newLab(nodes)
  return { bench: await startDeployed(whole, pace, renderers, { proxmox: 'as-installed', first }), whole }
}

/** What each node says of the votes. */
export async function votesIn({ connect, lab }: Bench, { hosts }: Rendering): Promise<readonly string[]> {
  const ways = Object.fromEntries(Object.values(hosts).map(({ host, way }) => [host, way]))
  const session = openSession(connect, ways, 'asking', lab.clock)
  try {
    const answers = await Promise.all(nodes.map((node) => runOn(node, session, [['corosync-quorumtool', '-s']])))
    return answers.map(([answer]) => {
      const one = (key: string) => new RegExp(`^${key}:\\s+(\\S+)`, 'm').exec(answer?.stdout ?? '')?.[1] ?? '?'
      return `${one('Total votes')} of ${one('Expected votes')}, quorate ${one('Quorate')}`
    })
  } finally {
    session.close()
  }
}

export const allVote = nodes.map(() => '3 of 3, quorate Yes')
