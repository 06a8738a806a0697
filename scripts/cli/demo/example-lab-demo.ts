/** The scripted demo on the example lab. */
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { renderLabFolder } from '../../lib/bundle/load-lab.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../lib/bundle/write-bundles.ts'
import { loadServiceRenderers } from '../../lib/definition/load-renderers.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { labAsciiDiagram } from '../../lib/review/markdown/lab-ascii-diagram.ts'
import { quoratePackageRoot } from '../../lib/roots.ts'
import { applyDemoEdits, type DemoLabEdit } from './demo-folder.ts'
import { startDemoCluster, demoClockSpeedFactor, type DemoCluster } from './demo-cluster.ts'
import {
  printDemoHeading,
  indentDemoText,
  printDemoReview,
  deployDemoWithProgress,
  type DemoContext,
} from './demo-output.ts'

export interface ExampleDemoOutcomes {
  readonly first: DeployOutcome
  readonly change: DeployOutcome
  readonly again: DeployOutcome
  readonly mistake: DeployOutcome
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
export async function runExampleDemo(context: DemoContext): Promise<ExampleDemoOutcomes> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const base = await showIntroduction(context, renderers)
  const cluster = await startDemoCluster(base, renderers, join(context.folder, 'hosts'), 'configured')
  try {
    return await runDeployments(context, renderers, cluster, base)
  } finally {
    await cluster.close()
  }
}

async function showIntroduction(context: DemoContext, renderers: readonly Renderer[]): Promise<LabRendering> {
  const { definition, rendering } = await renderLabFolder(context.lab, context.folder, renderers)
  if (definition.lab === null || rendering === null) throw new Error('the example lab has problems: see quorate check')
  context.print(`${labAsciiDiagram(definition.lab).join('\n')}\n${introduction}`)
  printDemoHeading(context, 1, 'Adopt a cluster that was set up by hand')
  const files = await writeHostBundlesToFolder(rendering, join(context.folder, 'bundles'))
  context.print(
    `   no problems in ${definition.files} files; ${files} files rendered for ${Object.keys(rendering.hosts).length} hosts\n`,
  )
  return rendering
}

async function runDeployments(
  context: DemoContext,
  renderers: readonly Renderer[],
  cluster: DemoCluster,
  base: LabRendering,
): Promise<ExampleDemoOutcomes> {
  const first = await cluster.deploy(base, () => undefined)
  const adoptionNote = 'the hosts already have these files, so nothing was changed or restarted'
  context.print(`   ${first.failure?.what ?? adoptionNote}\n`)
  context.print(`   (simulated hosts with real SSH, SFTP and sh; time runs ${demoClockSpeedFactor} times faster)\n`)

  printDemoHeading(context, 2, 'A good change: a lower MTU on the cluster VPN, and a new DHCP reservation')
  const changed = await editAndRender(context, renderers, goodChange)
  await printDemoReview(context, renderers, base, changed)
  const change = await deployDemoWithProgress(context, cluster, changed)

  printDemoHeading(context, 3, 'Deploy again: there is nothing to do')
  const again = await deployDemoWithProgress(context, cluster, changed)

  printDemoHeading(context, 4, 'A bad change that passes every check: pve2 switches to an unplugged NIC')
  const badLab = await editAndRender(context, renderers, badChange)
  const last = await deployDemoWithProgress(context, cluster, badLab)
  const isAsExpected =
    first.exit === 0 && first.steps.length === 0 && change.exit === 0 && again.steps.length === 0 && last.exit === 3
  context.print(isAsExpected ? conclusion : '\n   The demo did not run as expected. See the first error above.\n')
  return { first, change, again, mistake: last, isAsExpected }
}

async function editAndRender(
  context: DemoContext,
  renderers: readonly Renderer[],
  edits: readonly DemoLabEdit[],
): Promise<LabRendering> {
  context.print(indentDemoText(await applyDemoEdits(context.lab, edits)))
  const { rendering } = await renderLabFolder(context.lab, context.folder, renderers)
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
