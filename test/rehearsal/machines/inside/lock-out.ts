/**
 * A program for `runTwinProgram`. Deploys the lab "trio" on a twin, then several changes that each lock the deployer
 * out of a host, and one change while a host lacks a program. Prints the result of each as JSON.
 */
import { emptyLabDesiredState } from '../../../../scripts/lib/bundle/render.ts'
import type { DeployEvent } from '../../../../scripts/lib/hosts/event.ts'
import type { Failure } from '../../../../scripts/lib/failure.ts'
import { classifyHostFilesAsOldOrNew } from '../../../../scripts/lib/rehearsal/machines/file-states.ts'
import { deployRehearsalBaseline } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { openTestTwin } from './test-twin.ts'

export interface LockoutAttempt {
  readonly name: string
  readonly exit: number | null
  readonly why: string
  /** The deployer's description of how each host rolled the change back. */
  readonly back: readonly string[]
  /** "old" or "new" for each host. */
  readonly held: Readonly<Record<string, string>>
  /** The exit code of a following deployment of the unchanged lab, which shows that the hosts are reachable again. */
  readonly again: number | null
}

export interface LockoutResults {
  readonly cuts: readonly LockoutAttempt[]
  readonly lacking: {
    readonly exit: number | null
    readonly failure: Failure | null
    /** The hosts' file listings before and after. They are equal if nothing was touched. */
    readonly kept: readonly [string, string]
  }
}

const cuts: readonly { readonly name: string; readonly edits: readonly LabEdit[] }[] = [
  {
    name: 'sshd rejects all keys, in a Match block that check does not evaluate',
    edits: [
      ['files/nodes/etc/ssh/sshd_config.d/10-lab.conf', 'MaxAuthTries 4', 'Match all\n  PubkeyAuthentication no'],
    ],
  },
  {
    name: 'the firewall drops SSH, in a syntax that check does not recognize',
    edits: [['files/nodes/etc/nftables.conf', 'tcp dport 25 drop', 'meta l4proto tcp th dport 22 drop']],
  },
  {
    name: 'the default route leads nowhere',
    edits: [['nodes/n2.yaml', 'gateway: 203.0.113.1', 'gateway: 203.0.113.254']],
  },
  {
    name: 'a new VPN uses the subnet of the deployer, so replies go into the tunnel',
    edits: [
      ['networks.yaml', 'cluster:', 'backup: { carrier: tinc, subnets: [198.18.0.0/24] }\n\ncluster:'],
      ['services/tinc.yaml', '    port: 655', '    port: 655\n  backup:\n    port: 656'],
      ['nodes/n2.yaml', '  cluster: 10.7.0.12', '  cluster: 10.7.0.12\n  backup: 198.18.0.12'],
      ['nodes/n3.yaml', '  cluster: 10.7.0.13', '  cluster: 10.7.0.13\n  backup: 198.18.0.13'],
    ],
  },
]

const { context, changed, sideOf } = await openTestTwin()
await context.twin.startNodes(context.nodes)
await deployRehearsalBaseline(context)
const { before } = context.revisions
const attempts: LockoutAttempt[] = []
for (const { name, edits } of cuts) {
  const side = sideOf(await changed(edits))
  const back: string[] = []
  const report = (event: DeployEvent) => {
    context.reportEvent(event)
    if (event.kind === 'reverted') back.push(event.detail)
  }
  const outcome = await context.deploy(side, { previous: before.rendering, adopt: false, without: [] }, report).outcome
  const held = await classifyHostFilesAsOldOrNew(context.twin, { before, after: side })
  const again = await context.deploy(
    before,
    { previous: emptyLabDesiredState('trio'), adopt: false, without: [] },
    context.reportEvent,
  ).outcome
  attempts.push({
    name,
    exit: outcome?.exit ?? null,
    why: outcome?.failure?.what ?? '',
    back,
    held,
    again: again?.exit ?? null,
  })
}
const lacking = await deployWithoutProgram('n2', '/usr/sbin/nft')
process.stdout.write(JSON.stringify({ cuts: attempts, lacking } satisfies LockoutResults), () => process.exit(0))

/** Runs a deployment while a host lacks a program that a part needs. */
async function deployWithoutProgram(host: string, program: string): Promise<LockoutResults['lacking']> {
  const machine = context.twin.machine(host)
  await machine.exec(['mv', program, `${program}.away`])
  const edit: LabEdit = ['files/nodes/etc/ssh/sshd_config.d/10-lab.conf', 'MaxAuthTries 4', 'MaxAuthTries 5']
  const side = sideOf(await changed([edit]))
  const old = await listHostFiles()
  const outcome = await context.deploy(
    side,
    { previous: before.rendering, adopt: false, without: [] },
    context.reportEvent,
  ).outcome
  return { exit: outcome?.exit ?? null, failure: outcome?.failure ?? null, kept: [old, await listHostFiles()] }
}

/** Lists, with timestamps, every file on all hosts that a deployment could change or create. */
async function listHostFiles(): Promise<string> {
  const list = ['find', '/etc', '/var/lib/quorate', '-printf', String.raw`%p %T@ %C@ %s\n`]
  const lists = context.nodes.map(async (host) => (await context.twin.machine(host).exec(list)).stdout)
  return (await Promise.all(lists)).join('\n')
}
