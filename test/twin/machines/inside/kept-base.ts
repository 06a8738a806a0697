/** The base on machines that begin with nothing, or with the disks that an earlier run left. */
import { heldByAll } from '../../../../scripts/lib/twin/machines/held.ts'
import { deployBase, type RehearsalContext, wakeBase } from '../../../../scripts/lib/twin/rehearsal-context.ts'

export interface Base {
  readonly wasKept: boolean
  /** What one more deployment of the base comes to: its exit code, and how many steps it has. */
  readonly again: readonly [exit: number | null, steps: number | null]
  /** By host, whether it holds the base or what is changed in it. */
  readonly held: Readonly<Record<string, string>>
  /** By node, the number that the cluster's ring has. */
  readonly votes: readonly string[]
}

export async function startBase(context: RehearsalContext): Promise<Base> {
  const { twin, sides, nodes } = context
  await twin.startNodes(nodes)
  await (context.hasBase ? wakeBase(context) : deployBase(context))
  const how = { former: sides.before.rendering, adopt: false, without: [] }
  const outcome = await context.deploy(sides.before, how, context.event).outcome
  const votes = nodes.map(async (node) => {
    const { stdout } = await twin.machine(node).exec(['corosync-quorumtool', '-s'])
    return /^Total votes: +(\d+)$/m.exec(stdout)?.[1] ?? 'none'
  })
  return {
    wasKept: context.hasBase,
    again: [outcome?.exit ?? null, outcome?.steps.length ?? null],
    held: await heldByAll(twin, sides),
    votes: await Promise.all(votes),
  }
}
