/** Tests `quorate site` as a user calls it, including in a lab that contains secrets. */
import { cp, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { runSiteCommand, type SiteCommandOptions } from '../../scripts/commands/site.ts'
import { assertContract } from '../contracts/contract.ts'
import { ageLines, writeSopsText } from '../secrets/sops-writer.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'

const password = 'P0i%>~9z'
const test = suite<{ folder: string }>('site')
test.before.each(async (context) => {
  context.folder = createTempFolder()
  await cp(join(quoratePackageRoot, 'docs/examples/benchmark'), join(context.folder, 'lab'), { recursive: true })
})

async function ran(folder: string, options: Partial<SiteCommandOptions> = {}) {
  const printed = { out: '', note: '', error: '' }
  const terminal = { colour: false, columns: 100, live: false }
  const asked = { lab: join(folder, 'lab'), out: join(folder, 'site'), live: false, json: false, ...options }
  const out = (text: string) => void (printed.out += text)
  const note = (text: string) => void (printed.note += text)
  await runSiteCommand(asked, { ...terminal, out, note }).catch((error: unknown) => {
    assert.instance(error, FailureError)
    printed.error = (error as FailureError).message
  })
  return printed
}

/** Returns the contents of all files in the folder, except the lab. */
async function written(folder: string): Promise<string> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true })
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  const texts = paths.filter((path) => !path.startsWith(join(folder, 'lab'))).map((path) => readFile(path, 'utf8'))
  return (await Promise.all(texts)).join('\n')
}

/** The password in plain form, and in each encoding that a page could use. */
const forms = [password, password.replace('>', '&gt;'), encodeURIComponent(password), btoa(password)]

test('site prints the path of the front page, also with --json', async ({ folder }) => {
  assert.match(
    (await ran(folder)).note,
    /\n2 warnings in \d+ files\nwrote \d+ pages \(\d+ KiB\); open .*index\.html\n$/,
  )
  const document = JSON.parse((await ran(folder, { json: true })).out) as { index: string }
  assertContract('site', document)
  assert.match(await readFile(document.index, 'utf8'), 'three rented Proxmox VE servers')
  assert.not.match(await readFile(document.index, 'utf8'), ', revision ')
})

test('no page contains a secret, even if the age key is available', async ({ folder }) => {
  const identity = await generateIdentity()
  const key = new Uint8Array(32).fill(7)
  const age = await ageLines([await identityToRecipient(identity)], key)
  const secrets = writeSopsText([['keepalived', [['services', [['password', password]]]]]], { key, age })
  await writeFile(join(folder, 'lab/secrets.yaml'), secrets)
  const before = process.env['SOPS_AGE_KEY']
  process.env['SOPS_AGE_KEY'] = identity
  try {
    const { error, note, out } = await ran(folder)
    assert.is(error, '')
    const all = `${note}${out}${await written(folder)}`
    assert.match(all, 'secret keepalived.services.password')
    const sealed = /ENC\[AES256_GCM,data:([^,]+)/.exec(secrets)?.[1] ?? ''
    assert.ok(sealed !== '')
    for (const form of [...forms, sealed]) assert.not.ok(all.includes(form), form)
  } finally {
    if (before === undefined) delete process.env['SOPS_AGE_KEY']
    else process.env['SOPS_AGE_KEY'] = before
  }
})

test('an unencrypted secret fails the command without being printed, and the old site stays', async ({ folder }) => {
  await ran(folder)
  const old = await written(folder)
  await writeFile(join(folder, 'lab/secrets.yaml'), `keepalived: { services: { password: '${password}' } }\n`)
  const { error, note, out } = await ran(folder)
  assert.match(error, 'the lab has')
  assert.match(note, 'secret-in-clear')
  for (const form of forms) assert.not.ok(`${error}${note}${out}`.includes(form))
  assert.is(await written(folder), old)
})

test('a rollout that "plan --json" saved is shown, unless it changes nothing', async ({ folder }) => {
  const left = async (document: object) => {
    await writeFile(join(folder, 'rollout.json'), JSON.stringify({ format: 1, ...document }))
    const { error } = await ran(folder, { review: folder })
    return { error, pages: await readdir(join(folder, 'site')) }
  }
  const rollout = { format: 1, digest: '0'.repeat(64), lab: 'example', waves: [] }
  assert.not.ok((await left({ kind: 'rollout', rollout })).pages.includes('rollout.html'))
  const byHand = [{ service: 'corosync', why: 'a node joins', manual: 'pvecm add pve1' }]
  assert.ok((await left({ kind: 'rollout', rollout: { ...rollout, byHand } })).pages.includes('rollout.html'))
  const refused = await left({ kind: 'rollout', rollout: {} })
  assert.match(refused.error, 'the review cannot be read')
  assert.ok(refused.pages.includes('rollout.html'), 'the old site stays')
})

test('--live without pinned host keys fails with that reason, and writes no site', async ({ folder }) => {
  const { error } = await ran(folder, { live: true })
  assert.match(error, 'no SSH host keys are pinned')
  assert.not.ok((await readdir(folder)).includes('site'))
})

test('without --out nothing is written', async ({ folder }) => {
  const { out: _, ...nowhere } = { lab: join(folder, 'lab'), out: '', live: false, json: false }
  const { terminal } = recordingTerminal()
  await runSiteCommand(nowhere, terminal).then(
    () => assert.unreachable(),
    (error: Error) => assert.match(error.message, '--out DIR'),
  )
})

test.run()
