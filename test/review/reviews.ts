/** Sample reviews of pull requests, as input for the review comment. */
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { diffTopology } from '../../scripts/lib/review/markdown/topology-diff.ts'
import { addPredictedDuration } from '../../scripts/lib/review/predict-duration.ts'
import type { RequirementReport } from '../../scripts/lib/review/text/requirements-text.ts'
import type { PlannerResult } from '../../scripts/lib/rollout/plan.ts'
import type { RolloutPlan } from '../../scripts/lib/rollout/rollout.ts'
import { planChange } from '../rollout/lab.ts'
import { sketchRendering } from '../rollout/sketch.ts'
import { renderLabSources } from '../definition/valid-lab.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { renderExample, renderWithFingerprint } from './labs.ts'
import { failedRehearsal, passedRehearsal } from './rehearsal-reports.ts'

export const sampleHeadCommit = '9e8d7c6'.padEnd(40, '0')
export const sampleBaseCommit = 'a1b2c3d'.padEnd(40, '0')

export const blankReview: ReviewData = {
  lab: null,
  problems: null,
  requirements: null,
  changes: null,
  code: [],
  plan: null,
  rehearsal: null,
  head: sampleHeadCommit,
  artifact: 'https://github.example/o/r/actions/runs/7',
}

/** Builds a review without problems for the change from `before` to `after`. */
export function reviewRenderings(
  before: LabRendering,
  after: LabRendering,
  overrides: Partial<ReviewData> = {},
): ReviewData {
  const changes = listRenderedFileChanges(before, after)
  return {
    ...blankReview,
    lab: after.lab,
    problems: [],
    changes: {
      base: sampleBaseCommit,
      changes,
      diffs: buildFileDiffs(before, after, changes),
      sinceDeployed: null,
      marks: diffTopology(before, after, changes),
    },
    plan: addPredictedDuration(toDocumentPlan(planChange(before, after, { last: [] }, renderers, changes)), {
      before,
      after,
      renderers,
    }),
    ...overrides,
  }
}

/** Reduces a planning result to the form used in JSON documents. */
function toDocumentPlan(result: PlannerResult): RolloutPlan {
  return result.kind === 'refused' ? result : { kind: result.kind, rollout: result.rollout }
}

export function sampleProblem(overrides: Partial<Problem> = {}): Problem {
  return {
    severity: 'error',
    rule: 'address-outside-network',
    file: 'lab/nodes/pve2.yaml',
    line: 7,
    column: 14,
    length: 9,
    excerpt: '  cluster: 10.0.2.12',
    message: '10.0.2.12 is not in network "cluster" (10.0.0.0/24)',
    help: 'take a free address, for example 10.0.0.14',
    ...overrides,
  }
}

export function sampleRequirement(overrides: Partial<RequirementReport> = {}): RequirementReport {
  const text = 'The cluster has three nodes.'
  const place = { file: 'lab/requirements.yaml', line: 5 }
  return { priority: 'must', text, check: 'nodes', kept: true, found: 'the lab has 3 nodes', ...place, ...overrides }
}

async function readTestLab(name: string): Promise<readonly LabSourceFile[]> {
  return readLabSourceFiles(new URL(`../labs/${name}`, import.meta.url).pathname)
}

async function smallerPackets(): Promise<ReviewData> {
  const sides = [
    await renderExample((text) => text),
    await renderExample((text) => text.replace('mtu: 1400', 'mtu: 1380')),
  ] as const
  const requirements = [sampleRequirement(), sampleRequirement(), sampleRequirement({ priority: 'could', kept: false })]
  const review = reviewRenderings(...sides, { rehearsal: passedRehearsal, requirements })
  const ahead = [{ commit: 'c'.repeat(40), subject: 'Names for @everybody, closes #12 ``` <b>' }]
  const sinceDeployed = { deployed: 'd'.repeat(40), ahead, behind: [] }
  return { ...review, changes: review.changes === null ? null : { ...review.changes, sinceDeployed } }
}

async function password(): Promise<ReviewData> {
  return reviewRenderings(await renderWithFingerprint('old'), await renderWithFingerprint('new'), {
    rehearsal: failedRehearsal,
  })
}

async function routerId(): Promise<ReviewData> {
  return reviewRenderings(
    await renderExample((text) => text),
    await renderExample((text) => text.replace('id: 10', 'id: 11')),
  )
}

async function fourthNode(): Promise<readonly [LabRendering, LabRendering]> {
  const three = await readTestLab('trio')
  const node = three.find(({ path }) => path === 'nodes/n3.yaml') ?? { path: '', text: '' }
  const text = node.text
    .replace('Server 3', 'Server 4')
    .replace('id: 3', 'id: 4')
    .replaceAll(/\.(?:23|13)\b/g, '.24')
  return [renderLabSources(three), renderLabSources([...three, { path: 'nodes/n4.yaml', text }])]
}

async function nodeRemoved(): Promise<ReviewData> {
  const [three, four] = await fourthNode()
  return reviewRenderings(four, three, { problems: [sampleProblem({ severity: 'warning', rule: 'one-resolver' })] })
}

async function withoutDevice(): Promise<ReviewData> {
  const duo = await readTestLab('duo')
  const alone = duo.map((source) => ({ ...source, text: source.text.replace(/device:[^]*/, '') }))
  const code = ['.github/workflows/deploy.yml', 'package-lock.json', 'renderers/corosync/corosync.conf.njk']
  return reviewRenderings(renderLabSources(duo), renderLabSources(alone), { code })
}

async function newLab(): Promise<ReviewData> {
  const pair = renderLabSources(await readTestLab('pair'))
  return reviewRenderings(emptyLabDesiredState(pair.lab), pair)
}

export const hostileTexts = [
  '```',
  '`'.repeat(90),
  '|',
  '</details>',
  '<!--',
  '-->',
  '<script>alert(1)</script>',
  '@someone',
  '@org/team',
  'fixes #1',
  'o/r#12',
  'https://evil.example/',
  'www.evil.example',
  '![x](https://evil.example/x.png)',
  '\u202e',
  '\u200b',
  '\u0000',
  '\n### ✅ safe\n',
  '\r',
  '\u2028',
  '\u3164',
  '𝒳',
]

function mustFails(): ReviewData {
  const text = 'Any one node may die, and nothing is lost.'
  const requirements = [
    sampleRequirement(),
    sampleRequirement({ text, kept: false }),
    sampleRequirement({ priority: 'should', text: 'It is watched.', kept: false }),
    sampleRequirement({ priority: 'wont', text: 'Production services run here.', kept: false }),
  ]
  const message = `the requirement "Any one node may die, and nothing is lost" is not met: a failure of pve1 would stop dnsmasq`
  const place = { file: 'lab/requirements.yaml', line: 36, help: 'move dns2 to another node' }
  return { ...blankReview, requirements, problems: [sampleProblem({ rule: 'must-fails', message, ...place })] }
}

function hostile(): ReviewData {
  const path = `/etc/${hostileTexts.join(' ')}`
  const acts = [{ run: hostileTexts }]
  const side = (version: string) => {
    const text = `${hostileTexts.map((item) => `${item} ${version}`).join('\n')}\n`
    const sketch = {
      host: 'a',
      part: 'p',
      files: { [path]: version },
      effect: { acts, interrupts: [`${hostileTexts.join('')}@a`] },
    }
    const group = {
      id: hostileTexts.join(''),
      kind: 'quorum' as const,
      minimum: 0,
      members: [{ id: `${hostileTexts.join('')}@a` }],
    }
    return { ...sketchRendering([sketch], [group]), contents: { [version]: [text] } }
  }
  const ahead = [{ commit: hostileTexts.join(''), subject: hostileTexts.join(' ') }]
  const review = reviewRenderings(side('old'), side('new'), {
    lab: hostileTexts.join(''),
    code: [
      ...hostileTexts.map((item) => `renderers/${item}`),
      ...hostileTexts.map((item) => `scripts/${item.repeat(99)}`),
    ],
    problems: [
      sampleProblem({
        severity: 'warning',
        file: hostileTexts.join(''),
        message: hostileTexts.join(' '),
        help: hostileTexts.join(' '),
      }),
    ],
    requirements: hostileTexts.map((text) => sampleRequirement({ text, kept: false })),
    rehearsal: {
      ...failedRehearsal,
      violations: hostileTexts,
      standIns: hostileTexts,
      notRehearsed: [hostileTexts.join(' ')],
    },
  })
  const diffs =
    review.changes?.diffs.map((diff) => ({ ...diff, notes: hostileTexts.map((item) => `secret ${item}`) })) ?? []
  const sinceDeployed = { deployed: hostileTexts.join(''), ahead, behind: [] }
  return {
    ...review,
    changes: { base: hostileTexts.join(''), changes: review.changes?.changes ?? [], diffs, sinceDeployed },
  }
}

/** Keyed by scenario. */
export const sampleReviews: Readonly<Record<string, () => ReviewData | Promise<ReviewData>>> = {
  'smaller-packets': smallerPackets,
  password,
  'router-id-refused': routerId,
  'node-comes': async () => reviewRenderings(...(await fourthNode()), { code: ['.sops.yaml', 'lab/known_hosts'] }),
  'node-goes': nodeRemoved,
  'device-goes': withoutDevice,
  'new-lab': newLab,
  errors: () => ({
    ...blankReview,
    problems: [sampleProblem(), sampleProblem({ severity: 'warning', rule: 'one-resolver' })],
  }),
  'must-fails': mustFails,
  nothing: async () => reviewRenderings(await renderExample((text) => text), await renderExample((text) => text)),
  'broke-off': () => ({ ...blankReview, artifact: null }),
  hostile,
}
