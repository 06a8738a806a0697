import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createTerminalOutput } from '../../scripts/cli/terminal.ts'
import { runPlanCommand } from '../../scripts/commands/plan.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'

const demoLab = fileURLToPath(new URL('../../docs/examples/demo', import.meta.url))
const codes = { bold: '\u001B[1m', red: '\u001B[31m', green: '\u001B[32m', yellow: '\u001B[33m' }

const test = suite<{ repository: TemporaryRepository }>('the layout of a plan')
test.before.each(async (context) => {
  context.repository = await createTemporaryRepository()
  await cp(demoLab, join(context.repository.folder, 'lab'), { recursive: true })
  await context.repository.commit({ '.gitignore': 'node_modules/\n' })
})
test.after.each(async ({ repository }) => repository.remove())

/** Returns both output streams. Without `columns`, they are not a terminal. */
async function runPlan(
  repository: TemporaryRepository,
  columns?: number,
  environment: NodeJS.ProcessEnv = {},
  { verbose = false } = {},
) {
  let text = ''
  const stream = {
    ...(columns === undefined ? {} : { isTTY: true, columns }),
    write: (piece: string) => (text += piece),
    on: () => {},
  }
  const options = { lab: join(repository.folder, 'lab'), format: 'text', json: false, verbose } as const
  await runPlanCommand(options, createTerminalOutput(stream, stream, environment))
  return text
}

async function edit(repository: TemporaryRepository, path: string, from: string, to: string): Promise<void> {
  const text = await repository.read(path)
  assert.ok(text.includes(from))
  await repository.write({ [path]: text.replace(from, to) })
}

const lowerMtu = (repository: TemporaryRepository) => edit(repository, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')

function linesOver(columns: number, text: string): readonly string[] {
  return stripVTControlCharacters(text)
    .split('\n')
    .filter((line) => Array.from(line).length > columns)
}

function hasStyle(text: string, style: keyof typeof codes, pattern: RegExp): boolean {
  const spans = text.split(codes[style]).slice(1)
  return spans.some((span) => pattern.test(span.split('\u001B')[0] ?? ''))
}

test('a plan fits 80 columns without splitting paths or commands', async ({ repository }) => {
  await lowerMtu(repository)
  const text = await runPlan(repository, 80)
  assert.equal(linesOver(80, text), [])
  assert.match(text, 'tinc/cluster/tinc-up ~1 line')
  assert.match(text, 'restart tinc@cluster')
})

test('without a terminal, a plan has at most 100 columns and no colour', async ({ repository }) => {
  await lowerMtu(repository)
  const text = await runPlan(repository)
  assert.equal(linesOver(100, text), [])
  assert.not.match(text, '\u001B')
})

test('headings and warnings are coloured, and NO_COLOR removes only the colour', async ({ repository }) => {
  await lowerMtu(repository)
  const text = await runPlan(repository, 80)
  assert.ok(hasStyle(text, 'bold', /^rollout /))
  assert.ok(hasStyle(text, 'yellow', /3 → 2/))
  assert.is(await runPlan(repository, 80, { NO_COLOR: '1' }), stripVTControlCharacters(text))
})

test('new files are green and removed files are red', async ({ repository }) => {
  await repository.write({ 'lab/services/sysctl.yaml': 'forwarding: [nodes]\n' })
  assert.ok(hasStyle(await runPlan(repository, 80), 'green', /sysctl.* new$/))
  await repository.commit({})
  await edit(repository, 'lab/services/sysctl.yaml', 'nodes', 'pve1')
  assert.ok(hasStyle(await runPlan(repository, 80), 'red', /sysctl.* removed$/))
})

test('a refusal is red and fits 80 columns', async ({ repository }) => {
  await edit(repository, 'lab/services/tinc.yaml', 'port: 655', 'port: 700')
  const text = await runPlan(repository, 80)
  assert.ok(hasStyle(text, 'red', /^not safe/))
  assert.match(text, 'deploy --accept-outage corosync tinc.cluster')
  assert.equal(linesOver(80, text), [])
})

test('a note that applies to several services or hosts appears once', async ({ repository }) => {
  await lowerMtu(repository)
  const text = (await runPlan(repository, undefined, {}, { verbose: true })).replaceAll(/\s+/g, ' ')
  assert.is(text.match(/interrupted for up to/gi)?.length, 1)
  assert.is(text.match(/connects to other hosts/g)?.length, 1)
})

test('the command that removes a file which stays in effect is not wrapped', async ({ repository }) => {
  const path = '/etc/modprobe.d/lab.conf'
  const item = (name: string, file: string) =>
    `${name}: { title: An item, hosts: [nodes], layer: monitoring, files: [${file}] }\n`
  await repository.commit({
    'lab/services/custom.yaml': item('page', '/etc/page') + item('modules', path),
    'lab/files/nodes/etc/page': 'a page\n',
    [`lab/files/nodes${path}`]: 'blacklist pcspkr\n',
  })
  await repository.write({ 'lab/services/custom.yaml': item('page', '/etc/page') })
  await rm(join(repository.folder, `lab/files/nodes${path}`))
  assert.equal(linesOver(80, await runPlan(repository, 80)), [
    `      rm ${path} && if command -v update-initramfs; then update-initramfs -u -k all; fi`,
  ])
})

test.run()
