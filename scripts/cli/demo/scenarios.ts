/**
 * The demo on the example lab and on the user's own: a first deployment, a change, and an error that no static check
 * can detect.
 */
import { join } from 'node:path'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { renderLabFolder } from '../../lib/bundle/load-lab.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../lib/bundle/write-bundles.ts'
import { loadServiceRenderers } from '../../lib/definition/load-renderers.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { labAsciiDiagram } from '../../lib/review/markdown/lab-ascii-diagram.ts'
import { quoratePackageRoot } from '../../lib/roots.ts'
import type { BaseRevisionComparison } from '../../lib/bundle/revisions/compare-with-base.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { nameFromYamlPath } from '../../lib/definition/file-kind.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { applyDemoEdits, type DemoLabEdit } from './demo-folder.ts'
import { startDemoCluster, demoClockSpeedFactor } from './demo-cluster.ts'
import {
  printDemoHeading,
  indentDemoText,
  printDemoReview,
  deployDemoWithProgress,
  type DemoContext,
  type DemoRun,
} from './demo-output.ts'
import { listLabAuthoredServices } from '../../lib/bundle/lab-authored-services.ts'
import { describeSkippedCommands, startUserLabCluster } from './user-lab-cluster.ts'
import { findServicesDemoCannotSimulate } from './unsimulated-services.ts'

interface DemoOutcomes {
  readonly first: DeployOutcome
  /** Absent if the lab has nothing that the demo knows how to change. */
  readonly change?: DeployOutcome
  readonly again?: DeployOutcome
  readonly mistake?: DeployOutcome
  /** Whether every deployment ended as the demo expects. */
  readonly isAsExpected: boolean
}

const goodChange: readonly DemoLabEdit[] = [
  { file: 'networks.yaml', from: 'subnets: [10.0.0.0/24]\n  mtu: 1400', to: 'subnets: [10.0.0.0/24]\n  mtu: 1380' },
  {
    file: 'services/dnsmasq.yaml',
    from: "  vdi1: { mac: 'bc:24:11:00:00:15', address: 10.0.1.21 }\n",
    to: "  vdi1: { mac: 'bc:24:11:00:00:15', address: 10.0.1.21 }\n  vdi2: { mac: 'bc:24:11:00:00:16', address: 10.0.1.22 }\n",
  },
]

const badChange: readonly DemoLabEdit[] = [{ file: 'nodes/pve2.yaml', from: 'port: eno1', to: 'port: eno2' }]

/** Runs the demo. Throws only on errors that a simulated host cannot cause. */
export async function runExampleDemo(context: DemoContext): Promise<DemoOutcomes> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const { definition, rendering } = await renderLabFolder(context.lab, context.folder, renderers)
  if (definition.lab === null || rendering === null) throw new Error('the example lab has problems: see quorate check')
  context.print(`${labAsciiDiagram(definition.lab).join('\n')}\n${introduction}`)
  printDemoHeading(context, 1, 'Adopt a cluster that was set up by hand')
  const files = await writeHostBundlesToFolder(rendering, join(context.folder, 'bundles'))
  const hosts = Object.keys(rendering.hosts).length
  context.print(`   no problems in ${definition.files} files; ${files} files rendered for ${hosts} hosts\n`)
  const cluster = await startDemoCluster(rendering, renderers, join(context.folder, 'hosts'), 'configured')
  try {
    return await deployExampleLab({ ...context, renderers, cluster }, rendering)
  } finally {
    await cluster.close()
  }
}

async function deployExampleLab(run: DemoRun, base: LabRendering): Promise<DemoOutcomes> {
  const first = await run.cluster.deploy(base, () => undefined)
  const adoptionNote = 'the hosts already have these files, so nothing was changed or restarted'
  run.print(`   ${first.failure?.what ?? adoptionNote}\n`)
  run.print(`   (simulated hosts with real SSH, SFTP and sh; time runs ${demoClockSpeedFactor} times faster)\n`)

  printDemoHeading(run, 2, 'A good change: a lower MTU on the cluster VPN, and a new DHCP reservation')
  const changed = await editAndRender(run, goodChange)
  await printDemoReview(run, base, changed)
  const change = await deployDemoWithProgress(run, changed)

  printDemoHeading(run, 3, 'Deploy again: there is nothing to do')
  const again = await deployDemoWithProgress(run, changed)

  printDemoHeading(run, 4, 'A bad change that passes every check: pve2 switches to an unplugged NIC')
  const mistake = await deployDemoWithProgress(run, await editAndRender(run, badChange))
  const isAsExpected =
    first.exit === 0 && first.steps.length === 0 && change.exit === 0 && again.steps.length === 0 && mistake.exit === 3
  run.print(isAsExpected ? conclusion : '\n   The demo did not run as expected. See the first error above.\n')
  return { first, change, again, mistake, isAsExpected }
}

async function editAndRender(run: DemoRun, edits: readonly DemoLabEdit[]): Promise<LabRendering> {
  run.print(indentDemoText(await applyDemoEdits(run.lab, edits)))
  const { rendering } = await renderLabFolder(run.lab, run.folder, run.renderers)
  if (rendering === null) throw new Error("the demo's edit of the example lab has problems: see quorate check")
  return rendering
}

const introduction = `
These three rented servers are in separate networks, with no physical access.
Two of them must reach each other to keep quorum. Without quorum, the cluster is
read-only and the watchdog resets every server. Corosync runs over a VPN, which
one bad network change can break. So quorate changes one server at a time, and
checks all of them before and after. A server rolls its change back
automatically unless quorate can still log in and every health check passes.
`

const conclusion = `
   pve2 became unreachable and rolled the change back automatically. The other
   two nodes kept running. Without quorate, the same change would have gone on
   to the next server.
`

/**
 * Deploys the lab to bare simulated hosts, then deploys a change. If the user has changed the lab since the base
 * revision, that change is used. Otherwise the demo makes its own edit, only in the copy at `context.lab`.
 */
export async function runUserLabDemo(context: DemoContext, sides: BaseRevisionComparison): Promise<DemoOutcomes> {
  const { before, after, labs, renderers } = sides
  const own = Object.keys(before.hosts).length > 0 && listRenderedFileChanges(before, after).length > 0 ? after : null
  const initial = own === null ? after : before
  context.print(`${labAsciiDiagram(labs.at(-1)!).join('\n')}\n`)
  await writeHostBundlesToFolder(after, join(context.folder, 'bundles'))
  const hosts = { ...initial.hosts, ...after.hosts }
  const combined = { ...after, hosts, secrets: { ...initial.secrets, ...after.secrets } }
  const labServices = await listLabAuthoredServices(initial, after)
  const cluster = await startUserLabCluster(combined, renderers, join(context.folder, 'hosts'), labServices)
  try {
    const count = Object.keys(initial.hosts).length
    printDemoHeading(context, 1, `The first deployment, to ${pluralize(count, 'freshly installed host')}`)
    context.print(`   (simulated hosts: no server is contacted, and time runs ${demoClockSpeedFactor} times faster)\n`)
    const unsimulated = findServicesDemoCannotSimulate(combined).join(', ')
    if (unsimulated !== '') context.print(`   (not simulated, so their checks are skipped: ${unsimulated})\n`)
    context.print(`   (${describeSkippedCommands([initial, after], labServices)})\n\n`)
    return await deployUserLab({ ...context, renderers, cluster }, initial, own)
  } finally {
    await cluster.close()
  }
}

const lowerMtu = (text: string) => text.replace(/(?<=^[^#\n]* mtu: )\d+\b/m, (mtu) => `${Number(mtu) - 20}`)
const unplugNic = (text: string) => text.replace(/(?<=^[^#\n]* port: )[a-z][a-z0-9]*(?=$|,| })/m, 'eth99')

async function deployUserLab(run: DemoRun, initial: LabRendering, own: LabRendering | null): Promise<DemoOutcomes> {
  const first = await deployDemoWithProgress(run, initial)
  if (first.exit !== 0) return { first, isAsExpected: false }

  const mtuEdit = own === null ? await findValidEdit(run, initial, lowerMtu) : null
  const target = own ?? mtuEdit?.rendering ?? null
  let outcomes: DemoOutcomes = { first, isAsExpected: true }
  if (target !== null) {
    printDemoHeading(run, 2, own === null ? 'A change: a lower MTU on one network' : 'Your change')
    if (mtuEdit !== null) run.print(indentDemoText(mtuEdit.lines))
    await printDemoReview(run, initial, target)
    const change = await deployDemoWithProgress(run, target)
    outcomes = { first, change, isAsExpected: change.exit === 0 }
  }

  const badEdit = await findValidEdit(run, target ?? initial, unplugNic)
  if (badEdit === null) return outcomes
  const heading = 'A bad change that passes every check: a node switches to an unplugged NIC'
  printDemoHeading(run, target === null ? 2 : 3, heading)
  run.print(`${indentDemoText(badEdit.lines)}\n`)
  const mistake = await deployDemoWithProgress(run, badEdit.rendering)
  const isAsExpected = outcomes.isAsExpected && mistake.exit === 3
  if (isAsExpected) run.print(`\n   ${badEdit.host} became unreachable and rolled the change back automatically.\n`)
  return { ...outcomes, mistake, isAsExpected }
}

/** Tries each file until `edit` keeps the lab valid and changes a host's file. Returns null if it never does. */
async function findValidEdit(
  { lab, folder, renderers }: DemoRun,
  before: LabRendering,
  edit: (text: string) => string,
): Promise<{ readonly lines: string; readonly host: string; readonly rendering: LabRendering } | null> {
  const nodes = (await readdir(join(lab, 'nodes'))).toSorted().toReversed()
  for (const file of ['networks.yaml', ...nodes.map((name) => `nodes/${name}`)]) {
    const original = await readFile(join(lab, file), 'utf8')
    const edited = edit(original)
    if (edited === original) continue
    const lines = await applyDemoEdits(lab, [{ file, from: original, to: edited }])
    const { rendering } = await renderLabFolder(lab, folder, renderers)
    if (rendering !== null && listRenderedFileChanges(before, rendering).length > 0)
      return { lines, host: nameFromYamlPath(file), rendering }
    await writeFile(join(lab, file), original)
  }
  return null
}
