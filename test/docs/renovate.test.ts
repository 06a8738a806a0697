/** Runs the real Renovate with the settings of the guide. It needs the npm registry, because Renovate is too large for package.json. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { generateImportedRepositoryFiles } from '../../scripts/lib/repository/repository-files.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'
import { readPage } from './manual.ts'

const renovateVersion = '44.121.2'

interface Dependency {
  readonly depName?: string
  readonly currentValue?: string
  readonly currentDigest?: string
  readonly datasource?: string
  readonly versioning?: string
  readonly skipReason?: string
}

interface LogRecord {
  readonly msg: string
  readonly level: number
  readonly packageFiles?: Readonly<Record<string, readonly { packageFile: string; deps: readonly Dependency[] }[]>>
}

const page = readPage('docs/guides/update-bots.md')
const [settings, mergeRule] = Array.from(
  page.matchAll(/^```json\n([^`]*)/gm),
  ([, text = '']) => JSON.parse(text) as { packageRules: object[] },
)
const guideSettings = JSON.stringify({ ...settings, packageRules: [...(settings?.packageRules ?? []), mergeRule] })

const installation = createTempFolder()
const npmArguments = [
  'install',
  '--prefix',
  installation,
  '--prefer-offline',
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
]
const isInstalled = spawnSync('npm', [...npmArguments, `renovate@${renovateVersion}`]).status === 0

function testWithRenovate(title: string, run: () => Promise<void>): void {
  if (isInstalled) test(title, run)
  else test.skip(`${title} (skipped: npm cannot install renovate ${renovateVersion})`, run)
}

/** Extraction contacts no server. Each result has its file. */
async function extract(files: Readonly<Record<string, string>>): Promise<readonly (Dependency & { file: string })[]> {
  const repository = await createTemporaryRepository()
  try {
    await repository.commit({ ...files, 'renovate.json': guideSettings })
    const home = createTempFolder()
    const program = join(installation, 'node_modules/.bin/renovate')
    const { stdout, stderr } = spawnSync(
      process.execPath,
      [program, '--platform=local', '--dry-run=extract', '--github-token-warn=false'],
      {
        cwd: repository.folder,
        env: { PATH: process.env['PATH'], HOME: home, RENOVATE_BASE_DIR: home, LOG_LEVEL: 'debug', LOG_FORMAT: 'json' },
        encoding: 'utf8',
        maxBuffer: Infinity,
      },
    )
    const records = stdout.split('\n').flatMap((line) => (line.startsWith('{') ? (JSON.parse(line) as LogRecord) : []))
    const complaints = records.filter(({ level, msg }) => level >= 40 || msg === 'Config migration necessary')
    // Renovate lags behind Node.js, and its optional RE2 needs an install script.
    assert.equal(
      complaints.filter(({ msg }) => !/Unsupported node environment|RE2/.test(msg)),
      [],
    )

    const { packageFiles } = records.find(({ msg }) => msg === 'Extracted dependencies') ?? {}
    assert.ok(packageFiles, stderr + stdout.slice(-3000))
    return Object.values(packageFiles)
      .flat()
      .flatMap(({ packageFile, deps }) => deps.map((each) => ({ ...each, file: packageFile })))
  } finally {
    await repository.remove()
  }
}

const describe = ({
  file,
  datasource,
  depName,
  currentValue,
  currentDigest,
  skipReason,
}: Dependency & { file: string }) =>
  [file, ...(skipReason === undefined ? [datasource, depName, currentValue, currentDigest] : [skipReason])]
    .join(' ')
    .trim()

const digest = `sha256:${'1a'.repeat(32)}`
const [amd64, arm64, old] = ['2b', '3c', '4d'].map((digits) => digits.repeat(32))
const k3sPath = 'lab/services/k3s.yaml'

testWithRenovate('Renovate finds the images and the k3s release, and nothing in the generated files', async () => {
  const [, env = ''] = /^# lab\/apps\/photos\/\.env\n([^`]*)/m.exec(page) ?? []
  const k3s = readFileSync(join(repositoryRoot, k3sPath), 'utf8').replace(/0{64}/, amd64!)
  const files = {
    'services/k3s.yaml': k3s.replace(/v1\.\S+/, 'v1.35.2+k3s3'),
    'apps/wiki/compose.yaml': `services:\n  web:\n    image: 'example.org/team/wiki:2.5'\n  db:\n    image: postgres:17.6@${digest}\n`,
    'apps/test/cache/docker-compose.yml': 'services:\n  cache:\n    image: valkey/valkey:8.1-alpine\n',
    'apps/photos/compose.yaml': 'services:\n  web:\n    image: ghcr.io/immich-app/immich-server:${IMMICH_VERSION}\n',
    'apps/photos/.env': `TZ=UTC\n${env}# renovate: datasource=docker depName=redis\r\nREDIS="7.4@${digest}"\r\n`,
    // Its update would not be rolled back with its data.
    'files/all/opt/old/compose.yaml': 'services:\n  web:\n    image: nginx:1.27\n',
  }
  const found = await extract(await generateImportedRepositoryFiles({ name: 'home', recipients: [], files }, 'github'))
  assert.equal(found.map(describe).toSorted(), [
    'lab/apps/photos/.env docker ghcr.io/immich-app/immich-server v2.1.0',
    `lab/apps/photos/.env docker redis 7.4 ${digest}`,
    'lab/apps/photos/compose.yaml contains-variable',
    'lab/apps/test/cache/docker-compose.yml docker valkey/valkey 8.1-alpine',
    'lab/apps/wiki/compose.yaml docker example.org/team/wiki 2.5',
    `lab/apps/wiki/compose.yaml docker postgres 17.6 ${digest}`,
    `${k3sPath} github-release-attachments k3s-io/k3s v1.35.2+k3s3 ${amd64}`,
  ])
  const versioning = found.find(({ file }) => file === k3sPath)?.versioning?.replace(/^regex:/, '') ?? ''
  assert.equal(
    { ...new RegExp(versioning).exec('v1.35.2+k3s3')?.groups },
    { major: '1', minor: '35', patch: '2', build: '3' },
  )
})

const k3sForms = {
  'on one line': `release: { version: "v1.35.2+k3s3", sha256: [${amd64}, ${arm64}] }\n`,
  'with the checksums first': `release:\r\n  sha256:\r\n    - ${amd64} # amd64\r\n    - ${arm64}\r\n  version: v1.35.2+k3s3\r\n`,
  'with an older one in comments': `release:\n  # version: v1.30.0+k3s1\n  version: v1.35.2+k3s3\n  # sha256: [${old}]\n  sha256:\n    - '${amd64}'\n`,
}
for (const [form, text] of Object.entries(k3sForms))
  testWithRenovate(`Renovate finds a k3s release ${form}`, async () => {
    const found = await extract({ [k3sPath]: text })
    assert.equal(found.map(describe), [`${k3sPath} github-release-attachments k3s-io/k3s v1.35.2+k3s3 ${amd64}`])
  })

test.run()
