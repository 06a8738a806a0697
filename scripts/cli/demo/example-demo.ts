/**
 * The demo on the example lab, which follows the README: a new container with its review, an application, an update that
 * fails, and a lockout.
 */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../lib/bundle/write-bundles.ts'
import { loadServiceRenderers } from '../../lib/definition/load-renderers.ts'
import { quoratePackageRoot } from '../../lib/roots.ts'
import { addApplicationHost, deployApplication, deployBadUpdate } from './application-demo.ts'
import { formatCommentForTerminal } from './comment-text.ts'
import { startDemoCluster, demoClockSpeedFactor } from './demo-cluster.ts'
import { addDemoFile, applyDemoEdits, loadDemoLab, saveSite } from './demo-folder.ts'
import {
  demoIndent,
  indentDemoText,
  printDemoEdit,
  printDemoHeading,
  printDemoText,
  printLabDiagram,
  type DemoContext,
  type DemoOutcomes,
  type DemoRun,
} from './demo-output.ts'
import { deployLockout, deployWithProgress } from './demo-progress.ts'
import { saveCommentOnNewFile, savePlan } from './demo-review.ts'

const wikiFile = 'guests/wiki.yaml'
/** The README's container, on the example lab's network. */
const wiki = `type: lxc
vmid: 110
node: pve1
addresses: { services: 10.0.1.20 }
create: { disk: 8GiB, cores: 2 }
`

const unpluggedNic = { file: 'nodes/pve2.yaml', from: 'port: eno1', to: 'port: eno2' }

/** Runs the demo. Throws only on errors that a simulated host cannot cause. */
export async function runExampleDemo(context: DemoContext): Promise<DemoOutcomes> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  await allowNewGuests(context.lab)
  await addApplicationHost(context.lab)
  const before = await loadDemoLab(context, renderers)
  context.print(`The servers and Docker are simulated, and their time runs ${demoClockSpeedFactor} times faster.\n\n`)
  printLabDiagram(context, before.lab)

  printDemoHeading(context, 1, 'You open a pull request that adds a container')
  printDemoEdit(context, await addDemoFile(context.lab, wikiFile, wiki))
  const after = await loadDemoLab(context, renderers)

  printDemoHeading(context, 2, 'quorate comments with what the merge will do')
  await printComment(context)
  await writeHostBundlesToFolder(after.rendering, join(context.folder, 'bundles'))

  const initial = addUncreatedGuests(before.rendering, after.rendering)
  const cluster = await startDemoCluster(initial, renderers, join(context.folder, 'hosts'), 'configured', {
    uncreatedGuests: ['wiki'],
  })
  try {
    return await deployChanges({ ...context, renderers, cluster }, before.rendering, after.rendering)
  } finally {
    await cluster.close()
  }
}

/** Guests are created by the proxmox service. The requirements would reject a guest that depends on one node. */
async function allowNewGuests(lab: string): Promise<void> {
  await writeFile(join(lab, 'services/proxmox.yaml'), 'version: 9\n')
  await rm(join(lab, 'requirements.yaml'))
}

async function printComment(context: DemoContext): Promise<void> {
  const comment = await saveCommentOnNewFile(context, wikiFile)
  if (comment === null) return printDemoText(context, 'A review needs git. Install git to see the comment.\n')
  context.print(indentDemoText(formatCommentForTerminal(comment, context.paint, context.columns - demoIndent)))
}

/** The simulation has to know every guest from the start. The other hosts keep their files from `before`. */
function addUncreatedGuests(before: LabRendering, after: LabRendering): LabRendering {
  return { ...after, hosts: { ...after.hosts, ...before.hosts }, contents: { ...after.contents, ...before.contents } }
}

async function deployChanges(run: DemoRun, before: LabRendering, after: LabRendering): Promise<DemoOutcomes> {
  await savePlan(run, before, after)
  printDemoHeading(run, 3, 'You merge, and quorate deploys over SSH')
  // The hosts already have these files, so this deployment only adopts them.
  const first = await run.cluster.deploy(before, () => {})
  if (first.failure !== null) printDemoText(run, `${first.failure.what}\n`)
  const change = await deployWithProgress(run, after, { shownGuests: ['wiki'], isReviewed: true })
  const again = await run.cluster.deploy(after, () => {})
  const isStable = again.exit === 0 && again.steps.length === 0
  printDemoText(
    run,
    `${isStable ? 'A second run finds nothing to do.' : (again.failure?.what ?? 'A second run changed files.')}\n`,
  )

  const application = await deployApplication(run, 4)
  await saveSite(run, run.renderers)
  const outcomes = { first, change, again, application }
  if (application.exit !== 0) {
    printDemoText(run, unexpected)
    return { ...outcomes, isAsExpected: false }
  }
  const update = await deployBadUpdate(run, 5)

  printDemoHeading(run, 6, 'A mistake passes every check: pve2 switches to an unplugged NIC')
  printDemoEdit(run, await applyDemoEdits(run.lab, [unpluggedNic]))
  const mistake = await deployLockout(run, (await loadDemoLab(run, run.renderers)).rendering)

  const hasDeployed = first.exit === 0 && first.steps.length === 0 && change.exit === 0 && isStable
  const hasRolledBack = update.outcome.exit === 3 && update.isRestored && mistake.exit === 3
  const isAsExpected = hasDeployed && hasRolledBack
  printDemoText(run, isAsExpected ? conclusion : unexpected)
  return { ...outcomes, update: update.outcome, mistake, isAsExpected }
}

const unexpected = 'The demo did not run as expected. See the first error above.\n'
const conclusion = 'pve1 and pve3 kept quorum.\nWithout the timer, pve2 would have stayed unreachable.\n'
