/**
 * Runs enclosed, as a program: the demo's lab on machines that begin with nothing, or with the disks that an earlier run of this left in the folder that
 * QUORATE_TEST_BASES names. Prints a JSON document with what was seen.
 */
import { heldByAll } from '../../../../scripts/lib/twin/machines/held.ts'
import { deployBase, wakeBase } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import { ownStage } from './own-stage.ts'

export interface Found {
  readonly hadBase: boolean
  /** What one more deployment of the base comes to: its exit code, and how many steps it has. */
  readonly again: readonly [exit: number | null, steps: number | null]
  /** By host, whether it holds the base or what is changed in it. */
  readonly held: Readonly<Record<string, string>>
  /** By node, the number that the cluster's ring has. */
  readonly votes: readonly string[]
}

const { context, base } = await ownStage({
  change: [['services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h']],
  bases: process.env['QUORATE_TEST_BASES'] ?? '',
})
const { twin, sides, nodes } = context
await twin.startNodes(nodes)
await (context.hasBase ? wakeBase(context) : deployBase(context))
const how = { former: base, adopt: false, without: [] }
const outcome = await context.deploy(sides.before, how, context.event).outcome
const votes = nodes.map(async (node) => {
  const { stdout } = await twin.machine(node).exec(['corosync-quorumtool', '-s'])
  return /^Total votes: +(\d+)$/m.exec(stdout)?.[1] ?? 'none'
})
const found: Found = {
  hadBase: context.hasBase,
  again: [outcome?.exit ?? null, outcome?.steps.length ?? null],
  held: await heldByAll(twin, sides),
  votes: await Promise.all(votes),
}
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))
