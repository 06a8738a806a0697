/** A manually edited file on pmxcfs. All nodes see it, and any node may have written it. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostConfigBundle, LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { useAndClose } from '../../tools/closing.ts'

const path = '/etc/pve/web.conf'

/** A rendering whose only file is the small lab's file, stored on pmxcfs and written by n1. */
function shared(body: string): LabRendering {
  const rendering = renderSmallLab({ body })
  const bundles = Object.values(rendering.hosts).map((bundle): HostConfigBundle => {
    const parts = bundle.parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({
        ...file,
        path,
        store: 'pmxcfs' as const,
        mode: '0640',
        owner: 'root:www-data',
      })),
      check: [],
    }))
    return { ...bundle, platform: 'proxmox', groups: [], parts: bundle.host === 'n1' ? parts : [] }
  })
  return { ...rendering, hosts: Object.fromEntries(bundles.map((bundle) => [bundle.host, bundle])) }
}

test('a manual edit of a file in /etc/pve is shown, and is saved when --override replaces it', () =>
  useAndClose(startTestBench(shared('one'), 20, [webRenderer], { proxmox: 'clustered' }), async (bench) => {
    const read = (host: string, place: string) => readFileSync(join(bench.lab.folder(host), place), 'utf8')
    const kept = () => bench.events.flatMap((event) => (event.kind === 'kept' ? [event.backupPath] : []))
    assert.is((await bench.deploy(shared('one'))).exit, 0)
    assert.is((await bench.deploy(shared('two'))).exit, 0)
    assert.equal(kept(), [], 'content that quorate wrote is not kept')
    writeFileSync(join(bench.lab.folder('n2'), path), 'mine\n')
    const refused = await bench.deploy(shared('three'))
    assert.is(refused.exit, 4, JSON.stringify(refused.failure))
    assert.is(refused.edits?.[0]?.hunks, '@@ -1,1 +1,1 @@\n-two\n+mine\n')
    await expectSuccess(bench.deploy(shared('three'), { override: [`n1:${path}`] }))
    assert.is(read('n2', path), 'three\n')
    assert.equal(
      kept().map((at) => read('n1', at)),
      ['mine\n'],
    )
  }))

test.run()
