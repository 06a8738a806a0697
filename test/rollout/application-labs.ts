/** Plans changes to labs with applications, on the Debian nodes n1 to n3. */
import { renderers } from '../../renderers/index.ts'
import { mapValues } from '../../renderers/shared/collections.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { buildMidRolloutHostBundle } from '../../scripts/lib/hosts/state/mid-rollout.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import type { Rollout, Step } from '../../scripts/lib/rollout/rollout.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { customItemFiles, type CustomItems } from '../deployment/labs/custom-items.ts'
import { buildGitLabFiles, type GitLabFiles } from '../deployment/labs/git-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { expectRollout } from './lab.ts'

/** An entry of services/apps.yaml, by default on n1. `web` has keys of its one service, and `compose` top-level keys. */
export interface AppSketch {
  readonly web?: object
  readonly compose?: object
  readonly files?: GitLabFiles
  readonly [key: string]: unknown
}

export interface LabSketch {
  readonly apps?: Readonly<Record<string, AppSketch>>
  readonly items?: CustomItems
  readonly files?: GitLabFiles
}

export function buildAppFiles({ apps = {}, items = {}, files = {} }: LabSketch): GitLabFiles {
  const all = { ...customItemFiles(items), ...files }
  for (const [name, { web, compose, files: more = {}, ...entry }] of Object.entries(apps)) {
    all['services/apps.yaml'] ??= ''
    all['services/apps.yaml'] += `${name}: ${JSON.stringify({ hosts: ['n1'], ...entry })}\n`
    const project = { services: { web: { image: 'example/web:1.0', ...web } }, ...compose }
    all[`apps/${name}/compose.yaml`] = `${JSON.stringify(project, null, 1)}\n`
    for (const [path, text] of Object.entries(more)) all[`apps/${name}/${path}`] = text
  }
  return all
}

export function renderSketch(sketch: LabSketch) {
  const { 'services/custom.yaml': _, ...base } = buildGitLabFiles(['n1', 'n2', 'n3'], '', {})
  const lab = parseValidLab(labValuesToSources({ ...base, ...buildAppFiles(sketch) }))
  return { lab, rendering: renderLab(lab, renderers, {}).rendering }
}

export function planSketches(from: LabSketch, to: LabSketch, options: Partial<PlannerOptions> = {}): Rollout {
  return expectRollout(renderSketch(from).rendering, renderSketch(to).rendering, options, renderers)
}

/** The rollback after the first `count` steps, as engine/after-failure/plan-rollback.ts plans it. */
export function planSketchRollback(from: LabSketch, to: LabSketch, count = Infinity): Rollout {
  const [before, after] = [renderSketch(from).rendering, renderSketch(to).rendering]
  const steps = expectRollout(before, after, {}, renderers).waves.flat()
  const undoneSteps = steps.slice(0, count)
  const listParts = (some: readonly Step[], host: string) =>
    new Set(some.flatMap(({ part, writes }) => (writes[0]?.host === host ? part : [])))
  const hosts = mapValues(after.hosts, (bundle, host) =>
    buildMidRolloutHostBundle(before.hosts[host] ?? null, bundle, listParts(steps, host), listParts(undoneSteps, host)),
  )
  const current: LabRendering = { ...after, hosts }
  const previous: LabRendering = { ...after, hosts: before.hosts }
  const touched = undoneSteps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes))
  const changes = listRenderedFileChanges(current, previous).filter(({ host, path }) =>
    touched.some((change) => change.host === host && change.path === path),
  )
  return expectRollout(current, previous, { undoneSteps }, renderers, changes)
}

/** Each wave's steps, such as "apps.wiki@n1 custom.motd@n2". */
export function listWaves({ waves }: Rollout): readonly string[] {
  return waves.map((wave) => wave.map(({ part, writes }) => `${part}@${writes[0]?.host}`).join(' '))
}

/** The actions of all steps but those of the applications' shared part, in order. */
export function listActions({ waves }: Rollout): readonly string[] {
  const writes = waves.flat().flatMap((step) => (step.part === 'apps' ? [] : step.writes))
  return writes.flatMap(({ acts }) => acts.map((act) => ('run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`)))
}
