/** The demo on the user's own lab: a first deployment, a change, and an error that no static check can detect. */
import { readdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { BaseRevisionComparison } from '../../lib/bundle/revisions/compare-with-base.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { renderLabFolder } from '../../lib/bundle/load-lab.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { writeHostBundlesToFolder } from '../../lib/bundle/write-bundles.ts'
import { hostOrServiceNameFromYamlPath } from '../../lib/definition/file-kind.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { labAsciiDiagram } from '../../lib/review/markdown/lab-ascii-diagram.ts'
import { applyDemoEdits, type DemoLabEdit } from './demo-folder.ts'
import { findServicesDemoCannotSimulate } from './unsimulated-services.ts'
import { startDemoCluster, demoClockSpeedFactor, type DemoCluster } from './demo-cluster.ts'
import {
  printDemoHeading,
  indentDemoText,
  printDemoReview,
  deployDemoWithProgress,
  type DemoContext,
} from './demo-output.ts'

export interface UserLabDemoOutcomes {
  readonly first: DeployOutcome
  /** Absent if the lab has nothing that the demo knows how to change. */
  readonly change?: DeployOutcome
  readonly mistake?: DeployOutcome
  readonly isAsExpected: boolean
}

/**
 * Deploys the lab to bare simulated hosts, then deploys a change. If the user has changed the lab since the base
 * revision, that change is used. Otherwise the demo makes its own edit, only in the copy at `scene.lab`.
 */
export async function runUserLabDemo(
  context: DemoContext,
  { before, after, labs, renderers }: BaseRevisionComparison,
): Promise<UserLabDemoOutcomes> {
  const own = Object.keys(before.hosts).length > 0 && listRenderedFileChanges(before, after).length > 0 ? after : null
  const initial = own === null ? after : before
  context.print(`${labAsciiDiagram(labs.at(-1)!).join('\n')}\n`)
  await writeHostBundlesToFolder(after, join(context.folder, 'bundles'))
  const combined = {
    ...after,
    hosts: { ...initial.hosts, ...after.hosts },
    secrets: { ...initial.secrets, ...after.secrets },
  }
  const cluster = await startDemoCluster(combined, renderers, join(context.folder, 'hosts'), 'bare')
  try {
    const count = Object.keys(initial.hosts).length
    printDemoHeading(
      context,
      1,
      `The first deployment, to ${count} freshly installed ${count === 1 ? 'host' : 'hosts'}`,
    )
    const unsimulated = findServicesDemoCannotSimulate(combined)
    const caveat =
      unsimulated.length === 0 ? '' : `   (not simulated, so their checks are skipped: ${unsimulated.join(', ')})\n`
    context.print(
      `   (simulated hosts: no server is contacted, and time runs ${demoClockSpeedFactor} times faster)\n${caveat}\n`,
    )
    const first = await deployDemoWithProgress(context, cluster, initial)
    if (first.exit !== 0) return { first, isAsExpected: false }
    return await deployChanges({ context, renderers, cluster }, { first, initial, own })
  } finally {
    await cluster.close()
  }
}

interface DemoRun {
  readonly context: DemoContext
  readonly renderers: readonly Renderer[]
  readonly cluster: DemoCluster
}

async function deployChanges(
  { context, renderers, cluster }: DemoRun,
  {
    first,
    initial,
    own,
  }: { readonly first: DeployOutcome; readonly initial: LabRendering; readonly own: LabRendering | null },
): Promise<UserLabDemoOutcomes> {
  const mtuEdit =
    own === null
      ? await findValidEdit(context, renderers, initial, /(?<=^[^#\n]* mtu: )\d+\b/m, (mtu) => `${Number(mtu) - 20}`)
      : null
  const target = own ?? mtuEdit?.rendering ?? null
  if (target !== null) {
    printDemoHeading(context, 2, own === null ? 'A change: a lower MTU on one network' : 'Your change')
    context.print(mtuEdit === null ? '' : indentDemoText(mtuEdit.lines))
    await printDemoReview(context, renderers, initial, target)
  }
  const change = target === null ? null : await deployDemoWithProgress(context, cluster, target)
  const current = target ?? initial
  const badEdit = await findValidEdit(
    context,
    renderers,
    current,
    /(?<=^[^#\n]* port: )[a-z][a-z0-9]*(?=$|,| })/m,
    () => 'eth99',
  )
  if (badEdit === null)
    return { first, ...(change === null ? {} : { change }), isAsExpected: (change?.exit ?? 0) === 0 }
  printDemoHeading(
    context,
    change === null ? 2 : 3,
    'A bad change that passes every check: a node switches to an unplugged NIC',
  )
  context.print(`${indentDemoText(badEdit.lines)}\n`)
  const mistake = await deployDemoWithProgress(context, cluster, badEdit.rendering)
  const isAsExpected = (change?.exit ?? 0) === 0 && mistake.exit === 3
  if (isAsExpected) context.print(`\n   ${badEdit.host} became unreachable and rolled the change back automatically.\n`)
  return { first, ...(change === null ? {} : { change }), mistake, isAsExpected }
}

/**
 * Applies the first matching edit that keeps the lab valid and changes a host's file. Returns null if there is none.
 */
async function findValidEdit(
  context: DemoContext,
  renderers: readonly Renderer[],
  before: LabRendering,
  value: RegExp,
  replacer: (value: string) => string,
): Promise<{ readonly lines: string; readonly host: string; readonly rendering: LabRendering } | null> {
  const nodes = (await readdir(join(context.lab, 'nodes'))).toSorted().toReversed()
  for (const file of ['networks.yaml', ...nodes.map((name) => `nodes/${name}`)]) {
    const text = await readFile(join(context.lab, file), 'utf8')
    const edit: DemoLabEdit = { file, from: text, to: text.replace(value, replacer) }
    if (edit.to === text) continue
    const lines = await applyDemoEdits(context.lab, [edit])
    const { rendering } = await renderLabFolder(resolve(context.lab), resolve(context.folder), renderers)
    if (rendering !== null && listRenderedFileChanges(before, rendering).length > 0)
      return { lines, host: hostOrServiceNameFromYamlPath(file), rendering }
    await applyDemoEdits(context.lab, [{ file, from: edit.to, to: edit.from }])
  }
  return null
}
