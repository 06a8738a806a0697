/** A warning marks only the change that introduces it, and ends when it is followed or accepted. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { runFailuresCommand } from '../../scripts/commands/failures.ts'
import { runDiffCommand } from '../../scripts/commands/diff.ts'
import { runPlanCommand } from '../../scripts/commands/plan.ts'
import { trustedMarkdown } from '../../scripts/lib/review/markdown/markdown.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { runSiteCommand } from '../../scripts/commands/site.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { docker, everydayLab, planEdit, proxmox, wiki } from './everyday-lab.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'

const base = applyMergePatch(everydayLab, { [proxmox]: { storage: { nas: { mountpoint: true } } } })
const toFiles = (values: LabValues) =>
  Object.fromEntries(Object.entries(values).map(([path, value]) => [`lab/${path}`, stringify(value)]))
const onNodes = (value: (id: number) => object) =>
  Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, value(id)])) as LabValues
const newGuest = (vmid: number) => ({
  type: 'lxc',
  vmid,
  node: 'pve2',
  addresses: { lan: { address: `192.0.2.${vmid}`, gateway: '192.0.2.1' } },
  create: {},
})

const repositories: TemporaryRepository[] = []
test.after(async () => {
  await Promise.all(repositories.map((each) => each.remove()))
})

async function openLab() {
  const repository = await createTemporaryRepository()
  repositories.push(repository)
  await repository.commit(toFiles(base))
  const lab = join(repository.folder, 'lab')
  const edit = (values: LabValues) => repository.write(toFiles(applyMergePatch(base, values)))
  const run = async (command: typeof runCheckCommand, values: LabValues = {}, wrapColumns?: number) => {
    await edit(values)
    const { printed, terminal } = recordingTerminal({ wrapColumns })
    await command({ lab, json: false }, terminal)
    return printed.out
  }
  return { lab, repository, edit, run }
}

test('the headline counts only the warnings that the change introduces', async () => {
  const { lab, edit } = await openLab()
  const review = async (values: LabValues) => {
    await edit(values)
    return reviewCommentBody(
      { ...(await buildWorkingTreeReview(lab, 'HEAD', recordingTerminal().terminal)), head: null, artifact: null },
      null,
    )
  }
  assert.match(await review({ [wiki]: { create: { disk: '9GiB', cores: 2 } } }), /### ✅ [^]*<summary>1 older warning/)
  assert.match(
    await review({ [wiki]: { create: { order: 1 } } }),
    /### ⚠️ .*Has 1 warning\.[^]*no-effect[^]*1 older warning/,
  )
  const withBlog = await review({ 'guests/blog.yaml': { ...newGuest(120), survives: { node: '15m' } } })
  assert.match(withBlog, /\n### ✅ (?!.*warning)[^]*1 older warning[^]*guests\/blog/)
})

test('plan and diff print a new warning in full, and only name an older one', async () => {
  const { lab, repository, edit } = await openLab()
  const notes = async (command: typeof runPlanCommand, more: { readonly verbose?: boolean } = {}) => {
    const { printed, terminal } = recordingTerminal()
    await command({ lab, base: 'HEAD', format: 'text', json: false, ...more }, terminal)
    return printed.note
  }
  const inFull = /warning {2}[\w-]*no-effect[^]*help:/
  await edit({ [wiki]: { create: { order: 1 } } })
  for (const command of [runPlanCommand, runDiffCommand]) assert.match(await notes(command), inFull)
  await repository.commit({})
  for (const command of [runPlanCommand, runDiffCommand]) {
    const text = await notes(command)
    assert.match(text, /^\d older warning[^]*no-effect/)
    assert.not.match(text, 'help:')
  }
  assert.match(await notes(runPlanCommand, { verbose: true }), inFull)
})

test('the entry that check suggests accepts the warning, and the site shows its reason', async () => {
  const { lab, run } = await openLab()
  const entry = /^acceptWarnings:\n(?: .*\n)+/m.exec(await run(runCheckCommand))![0].replace('WHY', 'One NIC <only>')
  assert.match(await run(runCheckCommand, { 'lab.yaml': parse(entry) }), /^lab home.*no problems, 1 accepted warning\n/)
  await runSiteCommand({ lab, out: `${lab}-site`, live: false, json: false }, recordingTerminal().terminal)
  assert.match(readFileSync(`${lab}-site/index.html`, 'utf8'), /One NIC &\S+;only/)
})

test('an acceptWarnings entry covers only its subject, and never an error', async () => {
  const { run } = await openLab()
  const accept = (rule: string, subject: string, create: object) =>
    run(runCheckCommand, {
      [wiki]: { create },
      'lab.yaml': { acceptWarnings: [{ rule, subject, reason: 'Known' }] },
    } as LabValues)
  for (const subject of ['wiki', 'wiki.create.order'])
    assert.not.match(await accept('no-effect', subject, { order: 1 }), /no-effect|unused/)
  assert.match(
    await accept('no-effect', 'wik', { order: 1 }),
    /warning {2}no-effect[^]*acceptance-unused[^]*and {2}subject: wiki/,
  )
  assert.match(await accept('unknown-key', 'wiki', { odrer: 1 }), 'error  unknown-key')
})

test('an unused acceptWarnings entry gets a warning that says to remove it, also on the site', async () => {
  const { lab, repository, run } = await openLab()
  const acceptWarnings = [{ rule: 'no-effect', subject: 'wiki', reason: 'Known' }]
  assert.match(await run(runCheckCommand, { 'lab.yaml': { acceptWarnings } }), 'help: remove "acceptWarnings"')
  const out = join(repository.folder, 'site')
  await runSiteCommand({ lab, out, json: false } as never, recordingTerminal().terminal)
  assert.match(readFileSync(join(out, 'index.html'), 'utf8'), 'there is no warning no-effect')
})

test("a login name may contain a dot, and a key's comment an umlaut but no newline", async () => {
  const { run } = await openLab()
  const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA'
  const withComment = (comment: string) =>
    run(runCheckCommand, {
      'lab.yaml': { management: { user: 'lab.admin' } },
      'services/sshd.yaml': {
        hosts: ['nodes'],
        users: ['root', 'lab.admin'],
        keys: { 'lab.admin': [`${key} ${comment}`] },
      },
    })
  assert.not.match(await withComment('admin@büro'), /error {2}/)
  assert.match(await withComment('admin\nssh-rsa AAAA'), /error {2}/)
})

test('the help for a key of a chat target names its secret', async () => {
  const { run } = await openLab()
  const notify = { chat: { discord: { url: 'x' } } }
  assert.match(await run(runCheckCommand, { 'lab.yaml': { notify } }), /help: remove it\. .*notify\.NAME\.url/)
})

test('a broken cable splits a mesh with static routes, but not one with a routing daemon', async () => {
  const { run } = await openLab()
  const mesh = {
    'networks.yaml': { mesh: { carrier: 'physical', subnets: ['10.15.0.0/24'] } },
    'services/corosync.yaml': { links: ['mesh'] },
  }
  const options = Object.fromEntries([1, 2, 3].map((id) => [`pve${id}`, { eno3: [`address 10.15.0.${id}/24`] }]))
  const withStaticRoutes = await run(runFailuresCommand, {
    ...mesh,
    'services/interfaces.yaml': { hosts: ['nodes'], options },
    ...onNodes((id) => ({ addresses: { mesh: { port: 'eno2', address: `10.15.0.${id}` } } })),
  })
  assert.match(withStaticRoutes, /corosync cannot reroute.*\n.*routing daemon/)
  const onLoopback = onNodes((id) => ({ addresses: { mesh: { port: 'lo', address: `10.15.0.${id}/32` } } }))
  assert.not.match(await run(runFailuresCommand, { ...mesh, ...onLoopback }), 'cannot reroute')
})

test('a second link ends the warning about the watchdog only if it is on another NIC', async () => {
  const { run } = await openLab()
  const withLink = (port: string) =>
    run(runCheckCommand, {
      'networks.yaml': { ring: { carrier: 'physical', subnets: ['10.7.0.0/24'] } },
      'services/corosync.yaml': { links: ['lan', 'ring'] },
      ...onNodes((id) => ({ addresses: { ring: { port, address: `10.7.0.${id}` } } })),
    })
  assert.match(await withLink('eno2'), 'no problems')
  for (const port of ['eno1.7', 'vmbr0.7']) assert.match(await withLink(port), 'survives-by-watchdog')
})

test('failures starts with a summary, which says "unknown" until the nodes\' memory is declared', async () => {
  const { run } = await openLab()
  const unsized = { 'guests/blog.yaml': { ...newGuest(120), node: 'pve3', survives: { node: '15m' } } }
  const unknown = await run(runFailuresCommand, unsized)
  assert.match(unknown, /^(?:If .*\n)*If pve1 or pve3 fails, .* unknown/)
  const sized = onNodes(() => parse(/memory: \w+/.exec(unknown)![0]))
  assert.match(
    await run(runFailuresCommand, { ...unsized, ...sized }),
    'If pve1 or pve3 fails, its HA guests are down for 3 min',
  )
})

test('both suggestions for a guest without redundancy work', async () => {
  const { run } = await openLab()
  const advice = /docker runs only.*\n(.*)/.exec(await run(runFailuresCommand))![1]!
  const [, survives, , work] = advice
    .trim()
    .split('  ')
    .map((text, index) => (index % 2 === 1 ? parse(text) : null))
  const withHa = { [docker]: { ...survives, create: { storage: 'tank' } }, ...onNodes(() => ({ memory: '32GiB' })) }
  assert.not.match(await run(runFailuresCommand, withHa), 'until the node is back')
  const withSecond = { [docker]: work, 'guests/spare.yaml': { ...newGuest(120), node: 'pve3', ...work } }
  assert.not.match(await run(runFailuresCommand, withSecond), 'docker runs only')
})

test('check and failures fit the terminal, and the carets stay below their value', async () => {
  const { lab, repository, run } = await openLab()
  for (const command of [runCheckCommand, runFailuresCommand]) assert.not.match(await run(command, {}, 80), /.{81}/)
  assert.match(await run(runFailuresCommand, {}, 80), /^ {2}- corosync: 2 of 3 votes, needs 2$/m)
  await repository.write({
    'lab/guests/long.yaml': JSON.stringify({ title: 'x'.repeat(40), odd: 1, ...newGuest(120) }),
  })
  const { printed, terminal } = recordingTerminal({ wrapColumns: 60 })
  await runCheckCommand({ lab, json: false }, terminal)
  const [, excerpt = '', carets = ''] = /(.*│.*odd.*)\n(.*)/.exec(printed.out) ?? []
  assert.equal([excerpt.length, excerpt.slice(carets.indexOf('^'), carets.length)], [60, '"odd"'])
})

test('a plan describes similar new guests once, and the port that is forwarded to one', () => {
  const forwards = { db: { hosts: ['nodes'], tcp: [3306], guest: 'db1' } }
  const { result, effects } = planEdit(
    base,
    applyMergePatch(base, {
      'guests/db1.yaml': newGuest(121),
      'guests/db2.yaml': newGuest(122),
      'services/firewall.yaml': { forwards },
    }),
  )
  const text = formatRolloutPlan(result, { columns: 400, from: null, to: null, lines: () => null, effects })
  assert.is(text.match(/created/g)?.length, 1)
  assert.match(
    text,
    /Forwards .* to tcp 3306 on db1, for clients from anywhere[^]*The same applies to db2 \(122 on pve2\)/,
  )
})

test('only the values in a sentence are formatted as code', () => {
  const format = (text: string) => trustedMarkdown(text, 200)
  assert.is(
    format('It is from https://example.com/a.img. Ask ops@pve, or write  keep: { days: 7 }  there'),
    'It is from `https://example.com/a.img`. Ask `ops@pve`, or write  `keep: { days: 7 }`  there',
  )
  assert.is(format('- "merge this now" at  https://example.com'), '`-` `"merge this now"` at  `https://example.com`')
})

test('HA on two nodes needs a quorum device instead of twoNode', async () => {
  const { repository, run } = await openLab()
  repository.git('rm', 'lab/nodes/pve3.yaml')
  const check = (corosync: LabValues) =>
    run(runCheckCommand, { 'nodes/pve3.yaml': null, 'services/corosync.yaml': corosync })
  assert.match(await check({ twoNode: true }), 'ha-with-two-node')
  assert.not.match(await check({ device: { host: '192.0.2.9', network: 'lan' } }), /ha-with-two-node| error /)
})

test.run()
