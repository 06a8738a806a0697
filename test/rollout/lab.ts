/** Helpers that plan small labs, and the three-node lab that most planner tests use. */
import type { PerHost, Renderer, RolloutTransition } from '../../renderers/renderer.ts'
import { listRenderedFileChanges, type FileChange } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout, type PlannerResult } from '../../scripts/lib/rollout/plan.ts'
import type { PlanRefusal, Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { sketchRendering, type GroupSketch, type PartSketch } from './sketch.ts'

/** Returns a renderer that defines nothing but its transition. */
export function transitionOnlyRenderer(service: string, transition: RolloutTransition, version = 1): Renderer {
  const rest = { schema: {}, problems: () => [], settings: () => ({}), parts: () => [], groups: () => [] }
  return { ...rest, service, version, transition: () => transition }
}

export function planChange(
  before: LabRendering,
  after: LabRendering,
  order: Partial<PlannerOptions> = {},
  renderers: readonly Renderer[] = [],
  changes: readonly FileChange[] = listRenderedFileChanges(before, after),
): PlannerResult {
  return planRollout(before, after, changes, renderers, { last: [], ...order })
}

export function expectRollout(...input: Parameters<typeof planChange>): Rollout {
  const result = planChange(...input)
  if (result.kind === 'rollout') return result.rollout
  throw new Error(`refused: ${result.refusals.map((refusal) => refusal.why).join('; ')}`)
}

export function expectRefusals(...input: Parameters<typeof planChange>): readonly PlanRefusal[] {
  const result = planChange(...input)
  if (result.kind === 'refused') return result.refusals
  throw new Error('it was not refused')
}

/** Returns "part@host" for each step, grouped by wave. */
export function rolloutShape(rollout: Rollout): readonly (readonly string[])[] {
  return rollout.waves.map((wave) =>
    wave.map((step) => `${step.part}@${step.writes.map(({ host }) => host).join('+')}`),
  )
}

/** Three nodes whose interfaces carry a VPN, which carries corosync. `text` has the file content for each service. */
export function threeNodeRendering(text: PerHost<string> = {}): LabRendering {
  const nodes = ['pve1', 'pve2', 'pve3']
  const parts = nodes.flatMap((host): PartSketch[] => [
    { host, part: 'interfaces', layer: 7, ...filesAndEffect('interfaces', host, text, 'ifreload') },
    { host, part: 'tinc.cluster', layer: 4, ...filesAndEffect('tinc.cluster', host, text, 'restart') },
    { host, part: 'corosync', layer: 8, reach: 'cluster', ...filesAndEffect('corosync', host, text, 'reload') },
    { host, part: 'keepalived', layer: 3, ...filesAndEffect('keepalived', host, text, 'reload') },
  ])
  return sketchRendering(parts, threeNodeGroups(nodes))
}

function filesAndEffect(part: string, host: string, text: PerHost<string>, action: 'ifreload' | 'restart' | 'reload') {
  const interrupts = action === 'reload' ? [] : [`${part}@${host}`]
  const act = action === 'ifreload' ? { run: ['ifreload', '-a'] } : ({ unit: `${part}.service`, do: action } as const)
  return { files: text[part] ?? 'text', effect: { acts: [act], interrupts, maxSeconds: action === 'reload' ? 0 : 5 } }
}

export function threeNodeGroups(nodes: readonly string[]): readonly GroupSketch[] {
  const majority = Math.floor(nodes.length / 2) + 1
  return [
    {
      id: 'interfaces',
      minimum: nodes.length - 1,
      members: nodes.map((host) => ({ id: `interfaces@${host}`, provides: [`net:public@${host}`] })),
    },
    {
      id: 'tinc.cluster',
      minimum: nodes.length - 1,
      members: nodes.map((host) => ({
        id: `tinc.cluster@${host}`,
        needs: [[`net:public@${host}`]],
        provides: [`net:cluster@${host}`],
      })),
    },
    {
      id: 'corosync',
      kind: 'quorum',
      minimum: majority,
      members: nodes.map((host) => ({ id: `corosync@${host}`, needs: [[`net:cluster@${host}`]] })),
    },
    {
      id: 'keepalived.services',
      minimum: 1,
      agree: [{ title: 'the owner of 10.0.1.1', run: ['ip', 'addr'], pick: 'inet (.*)', across: 'one' }],
      members: nodes
        .toReversed()
        .map((host) => ({ id: `keepalived.services@${host}`, needs: [[`net:public@${host}`]] })),
    },
  ]
}
