import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runPlanCommand, type PlanCommandOptions } from '../../scripts/commands/plan.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { assertContract } from '../contracts/contract.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const exampleLab = fileURLToPath(new URL('../../docs/examples/demo', import.meta.url))

const test = suite<{ repository: TemporaryRepository }>('plan')
test.before.each(async (context) => {
  context.repository = await createTemporaryRepository()
  await cp(exampleLab, join(context.repository.folder, 'lab'), { recursive: true })
  await context.repository.commit({ '.gitignore': 'node_modules/\n' })
})
test.after.each(async ({ repository }) => repository.remove())

async function printed(repository: TemporaryRepository, options: Partial<PlanCommandOptions> = {}) {
  const { printed: said, terminal } = recordingTerminal({ columns: 120 })
  const lab = join(repository.folder, 'lab')
  const exit = await runPlanCommand({ lab, format: 'text', json: false, ...options }, terminal)
  return { exit, ...said }
}

async function change(repository: TemporaryRepository, path: string, from: string, to: string): Promise<void> {
  const text = await repository.read(path)
  assert.ok(text.includes(from))
  await repository.write({ [path]: text.replace(from, to) })
}

test('a lab without a recorded deployment is planned from an empty one, unless a base is named', async ({
  repository,
}) => {
  const { exit, out, note } = await printed(repository)
  assert.is(exit, 0)
  assert.match(out, /^rollout /m)
  assert.match(note, /an empty lab is used/)
  assert.match((await printed(repository, { base: 'HEAD' })).out, 'nothing to roll out')

  repository.git('checkout', '-q', '-b', 'readme')
  await repository.commit({ 'README.md': 'A lab\n' })
  assert.match((await printed(repository)).out, 'nothing to roll out')
})

test('an unchanged lab has nothing to roll out', async ({ repository }) => {
  repository.git('update-ref', 'refs/quorate/deployed', 'HEAD')
  const { exit, out } = await printed(repository)
  assert.is(exit, 0)
  assert.is(out, 'nothing to roll out: no files change on any host\n')
})

test('a change in the working tree is planned against the base, one node at a time', async ({ repository }) => {
  await change(repository, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')
  const { exit, out } = await printed(repository)
  assert.is(exit, 0)
  assert.match(out, /^Changes the MTU of the network cluster\. Interrupts .*\s+Quorum\s+is\s+maintained\.\n/)
  assert.match(out, /^rollout [0-9a-f]{8} {3}[0-9a-f]{7} → [0-9a-f]{7} \+ uncommitted/m)
  assert.match(out, /3 → 2 {3}none to spare/)
})

test('the JSON output matches its contract, for a rollout and for a refusal', async ({ repository }) => {
  await change(repository, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')
  const safe = await printed(repository, { json: true })
  assertContract('rollout', JSON.parse(safe.out))
  await change(repository, 'lab/services/tinc.yaml', 'port: 655', 'port: 700')
  const refused = await printed(repository, { format: 'json' })
  assert.is(refused.exit, 4)
  assertContract('rollout', JSON.parse(refused.out))
})

test('with "packages: install", the plan lists the packages that the hosts will need', async ({ repository }) => {
  await change(repository, 'lab/lab.yaml', 'platform: ', 'packages: install\nplatform: ')
  await repository.write({ 'lab/services/time.yaml': 'hosts: [nodes]\nservers: [ntp.example.org]\n' })
  const { out } = await printed(repository)
  assert.match(out, 'if missing: chrony on pve1, pve2, pve3\n')
  const document = JSON.parse((await printed(repository, { json: true })).out)
  assertContract('rollout', document)
  assert.is(document.rollout.packages.length, 3)
})

test('--format mermaid prints a diagram for a rollout, and plain text for a refusal', async ({ repository }) => {
  await change(repository, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')
  assert.match((await printed(repository, { format: 'mermaid' })).out, /^flowchart LR\n/)
  await change(repository, 'lab/services/tinc.yaml', 'port: 655', 'port: 700')
  assert.match((await printed(repository, { format: 'mermaid' })).out, /^not safe: /)
  assert.match((await printed(repository, { json: true })).note, /^not safe: /m, 'the log gets the reason too')
})

test('against a base without a lab, everything is planned, with a note', async ({ repository }) => {
  const tree = repository.git('hash-object', '-t', 'tree', '-w', '/dev/null').trim()
  const base = repository.git('commit-tree', tree, '-m', 'empty').trim()
  const { exit, out, note } = await printed(repository, { base })
  assert.is(exit, 0)
  assert.match(note, /has no lab\/.* empty lab/)
  assert.match(out, /5 hosts, \d+ files/)
})

test.run()
