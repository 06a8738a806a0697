/**
 * Work that release 23013cf3 left unfinished is completed. The files in release-23013cf3/ are what that release wrote on
 * a simulated node, by path, without its copies of the host script. Never update them.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../bench.ts'
import { renderGuestLab, newGuestConfigPaths, renderNewGuestsLab } from '../labs/guest-lab.ts'

function restoreState(bench: TestBench, name: string): Readonly<Record<string, string>> {
  const json = readFileSync(new URL(`release-23013cf3/${name}.json`, import.meta.url), 'utf8')
  const files = JSON.parse(json) as Record<string, string>
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(hostFilePath(bench, 'pve1', path)), { recursive: true })
    writeFileSync(hostFilePath(bench, 'pve1', path), text, { mode: 0o644 })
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
      assert.is(restoreState(bench, 'armed-step')['etc/page/text'], 'two\n')
      const outcome = await expectSuccess(bench.deploy(renderPage(`${text}\n`)))
      assert.match(bench.events.find((event) => event.kind === 'recovered')?.detail ?? '', /rolled back.*was armed/)
      assert.equal([readHostFile(bench, 'pve1', 'etc/page/text'), outcome.steps.length], [`${text}\n`, steps])
    }))
}

// Neither guest started. The VM had 64 GiB, and the container was protected and had a bind mount from /tnak.
test('guests that an earlier release created but could not start are started with the corrected settings', () => {
  const create = { options: { protection: true }, bindMounts: { '/films': { source: '/tank' } } }
  const lab = renderNewGuestsLab({ shop: {}, wiki: { create } })
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki', 'shop'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    const volumes = Object.entries(restoreState(bench, 'unfinished-guests')).filter(([path]) =>
      path.includes('volumes'),
    )
    const read = (path: string) => readHostFile(bench, 'pve1', path)
    for (const guest of options.uncreatedGuests) {
      mkdirSync(hostFilePath(bench, guest, 'root/.ssh'), { recursive: true })
      writeFileSync(hostFilePath(bench, guest, 'root/.ssh/authorized_keys'), read('root/.ssh/authorized_keys'))
    }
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
