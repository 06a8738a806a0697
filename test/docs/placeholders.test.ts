/** The values that the manual and lab/ ask to replace are errors in a real lab, and only there. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { compareLabWithBaseRevision } from '../../scripts/lib/bundle/revisions/compare-with-base.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { findPlaceholder } from '../../scripts/lib/definition/rules/example-values.ts'
import { suiteWithRepository } from '../bundle/temporary-repository.ts'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { readPage, rentedLabPage } from './manual.ts'
import { quorate } from './typing.ts'

const test = suiteWithRepository('placeholders')

async function listErrors(folder: string): Promise<readonly Problem[]> {
  const { out } = await quorate(['check', '--json', '--lab', join(folder, 'lab')])
  return (JSON.parse(out) as { problems: Problem[] }).problems.filter(({ severity }) => severity === 'error')
}

const node = (id: number, address: string) =>
  `id: ${id}\naddresses:\n  lan: { port: eno1, address: ${address}, gateway: 192.168.1.1 }\n`
const lanLab = {
  'lab/lab.yaml': 'name: home\nplatform: debian\nmanagement: { network: lan }\n',
  'lab/networks.yaml': 'lan: { carrier: physical }\n',
  'lab/nodes/n1.yaml': node(1, '192.168.1.11/24'),
}
const [manualsKey] = /ssh-ed25519 AAAA\S+/.exec(readPage('docs/guides/guests.md'))!
const sshd = { 'lab/services/sshd.yaml': `hosts: [n1]\nkeys: { root: [${manualsKey} me@example.com] }\n` }

test('every key, ID and checksum that the manual prints is known as a placeholder', () => {
  const printed =
    /\bAAAA[\w+/]{40,}=*|(?<![\w+/])[A-Za-z\d+/]{43}=|\bage1[a-z\d]{58}|SHA256:[\w+/]{43}|\b(?:[\da-f]{2}:){31}[\da-f]{2}|(?<![\w/@.-])(?:[\da-f]{128}|[\da-f]{64}|[\da-f]{16}|(?!\d{10})[\da-f]{10})(?![\w/-])/g
  const files = [...readSourceTree('docs', /\.(?:md|yaml|njk|conf)$/), ...readSourceTree('lab', /./)]
  const values = new Set(
    [readPage('README.md'), ...files.map(({ text }) => text)].flatMap((text) => text.match(printed) ?? []),
  )

  assert.ok(values.size >= 10)
  for (const value of values) assert.ok(findPlaceholder(value, 'services/zerotier.yaml'), value)
})

test('with real addresses, lab/ has an error in each other file that its page says to change', async ({
  repository,
}) => {
  const lab = join(repository.folder, 'lab')
  cpSync(join(repositoryRoot, 'lab'), lab, { recursive: true })
  for (const id of [1, 2, 3]) {
    const path = join(lab, `nodes/pve${id}.yaml`)
    const text = readFileSync(path, 'utf8').replaceAll(/(?:198\.51\.100|203\.0\.113|192\.0\.2)\./g, `198.18.${id}.`)
    writeFileSync(path, text.replaceAll('2001:db8:', '2001:2:'))
  }

  const listed = [...readPage(rentedLabPage).matchAll(/^\| `(\S+[^/])` /gm)].map(([, path]) => `lab/${path}`)
  const errors = await listErrors(repository.folder)
  assert.equal([...new Set(errors.map(({ file }) => file))].toSorted(), listed.toSorted())
  assert.is(errors.filter(({ file }) => file.endsWith('zerotier.yaml')).length, 3)
})

test("the manual's key cannot be accepted, but the commit that replaces it can be reviewed", async ({ repository }) => {
  const accepted = 'acceptWarnings: [{ rule: placeholder, subject: sshd, reason: I like it }]\n'
  const base = await repository.commit({ ...lanLab, ...sshd, 'lab/lab.yaml': lanLab['lab/lab.yaml'] + accepted })
  const errors = await listErrors(repository.folder)
  assert.equal(
    errors.map(({ rule, line }) => [rule, line]),
    [['placeholder', 2]],
  )

  await repository.write({ 'lab/services/sshd.yaml': 'hosts: [n1]\n' })
  const quiet = { note: () => {}, colour: false }
  const { changes } = await compareLabWithBaseRevision({ lab: join(repository.folder, 'lab'), base }, quiet)
  assert.ok(changes.length > 0)
})

test("the manual's key is also found in an own file, unless it is commented out", async ({ repository }) => {
  const custom = { 'lab/services/custom.yaml': 'keys: { hosts: [n1], files: [/home/me/.ssh/authorized_keys] }\n' }
  const path = 'lab/files/n1/home/me/.ssh/authorized_keys'
  await repository.write({ ...lanLab, ...custom, [path]: `${manualsKey} me\n` })
  assert.equal(
    (await listErrors(repository.folder)).map(({ file }) => file),
    [path],
  )

  await repository.write({ [path]: `# ${manualsKey} me\n` })
  assert.equal(await listErrors(repository.folder), [])
})

test('documentation addresses and names are errors that can be accepted', async ({ repository }) => {
  const reserved = ['192.0.2.7', '2001:db8::7', 'ntp.example.org', 'Example.COM', 'ntp.home.example']
  const others = ['192.0.20.7', '2001:db80::7', 'ntp.myexample.org', 'example.com.home.internal', 'ntp.home.test']
  const time = stringify({ hosts: ['n1'], servers: [...reserved, ...others] })
  await repository.write({ ...lanLab, 'lab/services/time.yaml': time })
  const errors = await listErrors(repository.folder)
  assert.equal(
    errors.map(({ message }) => message.split(' ')[0]),
    reserved,
  )

  const acceptWarnings = errors.map(({ help }) => parse(/\{ rule: .*?\}/.exec(help)![0]) as unknown)
  await repository.write({ 'lab/lab.yaml': lanLab['lab/lab.yaml'] + stringify({ acceptWarnings }) })
  assert.equal(await listErrors(repository.folder), [])
})

test('a lab is an example only while all addresses of its nodes are for documentation', async ({ repository }) => {
  const countErrors = async (first: string, second: string) => {
    const nodes = { 'lab/nodes/n1.yaml': node(1, first), 'lab/nodes/n2.yaml': node(2, second) }
    const withoutGateways = Object.entries(nodes).map(([path, text]) => [path, text.replace(/, gateway: \S+/, '')])
    await repository.write({ ...lanLab, ...sshd, ...Object.fromEntries(withoutGateways) })
    return (await listErrors(repository.folder)).map(({ rule }) => rule).toSorted()
  }

  const both = ['documentation-address', 'placeholder']
  assert.equal(await countErrors('192.0.2.11/24', '192.0.2.12/24'), [])
  assert.equal(await countErrors('192.168.1.11/24', '192.0.2.12/24'), both)
  assert.equal(await countErrors("[192.168.1.11/24, '2001:db8::11/64']", '192.168.1.12/24'), both)
})

test('the lab that init writes for a domain of the documentation passes check', async ({ repository }) => {
  const folder = join(repository.folder, 'new')
  const { exit, said } = await quorate([
    'init',
    folder,
    '--node',
    'pve1=192.168.1.11/24',
    '--domain',
    'lab.example.com',
  ])
  assert.is(exit, 0, said)
  assert.match((await quorate(['check', '--lab', join(folder, 'lab')])).said, '; no problems, 1 accepted warning')
})

test.run()
