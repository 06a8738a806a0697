/** `quorate init` as a user calls it. */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import { runInitCommand, type InitCommandOptions } from '../../scripts/commands/init.ts'
import { assertContract } from '../contracts/contract.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('init')

async function runInit(
  options: Partial<InitCommandOptions> & { readonly positionals: readonly string[] },
  typed: string | null,
) {
  const printed = { out: '', note: '' }
  const out = (text: string) => void (printed.out += text)
  const note = (text: string) => void (printed.note += text)
  const keyboard = Object.assign(new PassThrough(), { isTTY: typed !== null })
  keyboard.end(typed ?? '')
  const terminal = { colour: false, columns: 100, live: false, out, note }
  await runInitCommand({ node: [], json: false, ...options }, terminal, keyboard)
  return printed
}

test('init prints the next commands, and its --json output lists every written file', async ({ folder }) => {
  const [one, other] = ['one', 'other'].map((name) => join(folder, name)) as [string, string]
  const node = ['pve1=198.51.100.11/24']
  const { out } = await runInit({ positionals: [one], node }, null)
  assert.match(out, /^created \d+ files in .*\/one, a new git repository/)
  assert.match(
    out,
    /\n {2}cd \S+\/one && npm install\n {2}npx --no-install quorate check\n {2}npx --no-install quorate demo --lab lab\n.*\/one\/README\.md /,
  )
  const document = JSON.parse((await runInit({ positionals: [other], node, json: true }, null)).out) as {
    files: string[]
  }
  assertContract('init', document)
  const entries = await readdir(other, { recursive: true, withFileTypes: true })
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  const there = paths.map((path) => path.slice(other.length + 1)).filter((path) => !path.startsWith('.git/'))
  assert.equal(there.toSorted(), document.files)
})

test('init prints each gateway, and marks those that it guessed', async ({ folder }) => {
  const node = ['pve1=192.168.1.11/24', 'pve2=192.168.1.12/24,192.168.1.254']
  const { out } = await runInit({ positionals: [folder], node }, null)
  assert.match(out, /pve1: .* gateway 192\.168\.1\.1 \(guessed\)\n {2}pve2: .* gateway 192\.168\.1\.254\n/)
  assert.match(out, 'local-lvm (guessed')
  assert.match(out, /on eno1 \(guessed\), [^]*"ip link"/)
})

test('init suggests --shape lan for three nodes in one private subnet, unless they have that shape', async ({
  folder,
}) => {
  const node = [1, 2, 3].map((id) => `pve${id}=192.168.1.1${id}/24`)
  const init = async (name: string, options = {}) =>
    (await runInit({ positionals: [join(folder, name)], node, ...options }, null)).out
  assert.match(await init('vpns'), /on one LAN.*\n.*delete the new folder and run init again with --shape lan\./)
  assert.not.match(await init('lan', { shape: 'lan' }), '--shape lan')
  assert.not.match(await init('rented', { node: node.map((one) => one.replace('192.168.1', '192.0.2')) }), '--shape')
})

test('with --ci none, neither the files nor the README refer to GitHub', async ({ folder }) => {
  await runInit({ positionals: [folder], node: ['pve1=192.168.1.11/24'], ci: 'none' }, null)
  assert.not.ok((await readdir(folder)).includes('.github'))
  const readme = await readFile(join(folder, 'README.md'), 'utf8')
  assert.not.match(readme, /github|workflow/i)
  assert.match(readme, /\|\n\| review and deploy from CI or cron .*\|\n\|/)
})

test('an unknown CI system, and --server with --node, are refused', async ({ folder }) => {
  const given = { positionals: [folder], node: ['pve1=192.168.1.11/24'] }
  for (const [more, message] of [
    [{ ci: 'gitlab' }, /"gitlab" is not a supported CI system/],
    [{ server: ['127.0.0.1:1'] }, /--server reads what --node sets/],
  ] as const)
    assert.match(await runInit({ ...given, ...more }, null).then(({ out }) => out, String), message)
  assert.equal(await readdir(folder), [])
})

test('on a terminal, init asks its questions and writes the lab', async ({ folder }) => {
  const lab = join(folder, 'lab')
  const { note } = await runInit({ positionals: [lab] }, '\n\n\n\npve1=198.51.100.11/24\n\n\n')
  assert.match(note, /--import --server ADDRESS…\nname of the lab \[lab\]: /)
  assert.ok((await readdir(join(lab, 'lab/nodes'))).includes('pve1.yaml'))
})

test('init refuses a folder that is not empty', async ({ folder }) => {
  await runInit({ positionals: [join(folder, 'lab')], node: ['pve1=198.51.100.11/24'] }, null)
  let note = ''
  try {
    note = (await runInit({ positionals: [folder] }, '\n')).note
  } catch (error) {
    assert.match((error as Error).message, /already contains "lab"/)
  }
  assert.is(note, '')
})

test.run()
