/** The first deployment of an imported lab changes no guest, as judged by the host script on a simulated node. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { startTestBench } from '../deployment/bench.ts'
import { isExhaustiveRun } from '../tools/cases.ts'
import { useAndClose } from '../tools/closing.ts'
import { importNodeWithGuests, nodeInterfaces, sampleGuestConfigs } from './guest-configs.ts'

for (const seed of isExhaustiveRun ? [55, 56, 57, 58, 59] : [55])
  test(`every guest is imported with "create", and a deployment has nothing to do (seed ${seed})`, async () => {
    const configs = await sampleGuestConfigs(seed, isExhaustiveRun ? 40 : 16)
    for (const folder of ['/lxc/', '/qemu-server/'])
      assert.ok(Object.keys(configs).filter((path) => path.includes(folder)).length >= 4, `few guests in ${folder}`)
    const { definition, rendering, remarks } = importNodeWithGuests({
      ...configs,
      '/etc/network/interfaces': `${nodeInterfaces}\tmtu 1400\n`,
    })
    assert.equal(definition.errors, [])
    const managed = Object.values(definition.lab?.hosts ?? {}).filter(({ guest }) => guest?.create !== undefined)
    assert.is(managed.length, Object.keys(configs).length, remarks.map(({ message }) => message).join('\n'))
    const options = { configured: true, proxmox: 'clustered' } as const
    await useAndClose(startTestBench(rendering, 20, renderers, options), async (bench) => {
      const onNode = (path: string) => join(bench.lab.folder('pve1'), path)
      for (const [path, text] of Object.entries(configs)) {
        mkdirSync(dirname(onNode(path)), { recursive: true })
        writeFileSync(onNode(path), text)
      }
      const { exit, failure } = await bench.deploy(rendering)
      assert.is(exit, 0, JSON.stringify(failure))
      const steps = bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
      assert.equal(steps, [])
      for (const [path, text] of Object.entries(configs)) assert.is(readFileSync(onNode(path), 'utf8'), text)
    })
  })

test.run()
