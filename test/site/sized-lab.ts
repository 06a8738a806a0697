/** The demo lab with more nodes and guests. */
import { join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Renderer } from '../../renderers/renderer.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { evaluateLabRequirements } from '../../scripts/lib/analysis/evaluate-requirements.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { buildLabRequirementReports } from '../../scripts/lib/review/text/requirements-text.ts'
import { listJumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { RolloutPlan } from '../../scripts/lib/rollout/rollout.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import type { SiteData } from '../../scripts/lib/site/site-data.ts'

const example = readLabSourceFiles(join(quoratePackageRoot, 'docs/examples/demo'))

/**
 * Returns the lab's files, extended to these numbers of nodes and guests. Added nodes start at pve4, and added guests
 * are spread over all nodes.
 */
export function sizedLab(nodes: number, guests: number): readonly LabSourceFile[] {
  const moreNodes = range(4, nodes).map((id) => ({
    path: `nodes/pve${id}.yaml`,
    text: `title: Rented server ${id}
id: ${id}
addresses:
  public: { port: eno1, address: [198.18.${id}.11/24, '2001:db8:${id}::11/64'], gateway: 198.18.${id}.1 }
  cluster: 10.0.0.${10 + id}
  services: 10.0.1.${10 + id}
`,
  }))
  const moreGuests = range(3, guests).map((number) => ({
    path: `guests/app${number}.yaml`,
    text: `title: Application ${number}
type: ${number % 3 === 0 ? 'vm' : 'lxc'}
vmid: ${100 + number}
node: pve${(number % nodes) + 1}
addresses:
  services: 10.0.1.${200 + number}
`,
  }))
  return [...example, ...moreNodes, ...moreGuests].toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/** Builds all the data from which the lab's site is generated. */
export function buildSiteInput(sources: readonly LabSourceFile[], registry: readonly Renderer[] = renderers): SiteData {
  const definition = parseAndValidateLab(sources, 'lab', registry)
  const { lab, title, problems, locate } = definition
  if (lab === null) throw new Error(problems.map(({ file, line, message }) => `${file}:${line} ${message}`).join('\n'))
  const { rendering } = renderLab(lab, registry, definition.secrets.fingerprints)
  const evaluated = evaluateLabRequirements(definition.requirements, lab, rendering, registry)
  return {
    lab,
    title,
    revision: null,
    rendering,
    renderers: registry,
    problems,
    requirements: buildLabRequirementReports(evaluated, locate),
    failures: analyzeFailureScenarios(lab, rendering, registry),
    locate,
    live: null,
    plan: null,
    rehearsal: null,
  }
}

/** Returns the rollout from `before` to `after`, or the reason why it is refused. */
export function planBetween(before: LabRendering, after: LabRendering): RolloutPlan {
  return planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: listJumpHosts(after) })
}

function range(first: number, last: number): readonly number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => first + index)
}
