/** A guest's view is derived twice, because a host must be able to roll back alone. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { hostScriptSectionDeclarations } from '../../../scripts/lib/host-script/parts.ts'
import { createTempFolder } from '../../tools/folders.ts'
import { containerConfigs, vmConfigs } from './generated-configs.ts'

const folder = createTempFolder()
mkdirSync(join(folder, 'views'))

const programs = Object.entries(hostScriptSectionDeclarations).flatMap(([name, { file }]) =>
  name.startsWith('guest-') ? [file.text] : [],
)

const sortLines = (text: string) => text.split('\n').toSorted().join('\n')

for (const [type, arbitrary] of [
  ['lxc', containerConfigs],
  ['qemu-server', vmConfigs],
] as const) {
  test(`the description and the host script derive the same view of generated configurations in ${type}`, async () => {
    const configs = await fc.sample(arbitrary, { seed: 1, numRuns: 200 })
    mkdirSync(join(folder, type))
    for (const [index, text] of configs.entries()) writeFileSync(join(folder, type, `${index}.conf`), text)
    const input = [...programs, `awk -v folder=views "$guest_view" ./${type}/*.conf`].join('\n')
    const { status, stderr } = spawnSync('sh', ['-s'], { cwd: folder, input, encoding: 'utf8' })
    assert.is(status, 0, stderr)
    for (const [index, text] of configs.entries()) {
      const onHost = readFileSync(join(folder, 'views', `${index}.conf`), 'utf8')
      assert.fixture(sortLines(normalizeGuestConfig(text)), sortLines(onHost), text)
    }
  })
}

test.run()
