/** Runs the real npm against a registry on loopback that offers an unrelated package named quorate. */
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { collectInitAnswers } from '../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabRepositoryFiles } from '../../scripts/lib/repository/repository-files.ts'
import { writeNewLabRepository } from '../../scripts/lib/repository/write-repository.ts'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { documents } from '../docs/documents.ts'
import { aliasLine, readPage } from '../docs/manual.ts'
import { createTempFolder } from '../tools/folders.ts'

let root = ''
let downloads = 0
const registry = createServer(({ url, headers }, response) => {
  if (url?.endsWith('.tgz') === true) {
    downloads += 1
    return void response.end(packageTarball('99.0.0', 'unrelated'))
  }
  const dist = { tarball: `http://${headers.host}/quorate/-/quorate-99.0.0.tgz` }
  const versions = { '99.0.0': { name: 'quorate', version: '99.0.0', bin: { quorate: 'run' }, dist } }
  response.setHeader('content-type', 'application/json')
  response.end(JSON.stringify({ name: 'quorate', 'dist-tags': { latest: '99.0.0' }, versions }))
})

/** A package whose command prints `word`. */
function packageTarball(version: string, word: string): Buffer {
  const folder = join(createTempFolder(), 'package')
  mkdirSync(folder)
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'quorate', version, bin: { quorate: 'run' } }))
  writeFileSync(join(folder, 'run'), `#!/bin/sh\necho ${word}\n`, { mode: 0o755 })
  return execFileSync('tar', ['-cz', '-C', join(folder, '..'), 'package'])
}

/** Runs without a terminal and with a new home folder, as a first cron job does. */
async function shell(cwd: string, line: string): Promise<{ readonly failed: boolean; readonly said: string }> {
  const env = {
    PATH: process.env['PATH']?.replaceAll(/[^:]*node_modules\/\.bin:/g, ''),
    HOME: createTempFolder(),
    npm_config_registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`,
    npm_config_prefix: join(root, 'global'),
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  }
  downloads = 0
  return await new Promise((resolve) => {
    execFile('sh', ['-c', line], { cwd, env }, (error, out, err) =>
      resolve({ failed: error !== null, said: out + err }),
    )
  })
}

async function assertNothingIsInstalled(cwd: string, line: string): Promise<void> {
  const { failed, said } = await shell(cwd, line)
  assert.equal({ failed, downloads }, { failed: true, downloads: 0 }, `${line}\n${said}`)
  assert.match(said, 'npx canceled')
}

const answers = await collectInitAnswers({ node: ['pve1=198.51.100.11/24'] }, 'lab', renderers, null)
const labFiles = await generateNewLabRepositoryFiles(answers, renderers)

/** Matches a command that gets the name quorate from a package manager, up to that name. */
const packageCommand =
  /\b(?:npx|bunx|pnpx|(?:npm|pnpm|yarn) (?:exec|x|dlx|i|install|add|update))(?:\s+-[\w=-]*)*\s+quorate(?![\w-])/g
const documentedForm = 'npx --no-install quorate'

test.before(async () => {
  root = createTempFolder()
  await once(registry.listen(0, '127.0.0.1'), 'listening')
})
test.after(() => {
  registry.close()
})

test('the manual, messages, workflows and new labs use npx only as "npx --no-install quorate"', () => {
  const texts = [
    ...[...documents, 'lab.schema.json'].map((path) => ({ path, text: readPage(path) })),
    ...['scripts', 'renderers', 'lab', '.github'].flatMap((folder) => readSourceTree(folder)),
    ...Object.entries(labFiles).map(([path, text]) => ({ path: `new lab: ${path}`, text })),
  ]
  const found = texts.flatMap(({ path, text }) =>
    // Users do not see the comments in quorate's source.
    [...(path.endsWith('.ts') ? text.replaceAll(/^ *(?:\/\/|\/?\*).*/gm, '') : text).matchAll(packageCommand)].map(
      ([form]) => ({ path, form: form.replaceAll(/\s+/g, ' ') }),
    ),
  )
  for (const source of ['docs/', 'lab.schema.json', 'scripts/', 'renderers/', 'new lab: '])
    assert.ok(
      found.some(({ path }) => path.startsWith(source)),
      `the search finds nothing in ${source}`,
    )
  assert.equal(
    found.filter(({ form }) => form !== documentedForm),
    [],
  )
})

test('outside a lab, the documented form fails, while a plain npx runs the unrelated package', async () => {
  await assertNothingIsInstalled(root, `${documentedForm} check`)
  assert.match((await shell(root, 'npx quorate check')).said, 'unrelated')
})

test('npx runs a package that it downloaded earlier, until the folder that the changelog names is deleted', async () => {
  const [, cache = ''] = /`(~\/\.npm\/\w+)`/.exec(readPage('CHANGELOG.md')) ?? []
  assert.is(cache, '~/.npm/_npx')
  const { said } = await shell(root, `npx quorate >/dev/null; ${documentedForm}; rm -r ${cache}; ${documentedForm}`)
  assert.equal([said.match(/^unrelated$/gm)?.length, said.includes('npx canceled')], [1, true], said)
})

test("outside a lab, the manual's alias fails even if npx has downloaded the unrelated package", async () => {
  const { failed, said } = await shell(root, `npx quorate\n${aliasLine}\nquorate check`)
  assert.equal([failed, said.match(/^unrelated$/gm)?.length], [true, 1], said)
  assert.match(said, 'node_modules/.bin/quorate')
})

test('a plain npx fails in a new lab, in its subfolders, and with the settings of a checkout', async () => {
  const lab = join(root, 'not-installed')
  await writeNewLabRepository(lab, labFiles)
  await assertNothingIsInstalled(lab, 'npx quorate check')
  await assertNothingIsInstalled(join(lab, 'lab/nodes'), 'npx quorate check')
  assert.is(readFileSync(join(repositoryRoot, '.npmrc'), 'utf8'), labFiles['.npmrc'])
})

test("installing and updating keep the lab's own package", async () => {
  const lab = join(root, 'installed')
  const [, file = '', version = ''] = /file:(quorate-(.*)\.tgz)/.exec(labFiles['package.json'] ?? '') ?? []
  await writeNewLabRepository(lab, { ...labFiles, [file]: packageTarball(version, 'ours') })
  const { said } = await shell(lab, `npm install quorate && npm update && ${documentedForm}`)
  assert.equal({ downloads, last: said.trim().split('\n').at(-1) }, { downloads: 0, last: 'ours' }, said)
  assert.ok(existsSync(join(lab, 'package-lock.json')))
})

test.run()
