/** The comment fits its change: a small change is short, and a large one still shows every risk. */
import { readFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { defineEffect, type LabEffect } from '../../renderers/renderer.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { mergeSimilarEffects } from '../../scripts/lib/review/effect-lines.ts'
import { abbreviateNames, limitList } from '../../scripts/lib/review/lists.ts'
import { truncateWithCount } from '../../scripts/lib/review/markdown/markdown.ts'
import { maxGitHubCommentChars, reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { docker, everydayLab, reviewEdit, wiki } from './everyday-lab.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'
import { passedRehearsal } from './rehearsal-reports.ts'
import { blankReview, sampleProblem } from './reviews.ts'

/** The lines outside the folded sections that are not empty, and the titles of those sections. */
function splitComment(review: ReviewData) {
  const body = reviewCommentBody(review, null)
  assert.ok(body.length <= maxGitHubCommentChars)
  const [lines, titles]: [string[], string[]] = [[], []]
  let depth = 0
  for (const line of body.split('\n')) {
    if (line.startsWith('<details>') && depth++ === 0) titles.push(line)
    if (depth === 0 && line !== '') lines.push(line)
    if (line === '</details>') depth -= 1
  }
  const headline = /^### (.*) &nbsp;/m.exec(body)?.[1] ?? ''
  return { body, lines, titles, headline, visible: lines.join('\n').replaceAll(/(?<!`)`(?!`)/g, '') }
}

/** Twelve lines hold the Markdown with its hidden markers, and also what a reader sees with the titles. */
function assertShort(review: ReviewData): string {
  const { lines, titles, visible, headline } = splitComment(review)
  assert.ok(lines.length <= 12, visible)
  assert.ok(lines.filter((line) => !line.startsWith('<!--')).length + titles.length <= 12, visible)
  assert.ok(headline.length <= 68, headline)
  return visible
}

function reviewEveryday(edit: LabValues, base: LabValues = {}): ReviewData {
  const before = applyMergePatch(everydayLab, base)
  return reviewEdit(before, applyMergePatch(before, edit))
}

const exampleLab = new URL('../../lab', import.meta.url).pathname
const readExample = (path: string) => readFileSync(`${exampleLab}/${path}`, 'utf8')

async function reviewExample(edit: Readonly<Record<string, string>>): Promise<ReviewData> {
  const repository = await createTemporaryRepository()
  try {
    const sources = readLabSourceFiles(exampleLab)
    await repository.commit(Object.fromEntries(sources.map(({ path, text }) => [`lab/${path}`, text])))
    await repository.write(edit)
    const review = await buildWorkingTreeReview(`${repository.folder}/lab`, 'HEAD', recordingTerminal().terminal)
    return { ...blankReview, ...review }
  } finally {
    await repository.remove()
  }
}

const container = { type: 'lxc', vmid: 140, node: 'pve3', addresses: { lan: '192.0.2.140' }, create: {} }

test('a new container has at most 12 lines, with or without backups and HA', () => {
  for (const keys of [{ backup: false }, {}, { survives: { node: '15m' } }])
    assert.match(assertShort(reviewEveryday({ 'guests/git.yaml': { ...container, ...keys } })), 'git is created as')
})

test('so it has in the example lab, with its missing secrets, a rehearsal and a warning', async () => {
  const guest =
    'type: lxc\nvmid: 140\nnode: pve3\naddresses: { services: 10.0.1.70 }\ncreate: {}\nsurvives: { node: 15m }\n'
  const review = await reviewExample({ 'lab/guests/git.yaml': guest })
  assert.match(
    assertShort(review),
    /Missing secrets[^]*firewall opens .*tcp 9100 on git for monitor1, monitor2[^]*git is created as[^]*HA restarts git/,
  )

  const crowded = { ...review, rehearsal: passedRehearsal, problems: [sampleProblem({ severity: 'warning' })] }
  assert.match(assertShort(crowded), 'git is created as')
  assert.match(splitComment(crowded).body, /<summary>\d more effects<\/summary>\n\n(?:- .*\n)*- HA restarts git/)
})

const compose = (tag: string) => `services:\n  web:\n    image: example.org/notes:${tag}\n    restart: always\n`
const command = [
  'docker',
  'compose',
  '--file',
  '/srv/notes/compose.yaml',
  'up',
  '--detach',
  '--wait',
  '--remove-orphans',
]
const item = {
  hosts: ['docker'],
  layer: 'monitoring',
  files: ['/srv/notes/compose.yaml'],
  onChange: [{ run: command }],
}

for (const [path, service] of [
  ['apps/notes/compose.yaml', { 'services/apps.yaml': { notes: { hosts: ['docker'] } } }],
  ['files/docker/srv/notes/compose.yaml', { 'services/custom.yaml': { notes: item } }],
] as const)
  test(`an image update in ${path} has at most 12 lines, shows its diff and has no diagram`, () => {
    const review = reviewEveryday({ [path]: compose('3.2') }, { ...service, [path]: compose('3.1') })
    const visible = assertShort({ ...review, rehearsal: passedRehearsal })
    assert.match(visible, /```diff\n-.*notes:3\.1\n\+.*notes:3\.2\n```/)
    assert.not.match(splitComment(review).body, /mermaid|more characters/)
  })

test('a long diff stays folded', () => {
  const path = 'files/docker/srv/notes/compose.yaml'
  const base = { 'services/custom.yaml': { notes: item }, [path]: compose('3.1') }
  const { visible, body } = splitComment(reviewEveryday({ [path]: `${compose('3.1')}${'# more\n'.repeat(11)}` }, base))
  assert.equal([visible.includes('+# more'), body.includes('+# more')], [false, true])
})

test('a new MTU and a new permission in the example lab show every warning', async () => {
  const grant = 'access:\n  - { path: /nodes/pve2, users: [anna@people], roles: [PVESysAdmin] }'
  const review = await reviewExample({
    'lab/networks.yaml': readExample('networks.yaml').replaceAll('mtu: 1400', 'mtu: 1360'),
    'lab/services/proxmox.yaml': readExample('services/proxmox.yaml').replace(/^access:/m, grant),
  })
  const { body, visible, headline } = splitComment(review)
  assert.is(visible.split('⚠️').length, body.split('⚠️').length, 'no warning is folded')
  assert.match(visible, /⚠️ .*restart tinc@cluster · corosync 3 → 2 votes, none to spare/)
  assert.match(visible, /⚠️ .*ifreload -a · corosync 3 → 2 votes.*SSH access/)
  assert.match(visible, '⚠️ anna@people gets PVESysAdmin on /nodes/pve2')
  assert.match(visible, /^- Interrupted for up to 5 s per host: .*corosync.*zerotier/m)
  assert.match(visible, /^- dns1 gets the MTU 1360 instead of 1400 in services\. The same applies to dns2, .*vdi2\.$/m)
  assert.not.match(visible, '10.0.1.')
  assert.is(headline, '⚠️ Grants access to 1 account. Changes the MTU of 2 networks.')
  assert.match(body, '```mermaid', 'a large rollout keeps its diagram')
})

const vlanAware = reviewEveryday(
  { 'services/interfaces.yaml': { vlanAware: ['vmbr0'] } },
  { 'services/interfaces.yaml': { hosts: ['nodes'] } },
)

/** A rollout in which corosync has no vote to spare. */
function withEffects(effects: readonly LabEffect[]): ReviewData {
  assert.is(vlanAware.plan?.kind, 'rollout')
  return { ...vlanAware, plan: { ...(vlanAware.plan as ReviewData['plan'] & { kind: 'rollout' }), effects } }
}

function repeatEffect(
  count: number,
  kind: string,
  severity: LabEffect['severity'],
  describe: (name: string) => string,
) {
  const names = Array.from({ length: count }, (_, index) => `${kind.split('-')[1]}${index}x`)
  return names.map((name) => defineEffect(kind, severity, 'Affects', 'guest')(name, describe(name)))
}

const listRisks = (count: number) => [
  ...repeatEffect(
    count,
    'guest-destroyed',
    'loss',
    (name) => `${name} is destroyed. ${'It has a disk. '.repeat(40)}End.`,
  ),
  ...repeatEffect(count, 'guest-rebooted', 'outage', (name) => `${name} reboots.`),
  ...repeatEffect(count, 'backup-stopped', 'unprotected', (name) => `No backup is made of ${name}.`),
  ...repeatEffect(count, 'access-granted', 'info', (name) => `${name} can log in to host-${name}.`),
  ...repeatEffect(count, 'passwords-ended', 'info', (name) => `${name} stops on host-${name}.`),
]
const routine = repeatEffect(50, 'guest-tagged', 'info', (name) => `The tags are new on ${name}.`)

test('lost data, outages, access and steps without a spare vote are never cut, and come in that order of risk', () => {
  const risks = listRisks(30)
  const review = withEffects([...routine, ...risks.toReversed()])
  const { visible } = splitComment(review)
  const effects = [...routine, ...risks]
  const plan = formatRolloutPlan(review.plan!, { effects, columns: 9000, from: null, to: null, lines: () => null })
  for (const text of [visible, plan])
    assert.equal(
      risks.filter(({ subject }) => !text.includes(subject)),
      [],
    )
  assert.is(visible.match(/It has a disk\. End\./g)?.length, 30)

  const order = [/is destroyed/, /reboots/, /none to spare/, /No backup/, /can log in/, /stops on/, /The tags/]
  const places = order.map((pattern) => visible.search(pattern))
  assert.equal(
    places,
    places.filter((place) => place >= 0).toSorted((a, b) => a - b),
  )
})

test("at GitHub's size limit, every kind of risk keeps its share, and the comment says what is missing", () => {
  const { body, visible, titles } = splitComment(withEffects([...listRisks(3000), ...routine]))
  assertSafeMarkdown(body, maxGitHubCommentChars)
  for (const text of [
    'destroyed0x',
    'rebooted99x',
    'none to spare',
    'granted0x',
    'More changes than a comment can hold',
  ])
    assert.match(visible, text)
  assert.match(titles.join(), /Rollout [0-9a-f]{8}/)
})

test('a step without a spare vote is enough for a warning', () => {
  assert.match(splitComment(withEffects([])).headline, /^⚠️ /)
})

test('the headline is one line, and what the list does not say follows below it', () => {
  const review = reviewEveryday({
    [docker]: { memory: '8GiB', backup: false },
    [wiki]: { survives: null },
    'services/sysctl.yaml': { values: { nodes: { 'vm.swappiness': 5 } } },
  })
  const { headline, lines } = splitComment({ ...review, rehearsalJob: { state: 'pending', url: null } })
  assert.ok(headline.length <= 68, headline)
  assert.match(headline, /^⚠️ Reboots docker/)
  assert.is(lines[3], 'Configures sysctl on 3 hosts. Rehearsal pending.')
})

test('similar routine effects share a line that names their differences, and risks only if they are equal', () => {
  const merge = (severity: LabEffect['severity']) => {
    const effect = defineEffect('guest-resized', severity, 'Resizes', 'guest')
    const sizes = { a: 512, b: 512, c: 2048 }
    const effects = Object.entries(sizes).map(([name, size]) => effect(name, `${name} gets ${size} MiB of memory.`))
    return mergeSimilarEffects(effects).map(({ detail }) => detail)
  }
  assert.equal(merge('info'), ['a gets 512 MiB of memory. The same applies to b, c (2048 MiB).'])
  assert.equal(merge('outage'), ['a gets 512 MiB of memory. The same applies to b.', 'c gets 2048 MiB of memory.'])
})

test('merged moves say whether a node is the source or the destination', () => {
  const effect = defineEffect('guest-moved', 'info', 'Moves', 'guest')
  const moves = { a: 'n1 to n2', b: 'n3 to n2', c: 'n1 to n3' }
  const [merged] = mergeSimilarEffects(
    Object.entries(moves).map(([name, way]) => effect(name, `${name} moves from ${way}.`)),
  )
  assert.is(merged?.detail, 'a moves from n1 to n2. The same applies to b (from n3), c (to n3).')
})

test('no text or list is shortened to something longer', () => {
  for (let length = 0; length < 60; length += 1) {
    const names = Array.from({ length }, () => 'db')
    assert.ok(truncateWithCount('x'.repeat(length), 10).length <= length)
    assert.ok(abbreviateNames(names, 3).length <= names.join(', ').length)
    assert.ok(limitList(names, 3).join(', ').length <= names.join(', ').length)
  }
  assert.is(truncateWithCount('x'.repeat(60), 3), 'xxx… and 57 more characters')
  assert.is(abbreviateNames(['first', 'second', 'another'], 1), 'first and 2 more')
})

test.run()
