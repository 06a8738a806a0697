/**
 * Counts the work of every command that processes a whole lab, for the benchmark lab with thousands of added items of one
 * kind. Prints `ScalingCounts` for each kind.
 */
import * as assert from 'uvu/assert'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios, collectFailureFixes } from '../../scripts/lib/analysis/analyze-failures.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { createChangedLineCounter, buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab, type LabDefinition } from '../../scripts/lib/definition/definition.ts'
import { formatLabProblems } from '../../scripts/lib/definition/problem.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { listJumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import { isExhaustiveRun, sampleCases } from '../tools/cases.ts'
import { startWorkCounter } from './work-counter.ts'

/** The number of items to add, by kind. */
interface LargeLabAdditions {
  readonly guests?: number
  /** Guests with an address outside their network. */
  readonly strays?: number
  /** Custom files, deployed to every node. */
  readonly files?: number
  /** dnsmasq reservations. */
  readonly reservations?: number
  /** Firewall flows. */
  readonly flows?: number
  /** HAProxy backends, each with a route. */
  readonly backends?: number
  readonly secrets?: number
  /** Invalid entries in one list. */
  readonly mistakes?: number
  /** Edition 1 has different custom files and network settings. */
  readonly edition?: 0 | 1
}

const example = readLabSourceFiles('docs/examples/benchmark')

/** Returns the files of the lab's folder. The result is deterministic. */
function largeLabSources({ edition = 0, ...more }: LargeLabAdditions): readonly LabSourceFile[] {
  const texts = new Map(example.map(({ path, text }) => [path, text]))
  const edit = (path: string, change: (text: string) => string) => texts.set(path, change(texts.get(path)!))
  const add = (path: string, count: number | undefined, line: (index: number) => string) =>
    edit(path, (text) => text + repeatLines(count, line))
  // Enlarges the subnets so that all added addresses fit.
  edit('networks.yaml', (text) =>
    text
      .replace('subnets: [10.0.1.0/24]', 'subnets: [10.0.0.0/16]')
      .replace('subnets: [10.0.0.0/24]', 'subnets: [10.99.0.0/24]')
      .replaceAll('mtu: 1400', `mtu: ${1400 - edition}`),
  )
  for (const node of ['pve1', 'pve2', 'pve3'])
    edit(`nodes/${node}.yaml`, (text) => text.replace('cluster: 10.0.0.', 'cluster: 10.99.0.'))
  for (const index of range(more.guests)) texts.set(`guests/app${index}.yaml`, guestYaml(index, '10.0'))
  for (const index of range(more.strays)) texts.set(`guests/app${index}.yaml`, guestYaml(index, '10.77'))
  add('services/dnsmasq.yaml', more.reservations, (index) => {
    const hex = index.toString(16).padStart(4, '0')
    return `  printer${index}: { mac: 'bc:24:12:00:${hex.slice(0, 2)}:${hex.slice(2)}', address: 10.0.${addressSuffix(100, index)} }`
  })
  add(
    'services/firewall.yaml',
    more.flows,
    (index) => `  flow${index}: { from: [services], to: [monitoring], tcp: [${10_000 + index}] }`,
  )
  const backend = (index: number) =>
    `  back${index}: { network: services, port: ${8000 + index}, servers: { monitor1: {}, monitor2: {} } }`
  const route = (index: number) => `      r${index}.example.lab: back${index}`
  edit('services/haproxy.yaml', (text) =>
    text
      .replace(/^backends:\n/m, (found) => found + repeatLines(more.backends, backend))
      .replace(/^ {4}routes:\n/m, (found) => found + repeatLines(more.backends, route)),
  )
  const paths = range(more.files).map((index) => `/etc/app/${index}.conf`)
  if (paths.length > 0)
    edit(
      'services/custom.yaml',
      (text) =>
        `${text}app: { title: Something else, hosts: [nodes], layer: monitoring, files: [${paths.join(', ')}] }\n`,
    )
  for (const path of paths) texts.set(`files/nodes${path}`, `# ${path}\nedition = ${edition}\n`)
  texts.set('secrets.yaml', `app:\n${repeatLines(more.secrets, encryptedSecretLine)}`)
  if (more.mistakes !== undefined)
    edit('guests/front2.yaml', (text) => text.replace(/services: .*/, `services: [${'1, '.repeat(more.mistakes!)}]`))
  return [...texts].map(([path, text]) => ({ path, text })).toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function guestYaml(index: number, network: string): string {
  return `title: Application ${index}
type: lxc
vmid: ${1000 + index}
node: pve${(index % 3) + 1}
tags: [apps]
work: apps
addresses:
  services: ${network}.${addressSuffix(16, index)}
`
}

function encryptedSecretLine(index: number): string {
  return `  password${index}: 'ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]'`
}

/** The last two octets of an IPv4 address. */
function addressSuffix(third: number, index: number): string {
  return `${third + Math.floor(index / 200)}.${(index % 200) + 10}`
}

function range(count = 0): readonly number[] {
  return Array.from({ length: count }, (_, index) => index)
}

function repeatLines(count: number | undefined, line: (index: number) => string): string {
  return range(count)
    .map((index) => `${line(index)}\n`)
    .join('')
}

/**
 * `few` is the number of added items. `verbs` has each command's work with none, with that many, and with twice as
 * many.
 */
export interface ScalingCounts {
  readonly few: number
  readonly verbs: Readonly<Record<string, readonly [none: number, some: number, twice: number]>>
}

/** Counts the work of each command on the lab. A lab with errors is only checked. */
function countCommandWork(additions: LargeLabAdditions, count: () => number): Readonly<Record<string, number>> {
  const done: Record<string, number> = {}
  const countWorkUnder = <T>(command: string, work: () => T): T => {
    const start = count()
    const result = work()
    done[command] = (done[command] ?? 0) + count() - start
    return result
  }
  const sources = largeLabSources(additions)
  const definition = countWorkUnder('check', () => parseAndValidateLab(sources, 'lab', renderers))
  countWorkUnder('check', () => formatLabProblems(definition, { colour: false }))
  if (definition.lab === null) return done
  const { lab } = definition
  const before = countWorkUnder('render', () => renderLab(lab, renderers, definition.secrets.fingerprints).rendering)
  const next = parseAndValidateLab(largeLabSources({ ...additions, edition: 1 }), 'lab', renderers)
  const after = renderLab(next.lab!, renderers, next.secrets.fingerprints).rendering
  const changes = countWorkUnder('diff', () => listRenderedFileChanges(before, after))
  countWorkUnder('diff', () => buildFileDiffs(before, after, changes))
  countWorkUnder('plan', () => {
    const result = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
    assert.is(result.kind, 'rollout')
    formatRolloutPlan(result, { columns: 120, from: null, to: null, lines: createChangedLineCounter(before, after) })
  })
  const failures = countWorkUnder('failures', () => {
    const all = analyzeFailureScenarios(lab, before, renderers)
    formatFailureAnalysis(all, collectFailureFixes(all, definition.locate), 120)
    return all
  })
  countWorkUnder('site', () => generateDocsSitePages({ ...siteInputs(definition), lab, rendering: before, failures }))
  return done
}

function siteInputs({ title, problems, locate }: LabDefinition) {
  const emptyInputs = { revision: null, requirements: [], live: null, plan: null, rehearsal: null }
  return { ...emptyInputs, title, problems, locate, renderers }
}

const dimensions: readonly (readonly [what: string, few: number, additions: (count: number) => LargeLabAdditions])[] = [
  ['guests', 750, (guests) => ({ guests })],
  ['files', 1500, (files) => ({ files })],
  ['entries of lists and maps', 1500, (count) => ({ reservations: count, flows: count, backends: count })],
  ['secrets', 1500, (secrets) => ({ secrets })],
  ['mistakes in a list', 5000, (mistakes) => ({ mistakes })],
  ['guests with a mistake', 500, (strays) => ({ strays })],
]

const work = startWorkCounter()
// Warm-up run, so that one-time initialization is not counted.
countCommandWork({}, work.done)
const results = sampleCases(dimensions, 2).map(([dimension, max, additions]): readonly [string, ScalingCounts] => {
  const few = isExhaustiveRun ? max : max / 2
  const [none, some, twice] = [0, few, 2 * few].map((count) => countCommandWork(additions(count), work.done))
  const verbs = Object.keys(twice!).map(
    (command) => [command, [none![command] ?? 0, some![command]!, twice![command]!]] as const,
  )
  return [dimension, { few, verbs: Object.fromEntries(verbs) }]
})
work.end()
process.stdout.write(JSON.stringify(Object.fromEntries(results)))
