/**
 * Work that an earlier release left unfinished is completed. The files in release-COMMIT/ are what that release wrote on
 * a simulated node, by path, without its copies of the host script. Never update them.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../bench.ts'
import { createTransport } from '../histories/run-deployer.ts'
import { runCommandLine } from '../labs/cli-lab.ts'
import { renderGuestLab, newGuestConfigPaths, renderNewGuestsLab } from '../labs/guest-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { renderLabSources } from '../../definition/valid-lab.ts'

function restoreState(bench: TestBench, name: string, host = 'pve1'): Readonly<Record<string, string>> {
  const json = readFileSync(new URL(`${name}.json`, import.meta.url), 'utf8')
  const files = JSON.parse(json) as Record<string, string>
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(hostFilePath(bench, host, path)), { recursive: true })
    writeFileSync(hostFilePath(bench, host, path), text, { mode: 0o644 })
  }
  return files
}

const renderPage = (text: string) =>
  renderGuestLab({
    'lab.yaml': 'name: small\nplatform: debian\nmanagement: { network: public }\n',
    'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24] }\n',
    'nodes/pve2.yaml': null,
    'guests/wiki.yaml': null,
    'services/proxmox.yaml': null,
    'services/hosts.yaml': null,
    'services/custom.yaml': 'page: { title: A page, hosts: [nodes], layer: monitoring, files: [/etc/page/text] }\n',
    'files/nodes/etc/page/text': text,
  })

// The release deployed "one", and was killed after it had activated "two".
for (const [text, steps] of [
  ['one', 0],
  ['two', 1],
] as const) {
  test(`a step that an earlier release left armed is rolled back, and then "${text}" is deployed`, () =>
    useAndClose(startTestBench(renderPage('one\n'), 20, renderers), async (bench) => {
      assert.is(restoreState(bench, 'release-23013cf3/armed-step')['etc/page/text'], 'two\n')
      const outcome = await expectSuccess(bench.deploy(renderPage(`${text}\n`)))
      assert.match(bench.events.find((event) => event.kind === 'recovered')?.detail ?? '', /rolled back.*was armed/)
      assert.equal([readHostFile(bench, 'pve1', 'etc/page/text'), outcome.steps.length], [`${text}\n`, steps])
    }))
}

// A new item ran a script that the rollback had removed, and restarted a unit that does not exist.
test('a rollback that an earlier release left stuck fails status and drift, until a plain deployment ends it', () => {
  const files = {
    'lab.yaml': 'name: small\nplatform: debian\nmanagement: { network: public }\n',
    'networks.yaml': 'public: { carrier: physical }\n',
    'nodes/n1.yaml': 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11/24 } }\n',
    'services/custom.yaml': 'page: { title: page, hosts: [n1], layer: monitoring, files: [/etc/page] }\n',
    'files/all/etc/page': 'one\n',
  }
  const sources = labValuesToSources(files)
  const lab = renderLabSources(sources)
  return useAndClose(startTestBench(lab, 20, renderers), async (bench) => {
    restoreState(bench, 'release-1726e8c3/stuck-rollback', 'n1')
    const folder = hostFilePath(bench, 'n1', 'srv/lab')
    for (const { path, text } of sources) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    const { transport } = createTransport(bench.lab, null)
    const query = async () => {
      const [status, drift] = [
        await runCommandLine(transport, `status --lab ${folder}`),
        await runCommandLine(transport, `drift --json --lab ${folder}`),
      ]
      return [status.exit, drift.exit, /"stuckRollback": ".*ngnix/.test(drift.printed)]
    }
    assert.equal(await query(), [4, 4, true])
    const { warnings = [] } = await expectSuccess(bench.deploy(lab))
    assert.match(warnings.join(), /n1 has rolled back a step of an earlier run, but .*etc\/setup/)
    assert.equal(await query(), [0, 0, false])
  })
})

// Neither guest started. The VM had 64 GiB, and the container was protected and had a bind mount from /tnak.
test('guests that an earlier release created but could not start are started with the corrected settings', () => {
  const create = { options: { protection: true }, bindMounts: { '/films': { source: '/tank' } } }
  const lab = renderNewGuestsLab({ shop: {}, wiki: { create } })
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki', 'shop'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    const volumes = Object.entries(restoreState(bench, 'release-23013cf3/unfinished-guests')).filter(([path]) =>
      path.includes('volumes'),
    )
    const read = (path: string) => readHostFile(bench, 'pve1', path)
    for (const guest of options.uncreatedGuests) {
      mkdirSync(hostFilePath(bench, guest, 'root/.ssh'), { recursive: true })
      writeFileSync(hostFilePath(bench, guest, 'root/.ssh/authorized_keys'), read('root/.ssh/authorized_keys'))
    }
    mkdirSync(hostFilePath(bench, 'pve1', 'tank'))
    await expectSuccess(bench.deploy(lab))
    assert.match(read(newGuestConfigPaths.shop), 'memory: 2048\n')
    assert.equal(read(newGuestConfigPaths.wiki).match(/^(?:mp\d|protection):.*/gm), [
      'mp1: /tank,mp=/films',
      'protection: 1',
    ])
    assert.equal(
      [110, 120].map((vmid) => read(`etc/pve/quorate/guests/${vmid}`)),
      ['made wiki\n', 'made shop\n'],
    )
    assert.equal(
      volumes.map(([path, token]) => read(path) === token),
      [true, true],
    )
  })
})

test.run()
