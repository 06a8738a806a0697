/** The demo's lab with more nodes and guests. */
import { join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Renderer } from '../../renderers/renderer.ts'
import { aftermaths } from '../../scripts/lib/analysis/aftermath.ts'
import { evaluate } from '../../scripts/lib/analysis/evaluate.ts'
import { compare } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { define } from '../../scripts/lib/definition/definition.ts'
import { readSources, type Source } from '../../scripts/lib/definition/source.ts'
import { requirementReports } from '../../scripts/lib/review/text/requirements-text.ts'
import { jumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { plan } from '../../scripts/lib/rollout/plan.ts'
import type { Plan } from '../../scripts/lib/rollout/rollout.ts'
import { packageRoot } from '../../scripts/lib/roots.ts'
import type { Documentation } from '../../scripts/lib/site/documentation.ts'

const example = readSources(join(packageRoot, 'scripts/demo/lab'))

/** Its files, with nodes from pve4 on and guests spread over all nodes, up to these numbers. */
export function sizedLab(nodes: number, guests: number): readonly Source[] {
  const moreNodes = numbers(4, nodes).map((id) => ({
    path: `nodes/pve${id}.yaml`,
    text: `title: Rented server ${id}
id: ${id}
addresses:
  public: { port: eno1, address: [198.18.${id}.11/24, '2001:db8:${id}::11/64'], gateway: 198.18.${id}.1 }
  cluster: 10.0.0.${10 + id}
  services: 10.0.1.${10 + id}
`,
  }))
  const moreGuests = numbers(3, guests).map((number) => ({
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

/** All that its site is made from. */
export function documentationOf(sources: readonly Source[], registry: readonly Renderer[] = renderers): Documentation {
  const definition = define(sources, 'lab', registry)
  const { lab, title, problems, located } = definition
  if (lab === null) throw new Error(problems.map(({ file, line, message }) => `${file}:${line} ${message}`).join('\n'))
  const { rendering } = renderLab(lab, registry, definition.secrets.fingerprints)
  const evaluated = evaluate(definition.requirements, lab, rendering, registry)
  return {
    lab,
    title,
    revision: null,
    rendering,
    renderers: registry,
    problems,
    requirements: requirementReports(evaluated, located),
    failures: aftermaths(lab, rendering, registry),
    located,
    live: null,
    plan: null,
    rehearsal: null,
  }
}

/** The rollout from one to the other, or why there is none. */
export function planFrom(before: Rendering, after: Rendering): Plan {
  return plan(before, after, compare(before, after), renderers, { last: jumpHosts(after) })
}

function numbers(first: number, last: number): readonly number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => first + index)
}
