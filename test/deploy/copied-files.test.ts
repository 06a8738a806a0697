/** The host script copies a vendor's files byte for byte, whatever their names and contents are. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { TestBench } from '../deployment/bench.ts'
import { renderWithCopiedFiles, type CopiedFiles } from '../deployment/labs/copied-files.ts'
import { withDeployedApps } from '../deployment/labs/app-lab.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const board = "Boards [new]/Größe & Tom's (v2), 表 #1 {a=b}~.json"
const image = (seed: number, length: number) => Buffer.from(Array.from({ length }, (_, at) => (at * seed) % 256))

const first = {
  [board]: '{}',
  '-dash/two  spaces.png': image(7, 1024 * 1024),
  '.hidden/bom.ini': '\uFEFFa=1\r\nb=2',
  'empty.txt': '',
  'page.njk': '{{ missing }}\n',
}
const second = { ...first, [board]: image(3, 300), '-dash/two  spaces.png': image(9, 500), 'new one/ä.txt': 'a' }

function assertHostHas(folder: string, files: CopiedFiles): void {
  for (const [name, content] of Object.entries(files))
    assert.ok(readFileSync(join(folder, 'opt/shop', name)).equals(Buffer.from(content)), name)
}

const deploy = (bench: TestBench, files: CopiedFiles, override: readonly string[] = []) =>
  bench.deploy(renderWithCopiedFiles(files), { override })

test('such files are created, rolled back, changed, found edited and removed', () =>
  withDeployedApps(renderWithCopiedFiles(first), async (bench, folder) => {
    assertHostHas(folder, first)
    assert.ok(readFileSync(join(folder, 'var/lib/quorate/manifest.json')).length < 20_000)

    const failed = await bench.deploy(withFailingProbe(renderWithCopiedFiles(second), 'apps.shop'))
    assert.is(failed.exit, 3, failed.failure?.what)
    assertHostHas(folder, first)
    assert.not.ok(existsSync(join(folder, 'opt/shop/new one')))

    await expectSuccess(deploy(bench, second))
    assertHostHas(folder, second)

    writeFileSync(join(folder, 'opt/shop', board), image(5, 300))
    const { failure } = await deploy(bench, first)
    assertFailure(failure, 'files-drifted', [board])
    await expectSuccess(deploy(bench, first, failure!.suggests!.override))
    assertHostHas(folder, first)

    await expectSuccess(deploy(bench, {}))
    for (const name of Object.keys(second)) assert.not.ok(existsSync(join(folder, 'opt/shop', name)), name)
  }))

test.run()
