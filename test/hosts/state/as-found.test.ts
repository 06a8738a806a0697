/**
 * A manually configured lab after an import. The first deployment changes nothing, and later ones change only what the
 * reviewer chose.
 */
import { chmodSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { handConfiguredFiles } from '../../inventory/hand-configured-files.ts'
import { importFromFiles } from '../../inventory/import-from-files.ts'
import {
  readHostFile,
  hostFilePath,
  disruptiveActions,
  startTestBench,
  type TestBench,
} from '../../deployment/bench.ts'
import { useAndClose } from '../../tools/closing.ts'

const inventory = importFromFiles(handConfiguredFiles())
const { lab } = inventory.definition
const nodes = ['pve1', 'pve2', 'pve3']

/** Renders the lab with the services' own files in place of the as-found files that match `isOut`. */
function without(isOut: (name: string) => boolean): LabRendering {
  assert.ok(lab !== null && lab.asFound !== undefined)
  const asFound = Object.fromEntries(Object.entries(lab.asFound).filter(([name]) => !isOut(name)))
  const { rendering, findings } = renderLab({ ...lab, asFound }, renderers, {})
  assert.equal(
    findings.filter(({ severity }) => severity === 'error'),
    [],
  )
  return rendering
}

/** The systemd InvocationID of each unit. */
function listInvocationIds(bench: TestBench): readonly string[] {
  return [...nodes, 'dns1'].flatMap((host) =>
    readdirSync(hostFilePath(bench, host, 'run/sim/units'))
      .filter((unit) => !unit.startsWith('quorate-'))
      .map(
        (unit) =>
          `${host} ${unit} ${/^InvocationID=.*$/m.exec(readHostFile(bench, host, `run/sim/units/${unit}`))?.[0]}`,
      ),
  )
}

test('an imported lab is adopted without --adopt, and no file changes and no unit restarts', async () => {
  const { rendering } = inventory
  await useAndClose(startTestBench(rendering, 6, renderers, { configured: true }), async (bench) => {
    const filesOn = Object.values(rendering.hosts).flatMap(({ host, parts }) =>
      parts.flatMap((part) => part.files.map((file) => ({ host, ...file }))),
    )
    for (const { host } of Object.values(rendering.hosts)) {
      await bench.lab.node(host).kill()
      await bench.lab.node(host).boot()
    }
    const found = handConfiguredFiles()
    for (const { host, path } of filesOn) if (found[host]?.[path] === undefined) rmSync(hostFilePath(bench, host, path))
    for (const host of nodes) chmodSync(hostFilePath(bench, host, '/etc/keepalived/keepalived.conf'), 0o640)
    const theirs = filesOn.filter(({ host, path }) => existsSync(hostFilePath(bench, host, path)))
    const texts = () => theirs.map(({ host, path }) => readHostFile(bench, host, path))
    const [before, running] = [texts(), listInvocationIds(bench)]
    const outcome = await bench.deploy(rendering)
    assert.is(outcome.exit, 0, JSON.stringify([outcome.failure, outcome.edits], null, 1))
    assert.equal(disruptiveActions(bench), [])
    assert.equal(texts(), before)
    assert.equal(listInvocationIds(bench), running)

    // A hand-written configuration may be incompatible with the lab's, so all hosts switch together.
    const ours = without((name) => name.endsWith('/keepalived.conf'))
    const refused = await bench.deploy(ours)
    assert.match(refused.failure?.next ?? '', '--accept-outage keepalived.vi_10  (up to 10 s)')
    const changed = await bench.deploy(ours, { acceptOutage: ['keepalived.vi_10'] })
    assert.is(changed.exit, 0, JSON.stringify(changed.failure, null, 1))
    for (const host of nodes)
      assert.match(
        readHostFile(bench, host, '/etc/keepalived/keepalived.conf'),
        /^# Written by quorate[^]*vrrp_instance VI_10 /,
      )
  })
})

test.run()
