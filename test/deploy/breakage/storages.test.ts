/** A storage that was online before a deployment to simulated hosts is online after it, and so is a new one for backups. */
import { rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hostFilePath, readHostFile, type TestBench } from '../../deployment/bench.ts'
import { guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { assertEnding, assertRolledBack, edit, onActivation, render, scenario, type Files } from './lab.ts'

/** `exports` is by storage. The job uses the last one. */
function renderBackups(exports: Readonly<Record<string, string>> = { vault: '/dumps' }, ...files: readonly Files[]) {
  const shares = Object.entries(exports).map(
    ([id, path]) => [id, { nfs: { server: '192.0.2.8', export: path }, content: ['backup'] }] as const,
  )
  const service = { version: 9, storage: Object.fromEntries(shares), backups: { storage: shares.at(-1)?.[0] } }
  return render({ 'services/haproxy.yaml': null, 'services/proxmox.yaml': JSON.stringify(service) }, ...files)
}

const offlinePath = (bench: TestBench, id: string) => hostFilePath(bench, 'pve1', `run/sim/offline-${id}`)

/** The test double's storage is then online only while storage.cfg has this export. */
const serveOnly = (bench: TestBench, id: string, path: string) => writeFileSync(offlinePath(bench, id), `${path}\n`)

const readStorageConfig = (bench: TestBench) => readHostFile(bench, 'pve1', '/etc/pve/storage.cfg')

scenario(
  'a mistyped export is rolled back',
  async (bench) => {
    serveOnly(bench, 'vault', '/dumps')
    const outcome = await bench.deployOnce(renderBackups({ vault: '/dunps' }), {})

    assertRolledBack(outcome, /^the storage "vault" is offline on pve1$/)
    assert.match(readStorageConfig(bench), 'export /dumps')
  },
  renderBackups,
)

scenario(
  "a node's own file that takes a storage offline is rolled back",
  async (bench) => {
    const block = onActivation(
      () => serveOnly(bench, 'vault', '/nothing'),
      () => rmSync(offlinePath(bench, 'vault'), { force: true }),
    )
    assertRolledBack(await bench.deployOnce(renderBackups(undefined, edit('pve1')), block), /"vault"/)
  },
  renderBackups,
)

scenario(
  'a storage of a node that has lost power is not blamed',
  async (bench) => {
    const powerCut = onActivation(() => bench.lab.node('pve1').kill())
    const { broken = [] } = await bench.deployOnce(renderBackups(undefined, edit('pve1')), powerCut)

    const vault = broken.find(({ name }) => name === 'vault')
    assert.match(`${vault?.what}: ${vault?.next}`, /^the storage "vault" on pve1 cannot be checked: .*once the host/)
  },
  renderBackups,
)

scenario(
  'a new backup storage that is offline exits with 4 and stays, until a commit corrects it',
  async (bench) => {
    serveOnly(bench, 'attic', '/copies')
    for (const path of ['/cpies', '/copeis']) {
      const outcome = await bench.deployOnce(renderBackups({ vault: '/dumps', attic: path }), {})
      assertEnding(outcome, 4, 'storage attic down')
      assert.is(outcome.failure?.code, 'not-working')
      assert.match(readStorageConfig(bench), `export ${path}`)
    }
    assertEnding(await bench.deploy(renderBackups({ vault: '/dumps', attic: '/copies' })), 0)
  },
  renderBackups,
)

scenario(
  'a storage that was offline fails nothing, and neither does a new one that the lab lets sleep',
  async (bench) => {
    for (const id of ['vault', 'attic']) serveOnly(bench, id, '/asleep')
    assertEnding(await bench.deploy(renderBackups(undefined, edit('pve1'))), 0)

    const accepted = {
      'lab.yaml': `${guestLabYaml}acceptWarnings: [{ rule: storage-offline, subject: attic, reason: It sleeps. }]\n`,
    }
    assertEnding(await bench.deploy(renderBackups({ vault: '/dumps', attic: '/copies' }, accepted)), 0)
  },
  renderBackups,
)

scenario(
  'a recovery goes on although a new backup storage is offline',
  async (bench) => {
    serveOnly(bench, 'attic', '/asleep')
    const outcome = await bench.deployOnce(renderBackups({ vault: '/dumps', attic: '/copies' }), {
      outerCommand: 'rebuild',
    })
    assertEnding(outcome, 0)
    assert.match(outcome.warnings?.join('\n') ?? '', '"attic" is deployed, but offline on pve1')
  },
  renderBackups,
)

test.run()
