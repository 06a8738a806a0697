/**
 * Tests detecting which version a rehearsal host has if it generated a key itself, so that there is no known value to
 * compare with.
 */
import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { buildDesiredFile } from '../../scripts/lib/hosts/state/desired-file.ts'
import {
  classifyHostFilesAsOldOrNew,
  type RenderedLabWithSecrets,
} from '../../scripts/lib/rehearsal/machines/file-states.ts'
import { generateRehearsalSecrets } from '../../scripts/lib/rehearsal/rehearsal-context.ts'
import { renderWithCopiedFiles } from '../deployment/labs/copied-files.ts'
import { renderMeshLab } from '../deployment/labs/small-lab.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder("classifying a host's files as old or new")

const lab = renderMeshLab(['n1', 'n2'], { 'tinc.mesh.n1': 'x', 'tinc.mesh.n2': 'x' })
const made = renderMeshLab(['n1', 'n2'], { 'tinc.mesh.n2': 'x' }, { keys: { n1: 'on-host' } })

function put(root: string, side: RenderedLabWithSecrets, host: string, own: string | null): void {
  for (const file of side.rendering.hosts[host]?.parts.flatMap(({ files }) => files) ?? []) {
    const isOwn = own !== null && file.path.endsWith('rsa_key.priv')
    mkdirSync(dirname(join(root, file.path)), { recursive: true })
    const { source } = buildDesiredFile(side.rendering, file, side.secrets, {}, { text: '', names: new Set() })
    writeFileSync(join(root, file.path), isOwn ? own : source)
  }
}

test('a key that the host generated counts as the revision with "keys: on-host"', async ({ folder: root }) => {
  const sides = generateRehearsalSecrets(lab, made)
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const key = privateKey.export({ type: 'pkcs1', format: 'pem' })
  const held = () => classifyHostFilesAsOldOrNew({ machine: (host) => ({ root: join(root, host) }) as never }, sides)
  for (const host of ['n1', 'n2']) put(join(root, host), sides.before, host, null)
  assert.equal(await held(), { n1: 'old', n2: 'old' })
  for (const host of ['n1', 'n2']) put(join(root, host), sides.after, host, host === 'n1' ? key : null)
  assert.equal(await held(), { n1: 'new', n2: 'new' })
})

test('a preinstalled file counts as the revision that has the same settings, ignoring comments', async ({
  folder: root,
}) => {
  const conf = '/etc/tinc/mesh/tinc.conf'
  const n1 = lab.hosts['n1']
  assert.ok(n1)
  const file = n1.parts.flatMap(({ files }) => files).find(({ path }) => path === conf)
  assert.ok(file)
  const text = (lines: string) => ({ ...lab.contents, [file.content]: [lines] })
  const parts = n1.parts.map((part) => ({
    ...part,
    files: part.files.map((each) =>
      each === file ? { ...each, syntax: { comments: '#', between: '=', order: 'lines' } as const } : each,
    ),
  }))
  const side = (lines: string) => ({ ...lab, hosts: { n1: { ...n1, parts } }, contents: text(lines) })
  const sides = generateRehearsalSecrets(side('Port = 1\n'), side('Port = 2\n'))
  put(join(root, 'n1'), sides.before, 'n1', null)
  const held = async (lines: string) => {
    writeFileSync(join(root, 'n1', conf), lines)
    return (await classifyHostFilesAsOldOrNew({ machine: (host) => ({ root: join(root, host) }) as never }, sides))[
      'n1'
    ]
  }
  assert.is(await held('# by hand\nPort = 1\n'), 'old')
  assert.is(await held('# by hand\nPort = 2\n'), 'new')
  assert.is(await held('# by hand\nPort = 3\n'), `mixed: ${conf} neither`)
})

test('binary files and large texts are compared byte by byte', async ({ folder: root }) => {
  // Both bytes would be decoded as the same replacement character.
  const render = (byte: number) =>
    renderWithCopiedFiles({ logo: Buffer.from([byte]), large: `${'a.'.repeat(500_000)}${byte}` })
  const sides = generateRehearsalSecrets(render(0xfe), render(0xff))
  for (const [side, state] of [
    [sides.before, 'old'],
    [sides.after, 'new'],
  ] as const) {
    put(root, side, 'docker', null)
    const states = await classifyHostFilesAsOldOrNew({ machine: () => ({ root }) as never }, sides)
    assert.is(states['docker'], state)
  }
})

test('a removed host counts as new if only its files marked "stays" remain', async ({ folder: root }) => {
  const kept = '/etc/tinc/mesh/tinc.conf'
  const n2 = lab.hosts['n2']
  assert.ok(n2)
  const parts = n2.parts.map((part) => ({
    ...part,
    files: part.files.map((file) => (file.path === kept ? { ...file, stays: true as const } : file)),
  }))
  const { before, after } = generateRehearsalSecrets(
    { ...lab, hosts: { ...lab.hosts, n2: { ...n2, parts } } },
    { ...lab, hosts: Object.fromEntries(Object.entries(lab.hosts).filter(([host]) => host !== 'n2')) },
  )
  const held = () =>
    classifyHostFilesAsOldOrNew({ machine: (host) => ({ root: join(root, host) }) as never }, { before, after })
  for (const host of ['n1', 'n2']) put(join(root, host), before, host, null)
  assert.equal(await held(), { n1: 'unchanged', n2: 'old' })
  for (const file of parts.flatMap(({ files }) => files)) if (file.path !== kept) rmSync(join(root, 'n2', file.path))
  assert.equal(await held(), { n1: 'unchanged', n2: 'new' })
})

test.run()
