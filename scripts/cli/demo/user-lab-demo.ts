/** The demo on the user's own lab: a first deployment, a change, and an error that no static check can detect. */
import { join } from 'node:path'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { renderLabFolder } from '../../lib/bundle/load-lab.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../lib/bundle/write-bundles.ts'
import type { BaseRevisionComparison } from '../../lib/bundle/revisions/compare-with-base.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { nameFromYamlPath } from '../../lib/definition/file-kind.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { applyDemoEdits, saveSite } from './demo-folder.ts'
import { demoClockSpeedFactor } from './demo-cluster.ts'
import {
  printDemoEdit,
  printDemoHeading,
  printDemoText,
  printLabDiagram,
  type DemoContext,
  type DemoOutcomes,
  type DemoRun,
} from './demo-output.ts'
import { deployLockout, deployWithProgress } from './demo-progress.ts'
import { printChangedFiles, saveComment, savePlan } from './demo-review.ts'
import { listLabAuthoredServices } from '../../lib/bundle/lab-authored-services.ts'
import { describeSkippedCommands, startUserLabCluster } from './user-lab-cluster.ts'
import { findServicesDemoCannotSimulate } from './unsimulated-services.ts'

interface UserLab {
  /** The original folder, which the demo never edits. */
  readonly folder: string
  readonly sides: BaseRevisionComparison
}

/**
 * Deploys the lab to bare simulated hosts, then deploys a change. If the user has changed the lab since the base
 * revision, that change is used. Otherwise the demo makes its own edit, only in the copy at `context.lab`.
 */
export async function runUserLabDemo(context: DemoContext, { folder, sides }: UserLab): Promise<DemoOutcomes> {
  const { before, after, base, labs, renderers } = sides
  const own = Object.keys(before.hosts).length > 0 && listRenderedFileChanges(before, after).length > 0 ? after : null
  const initial = own === null ? after : before
  printLabDiagram(context, labs.at(-1)!)
  if (own !== null && base.commit !== null) await saveComment(context, folder, base.commit)
  await saveSite(context, renderers)
  await writeHostBundlesToFolder(after, join(context.folder, 'bundles'))
  const hosts = { ...initial.hosts, ...after.hosts }
  const combined = { ...after, hosts, secrets: { ...initial.secrets, ...after.secrets } }
  const labServices = await listLabAuthoredServices(initial, after)
  const cluster = await startUserLabCluster(combined, renderers, join(context.folder, 'hosts'), labServices, labs)
  try {
    const count = Object.keys(initial.hosts).length
    printDemoHeading(context, 1, `The first deployment, to ${pluralize(count, 'freshly installed host')}`)
    printDemoText(
      context,
      `(simulated hosts: no server is contacted, and time runs ${demoClockSpeedFactor} times faster)\n`,
    )
    const unsimulated = findServicesDemoCannotSimulate(combined).join(', ')
    if (unsimulated !== '') printDemoText(context, `(not simulated, so their checks are skipped: ${unsimulated})\n`)
    if (Object.values(hosts).some(({ parts }) => parts.some(({ application }) => application !== undefined)))
      printDemoText(context, '(Docker is simulated: no image is pulled, and no container runs)\n')
    printDemoText(context, `(${describeSkippedCommands([initial, after], labServices)})\n\n`)
    return await deployUserLab({ ...context, renderers, cluster }, initial, own)
  } finally {
    await cluster.close()
  }
}

const lowerMtu = (text: string) => text.replace(/(?<=^[^#\n]* mtu: )\d+\b/m, (mtu) => `${Number(mtu) - 20}`)
const unplugNic = (text: string) => text.replace(/(?<=^[^#\n]* port: )[a-z][a-z0-9]*(?=$|,| })/m, 'eth99')

async function deployUserLab(run: DemoRun, initial: LabRendering, own: LabRendering | null): Promise<DemoOutcomes> {
  const first = await deployWithProgress(run, initial)
  if (first.exit !== 0) return { first, isAsExpected: false }

  const mtuEdit = own === null ? await findValidEdit(run, initial, lowerMtu) : null
  const target = own ?? mtuEdit?.rendering ?? null
  let outcomes: DemoOutcomes = { first, isAsExpected: true }
  if (target !== null) {
    printDemoHeading(run, 2, own === null ? 'A change: a lower MTU on one network' : 'Your change')
    if (mtuEdit !== null) printDemoEdit(run, mtuEdit.lines)
    if (!run.verbose) printChangedFiles(run, initial, target)
    await savePlan(run, initial, target)
    const change = await deployWithProgress(run, target)
    outcomes = { first, change, isAsExpected: change.exit === 0 }
  }

  const badEdit = await findValidEdit(run, target ?? initial, unplugNic)
  if (badEdit === null) return outcomes
  const heading = 'A bad change that passes every check: a node switches to an unplugged NIC'
  printDemoHeading(run, target === null ? 2 : 3, heading)
  printDemoEdit(run, badEdit.lines)
  const mistake = await deployLockout(run, badEdit.rendering)
  const isAsExpected = outcomes.isAsExpected && mistake.exit === 3
  if (isAsExpected) printDemoText(run, `${badEdit.host} became unreachable and rolled the change back automatically.\n`)
  return { ...outcomes, mistake, isAsExpected }
}

/** Tries each file until `edit` keeps the lab valid and changes a host's file. Returns null if it never does. */
async function findValidEdit(
  { lab, folder, renderers }: DemoRun,
  before: LabRendering,
  edit: (text: string) => string,
): Promise<{ readonly lines: string; readonly host: string; readonly rendering: LabRendering } | null> {
  // Other nodes keep their NICs, whatever their files say.
  const hasInterfaces = (file: string) => before.hosts[nameFromYamlPath(file)]?.services['interfaces'] !== undefined
  const nodes = (await readdir(join(lab, 'nodes'))).filter(hasInterfaces).toSorted().toReversed()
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
