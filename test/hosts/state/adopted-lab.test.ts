/** A complete running lab with hand-written, equivalent files is adopted in one run, without affecting any daemon. */
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FileSyntax } from '../../../renderers/renderer.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { loadServiceRenderers } from '../../../scripts/lib/definition/load-renderers.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { quoratePackageRoot } from '../../../scripts/lib/roots.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { hostFilePath, disruptiveActions, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const isDropIn = (path: string) => /^\/etc\/systemd\/system\/.*\.d\//.test(path)

/**
 * Rewrites a file as a person might have written it: with comments, and reordered wherever the order does not matter.
 */
function reworded({ order, blocks, indents, inline, between }: FileSyntax, text: string): string {
  const lines = text.split('\n').filter((line) => !line.startsWith('# Written by'))
  const [script, rest] = lines[0]?.startsWith('#!') === true ? [lines.slice(0, 1), lines.slice(1)] : [[], lines]
  const key = rest.findIndex((line) => line.startsWith('-----BEGIN'))
  const settings = key === -1 ? rest.slice(0, -1) : rest.slice(0, key)
  const names = settings.map((line) => line.split(/[ =:]/)[0])
  const isFree = order === 'keys' && blocks !== true && new Set(names).size === names.length
  const said = (isFree ? settings.toReversed() : settings).map((line, at) => {
    const indented = indents === true && at % 2 === 0 ? `  ${line}` : line
    const spaced = between === '=' ? indented.replace(/ ?= ?/, '  =  ') : indented
    return inline === true && at === 1 && line !== '' ? `${spaced}   # why not` : spaced
  })
  return [...script, "# mine, don't touch", '', ...said, ...(key === -1 ? [''] : rest.slice(key))].join('\n')
}

function filesOn(bench: TestBench, rendering: LabRendering) {
  return Object.values(rendering.hosts).flatMap(({ host, parts }) =>
    parts.flatMap((part) => part.files.map((file) => ({ ...file, at: hostFilePath(bench, host, file.path) }))),
  )
}

/** Rewrites the existing files and returns their paths. */
function byHand(bench: TestBench, rendering: LabRendering): readonly string[] {
  const files = filesOn(bench, rendering)
  const worded = new Map(files.flatMap(({ at, syntax }) => (syntax === undefined ? [] : [[realpathSync(at), syntax]])))
  for (const [at, syntax] of worded) writeFileSync(at, reworded(syntax, readFileSync(at, 'utf8')))
  return [...worded.keys()]
}

/** The systemd InvocationID of each unit. */
function listInvocationIds(bench: TestBench, hosts: readonly string[]): readonly string[] {
  return hosts.flatMap((host) => {
    const folder = hostFilePath(bench, host, 'run/sim/units')
    return readdirSync(folder)
      .filter((unit) => !unit.startsWith('quorate-'))
      .map((unit) => `${host} ${unit} ${/^InvocationID=.*$/m.exec(readFileSync(join(folder, unit), 'utf8'))?.[0]}`)
  })
}

test('a hand-written lab is adopted without any reload or restart, and a later change reaches its hosts', async () => {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const quiet = { note: () => {}, colour: false, warnings: false }
  const lab = createMemoryFolder('quorate-adopted-lab-')
  cpSync(join(quoratePackageRoot, 'docs/examples/demo'), lab, { recursive: true })
  const render = () => renderLabOrThrow(lab, quoratePackageRoot, renderers, quiet)
  const rendering = await render()
  const hosts = Object.keys(rendering.hosts)
  const bench = await startTestBench(rendering, 6, renderers, { configured: true })
  try {
    const written = byHand(bench, rendering)
    for (const host of hosts) {
      await bench.lab.node(host).kill()
      await bench.lab.node(host).boot()
    }
    // Only quorate creates these drop-ins. Without them, an administrator starts some units manually after a boot.
    for (const { at, path } of filesOn(bench, rendering)) if (isDropIn(path)) rmSync(at)
    const texts = () => written.map((path) => readFileSync(path, 'utf8'))
    const [before, running] = [texts(), listInvocationIds(bench, hosts)]
    const outcome = await bench.deploy(rendering)
    assert.is(outcome.exit, 0, JSON.stringify([outcome.failure, outcome.edits], null, 1))
    assert.equal(disruptiveActions(bench), [])
    assert.equal(texts(), before)
    assert.equal(listInvocationIds(bench, hosts), running)
    for (const { at } of filesOn(bench, rendering)) assert.ok(existsSync(at), at)
    const { hosts: states } = await queryLabDriftStatus(rendering, [], bench.connect)
    assert.equal(
      Object.values(states).flatMap(({ drift }) => drift),
      [],
    )
    const again = await bench.deploy(rendering)
    assert.equal([again.exit, again.steps], [0, []])

    const service = join(lab, 'services/dnsmasq.yaml')
    writeFileSync(service, readFileSync(service, 'utf8').replace('lease: 48h', 'lease: 24h'))
    await expectSuccess(bench.deploy(await render()))
    for (const host of ['dns1', 'dns2']) {
      assert.match(readFileSync(hostFilePath(bench, host, '/etc/dnsmasq.conf'), 'utf8'), ',24h\n')
      const kept = readFileSync(hostFilePath(bench, host, '/var/lib/quorate/adopted/list'), 'utf8').split('\n')
      const [name = ''] = kept.find((line) => line.endsWith('\t/etc/dnsmasq.conf'))?.split('\t') ?? []
      assert.match(
        readFileSync(hostFilePath(bench, host, `/var/lib/quorate/adopted/${name}`), 'utf8'),
        "# mine, don't touch",
      )
    }
  } finally {
    await bench.close()
    rmSync(lab, { recursive: true, force: true })
  }
})

test.run()
