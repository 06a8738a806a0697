/**
 * Runs enclosed, as a program: deploys the lab "trio" on a twin, then changes that each cut the deployer off from a host, and one while a host
 * lacks a program; prints a JSON document with what became of each.
 */
import { emptyRendering } from '../../../../scripts/lib/bundle/render.ts'
import type { Event } from '../../../../scripts/lib/deployment/event.ts'
import type { Failure } from '../../../../scripts/lib/failure.ts'
import { heldByAll } from '../../../../scripts/lib/twin/machines/held.ts'
import { deployBase } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import type { Edit } from '../../edited-lab.ts'
import { ownStage } from './own-stage.ts'

export interface LockOut {
  readonly name: string
  readonly exit: number | null
  readonly why: string
  /** How each host that took the change back did so, in the deployer's words. */
  readonly back: readonly string[]
  /** By host: "old" or "new". */
  readonly held: Readonly<Record<string, string>>
  /** Whether the next, unchanged run finds nothing to do on a host that answers. */
  readonly again: number | null
}

export interface Found {
  readonly cuts: readonly LockOut[]
  readonly lacking: {
    readonly exit: number | null
    readonly failure: Failure | null
    /** What the hosts keep, before and after: the same text where nothing was touched. */
    readonly kept: readonly [string, string]
  }
}

const cuts: readonly { readonly name: string; readonly edits: readonly Edit[] }[] = [
  {
    name: 'sshd takes no key any more, by a condition that the check of the definition does not follow',
    edits: [
      ['files/nodes/etc/ssh/sshd_config.d/10-lab.conf', 'MaxAuthTries 4', 'Match all\n  PubkeyAuthentication no'],
    ],
  },
  {
    name: 'a firewall lets nobody in, in words that the check of the definition does not follow',
    edits: [['files/nodes/etc/nftables.conf', 'tcp dport 25 drop', 'meta l4proto tcp th dport 22 drop']],
  },
  {
    name: 'the default route leads nowhere',
    edits: [['nodes/n2.yaml', 'gateway: 203.0.113.1', 'gateway: 203.0.113.254']],
  },
  {
    name: 'a new VPN has the network that the deployer is in, so that every answer to it goes into the tunnel',
    edits: [
      ['networks.yaml', 'cluster:', 'backup: { carrier: tinc, subnets: [198.18.0.0/24] }\n\ncluster:'],
      ['services/tinc.yaml', '    port: 655', '    port: 655\n  backup:\n    port: 656'],
      ['nodes/n2.yaml', '  cluster: 10.7.0.12', '  cluster: 10.7.0.12\n  backup: 198.18.0.12'],
      ['nodes/n3.yaml', '  cluster: 10.7.0.13', '  cluster: 10.7.0.13\n  backup: 198.18.0.13'],
    ],
  },
]

const { context, changed, sideOf } = await ownStage()
await context.twin.startNodes(context.nodes)
await deployBase(context)
const { before } = context.sides
const found: LockOut[] = []
for (const { name, edits } of cuts) {
  const side = sideOf(await changed(edits))
  const back: string[] = []
  const report = (event: Event) => {
    context.event(event)
    if (event.kind === 'reverted') back.push(event.detail)
  }
  const outcome = await context.deploy(side, { former: before.rendering, adopt: false, without: [] }, report).outcome
  const held = await heldByAll(context.twin, { before, after: side })
  const again = await context.deploy(
    before,
    { former: emptyRendering('trio'), adopt: false, without: [] },
    context.event,
  ).outcome
  found.push({
    name,
    exit: outcome?.exit ?? null,
    why: outcome?.failure?.what ?? '',
    back,
    held,
    again: again?.exit ?? null,
  })
}
const lacking = await whileLacking('n2', '/usr/sbin/nft')
process.stdout.write(JSON.stringify({ cuts: found, lacking } satisfies Found), () => process.exit(0))

/** What a deployment comes to while a host lacks a program that a part needs. */
async function whileLacking(host: string, program: string): Promise<Found['lacking']> {
  const machine = context.twin.machine(host)
  await machine.exec(['mv', program, `${program}.away`])
  const edit: Edit = ['files/nodes/etc/ssh/sshd_config.d/10-lab.conf', 'MaxAuthTries 4', 'MaxAuthTries 5']
  const side = sideOf(await changed([edit]))
  const old = await kept()
  const outcome = await context.deploy(side, { former: before.rendering, adopt: false, without: [] }, context.event)
    .outcome
  return { exit: outcome?.exit ?? null, failure: outcome?.failure ?? null, kept: [old, await kept()] }
}

/** Every file of all hosts that a deployment could change or make, with its times. */
async function kept(): Promise<string> {
  const list = ['find', '/etc', '/var/lib/quorate', '-printf', String.raw`%p %T@ %C@ %s\n`]
  const lists = context.nodes.map(async (host) => (await context.twin.machine(host).exec(list)).stdout)
  return (await Promise.all(lists)).join('\n')
}
