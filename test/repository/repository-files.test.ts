/** Tests the files of a new lab repository for every kind of answer to `quorate init`. */
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios, collectFailureFixes } from '../../scripts/lib/analysis/analyze-failures.ts'
import { renderLabFolder } from '../../scripts/lib/bundle/load-lab.ts'
import { collectInitAnswers, type InitCommandOptionValues } from '../../scripts/lib/repository/collect-answers.ts'
import {
  generateNewLabRepositoryFiles,
  bundledGitHubWorkflowPaths,
} from '../../scripts/lib/repository/repository-files.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { parseSopsCreationRule } from '../../scripts/lib/secrets/creation-rule.ts'
import { openYamlEditor } from '../definition/editor.ts'
import { readSourceTree } from '../conventions/source-tree.ts'
import { withTempFolder } from '../tools/folders.ts'

const trio = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24,2001:db8:2::12/64', 'pve3=192.0.2.13/24,192.0.2.254']

async function filesFor(given: Partial<InitCommandOptionValues> = {}) {
  return await generateNewLabRepositoryFiles(
    await collectInitAnswers({ node: trio, ...given }, 'lab', renderers, null),
    renderers,
  )
}

async function withFiles<Result>(
  files: Readonly<Record<string, string>>,
  look: (folder: string) => Promise<Result>,
): Promise<Result> {
  return await withTempFolder(async (folder) => {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, path)), { recursive: true })
      await writeFile(join(folder, path), text)
    }
    return await look(folder)
  })
}

const every: readonly Partial<InitCommandOptionValues>[] = ['proxmox', 'debian'].flatMap((platform) =>
  [1, 2, 3].flatMap((count) => [{}, { vpn: 'none' }].map((vpn) => ({ platform, node: trio.slice(0, count), ...vpn }))),
)

test('for each platform, node count and VPN choice, the new lab is valid and every host renders', async () => {
  for (const given of every) {
    await withFiles(await filesFor(given), async (folder) => {
      const { definition, rendering } = await renderLabFolder(join(folder, 'lab'), folder, renderers)
      assert.equal(definition.problems, [], JSON.stringify(given))
      assert.is(Object.keys(rendering?.hosts ?? {}).length, given.node?.length)
    })
  }
})

test('three nodes, or two with a quorum device, form a cluster that prefers the VPN link to the public one', async () => {
  const clusterIn = async (given: Partial<InitCommandOptionValues>) =>
    parse((await filesFor(given))['lab/services/corosync.yaml'] ?? 'null') as unknown
  const links = [
    { network: 'cluster', priority: 20 },
    { network: 'public', priority: 10 },
  ]
  const device = { host: '192.0.2.99', network: 'public' }
  assert.equal(await clusterIn({}), { cluster: 'lab', links, token: 8000, pingInterval: 200 })
  assert.equal(await clusterIn({ vpn: 'none' }), { cluster: 'lab', links: ['public'], pingInterval: 200 })
  assert.equal(await clusterIn({ node: trio.slice(1), witness: device.host }), {
    cluster: 'lab',
    links,
    device,
    pingInterval: 200,
  })
  assert.is(await clusterIn({ node: trio.slice(1) }), null)
  // corosync rejects a link that mixes IPv4 and IPv6 addresses.
  const mixed = [...trio.slice(1), 'pve4=2001:db8:4::14/64']
  assert.equal(await clusterIn({ node: mixed }), { cluster: 'lab', links: ['cluster'], token: 8000, pingInterval: 200 })
  assert.is(await clusterIn({ node: mixed, vpn: 'none' }), null)
})

test('a three-node lab tolerates the loss of any link, and a two-node lab gets no advice about rerouting', async () => {
  const witness = '192.0.2.99'
  for (const [given, services] of [
    [{}, /detours: true[^]*missed: 7/],
    [{ node: trio.slice(0, 2), witness }, null],
  ] as const) {
    const files = await filesFor(given)
    const texts = ['tinc', 'keepalived'].map((service) => files[`lab/services/${service}.yaml`]).join('')
    assert.is(services === null ? !/detours|missed/.test(texts) : services.test(texts), true, texts)
    await withFiles(files, async (folder) => {
      const { definition, rendering } = await renderLabFolder(join(folder, 'lab'), folder, renderers)
      const lines = analyzeFailureScenarios(definition.lab!, rendering!, renderers, ['line'])
      assert.is(lines.length, services === null ? 1 : 3)
      assert.equal(collectFailureFixes(lines, definition.locate).linkProblems, [])
      if (services !== null) assert.ok(lines.every(({ groups }) => groups.length === 0))
    })
  }
})

test('the cluster name is shortened to one that pvecm accepts', async () => {
  const text = (await filesFor({ name: 'servers-at-home-in-berlin' }))['lab/services/corosync.yaml'] ?? ''
  assert.is((parse(text) as { cluster: string }).cluster, 'servers-at-home')
  const dash = (await filesFor({ name: 'servers-in-ulm-too' }))['lab/services/corosync.yaml'] ?? ''
  assert.is((parse(dash) as { cluster: string }).cluster, 'servers-in-ulm')
})

test('an editor finds the schema of every lab file in the installed package, and underlines only mistakes', async () => {
  const files = await filesFor()
  const editor = openYamlEditor()
  const definitions = Object.entries(files).filter(([path]) => path.startsWith('lab/'))
  assert.ok(definitions.length > 5)
  await withFiles(files, async (folder) => {
    await mkdir(join(folder, 'node_modules/quorate'), { recursive: true })
    await cp(join(quoratePackageRoot, 'lab.schema.json'), join(folder, 'node_modules/quorate/lab.schema.json'))
    for (const [path, text] of definitions) {
      const file = relative(quoratePackageRoot, join(folder, path))
      assert.equal(await editor.underlined(file, text), [], path)
      assert.ok((await editor.underlined(file, `${text}nope: 1\n`)).length > 0, path)
    }
  })
})

test("a new lab gets all of quorate's workflows except ci.yml and nightly.yml", async () => {
  const files = await filesFor()
  const own = readSourceTree('.github').filter(({ path }) => !/\/(?:ci|nightly)\.yml$/.test(path))
  assert.equal(
    own.map(({ path }) => path),
    bundledGitHubWorkflowPaths,
  )
  for (const { path, text } of own) assert.is(files[path], text, path)
})

test('every file in .github says in its first line that it is generated', async () => {
  const files = Object.entries(await filesFor()).filter(([path]) => path.startsWith('.github/'))
  assert.ok(files.length > bundledGitHubWorkflowPaths.length)
  for (const [path, text] of files) assert.ok(text.startsWith('# Generated by '), path)
})

test('the package contains every workflow that a new lab gets', async () => {
  const { files } = JSON.parse(await readFile(join(quoratePackageRoot, 'package.json'), 'utf8')) as { files: string[] }
  const isPacked = (path: string) => files.some((entry) => path === entry || path.startsWith(`${entry}/`))
  assert.equal(
    bundledGitHubWorkflowPaths.filter((path) => !isPacked(path)),
    [],
  )
})

test('package.json pins quorate to the exact version that created the lab', async () => {
  const { version } = JSON.parse(await readFile(join(quoratePackageRoot, 'package.json'), 'utf8')) as {
    version: string
  }
  const { dependencies } = JSON.parse((await filesFor())['package.json'] ?? '') as { dependencies: object }
  assert.equal(dependencies, { quorate: `file:quorate-${version}.tgz` })
})

test('.sops.yaml lists the recipients for lab/secrets.yaml, and for no other file', async () => {
  const [anna, ben] = ['q', 'p'].map((letter) => `age1${letter.repeat(58)}`) as [string, string]
  const text = (await filesFor({ recipients: `${anna}, ${ben}` }))['.sops.yaml'] ?? ''
  assert.equal(parseSopsCreationRule(text, 'lab/secrets.yaml'), {
    recipients: [ben, anna],
    otherKeys: [],
    problem: null,
  })
  assert.match(parseSopsCreationRule(text, 'lab/other.yaml').problem ?? '', 'no rule')
  assert.equal(parseSopsCreationRule((await filesFor())['.sops.yaml'] ?? '', 'lab/secrets.yaml').recipients, [])
})

test("Dependabot updates a new lab's packages, but none of its generated workflows", async () => {
  const { updates } = parse((await filesFor())['.github/dependabot.yml'] ?? '') as {
    updates: readonly { 'package-ecosystem': string }[]
  }
  assert.equal(
    updates.map((update) => update['package-ecosystem']),
    ['npm'],
  )
})

test('the README lists the steps of the first deployment in order, with the node names', async () => {
  const readme = (await filesFor())['README.md'] ?? ''
  const steps = ['npm install', 'quorate trust pve1=SHA256', 'pve3=SHA256', '--import --server 198.51.100.11']
  const rest = [
    'quorate secrets set',
    'Commit. ',
    'quorate deploy`',
    'quorate deploy --apply',
    'first-pull-request.md',
    'operate/workflows.md',
  ]
  const places = [...steps, ...rest].map((step) => readme.indexOf(step))
  assert.not.ok(places.includes(-1), places.join())
  assert.equal(
    places,
    places.toSorted((a, b) => a - b),
  )
})

test.run()
