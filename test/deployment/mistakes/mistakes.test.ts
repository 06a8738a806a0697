/** Whatever a commit breaks, its revert or its correction repairs, with a plain `deploy --apply` on simulated hosts. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { writeSimulatedPackageDatabase } from '../../../scripts/lib/simulator/install-debian.ts'
import { useAndClose } from '../../tools/closing.ts'
import { startHistoryBench, type HistoryBench } from '../histories/history-bench.ts'
import { formatLabFiles, initialLab } from '../histories/lab-model.ts'
import { createTransport, runDeployer } from '../histories/run-deployer.ts'
import { runCommandLine } from '../labs/cli-lab.ts'
import { mistakes, type LabPatch, type Mistake } from './table.ts'

function merge(base: unknown, patch: unknown): unknown {
  const isMap = (value: unknown): value is Record<string, unknown> =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
  if (!isMap(base) || !isMap(patch)) return patch
  return { ...base, ...Object.fromEntries(Object.entries(patch).map(([key, value]) => [key, merge(base[key], value)])) }
}

function writeFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

function writeLab({ lab }: HistoryBench, patches: readonly LabPatch[]): void {
  const initial = Object.entries(formatLabFiles(initialLab)).map(([path, text]) => [path, JSON.parse(text) as object])
  const files = patches.reduce(merge, Object.fromEntries(initial)) as LabPatch
  rmSync(lab, { recursive: true })
  for (const [path, value] of Object.entries(files))
    if (value !== null) writeFile(join(lab, path), typeof value === 'string' ? value : `${JSON.stringify(value)}\n`)
}

async function commitAndDeploy(bench: HistoryBench, patches: readonly LabPatch[]) {
  writeLab(bench, patches)
  for (const args of [
    ['add', '-A'],
    ['-c', 'user.name=Test', '-c', 'user.email=test@example.net', 'commit', '-qm', 'Change the lab'],
  ])
    execFileSync('git', args, { cwd: dirname(bench.lab) })
  const run = await runDeployer(bench, {}, null)
  await bench.settle()
  return { ...run, printed: `${run.printed.split('\n{')[0]}\n${JSON.stringify(run.outcome?.failure)}` }
}

/** The hosts' package sources offer what the corrected lab needs. */
async function offerPackages(bench: HistoryBench, patches: readonly LabPatch[]): Promise<void> {
  writeLab(bench, patches)
  const terminal = { note: (text: string) => process.stderr.write(text), colour: false, warnings: false }
  const { hosts } = await renderLabOrThrow(bench.lab, dirname(bench.lab), renderers, terminal)
  for (const bundle of Object.values(hosts).filter(({ host }) => ['pve1', 'pve2', 'wiki', 'shop'].includes(host))) {
    const sim = join(bench.hosts.folder(bundle.host), 'run/sim')
    const installed = readdirSync(join(sim, 'dpkg'))
    writeSimulatedPackageDatabase(sim, bundle)
    for (const name of readdirSync(join(sim, 'dpkg'))) if (!installed.includes(name)) rmSync(join(sim, 'dpkg', name))
  }
}

function writeHostFiles(bench: HistoryBench, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    const [host = '', path = ''] = name.split(':')
    writeFile(join(bench.hosts.folder(host), path), text)
  }
}

async function makeMistake(bench: HistoryBench, mistake: Mistake): Promise<void> {
  const { before = {}, hostFiles = {} } = mistake
  await offerPackages(bench, [before, mistake.change(true)])
  writeHostFiles(bench, hostFiles)
  if (mistake.offlineWith !== undefined) {
    const apt = join(bench.hosts.folder('pve1'), '../.lab/bin/apt-get')
    const configs = `'${bench.hosts.folder('pve1')}'/etc/pve/nodes/*/lxc/*.conf`
    const check = `if grep -qs '${mistake.offlineWith}' ${configs}; then : >"$SIM/apt-offline"; else rm -f "$SIM/apt-offline"; fi`
    writeFileSync(
      apt,
      readFileSync(apt, 'utf8').replace(/^LISTS=/m, () => `set +f; ${check}\nLISTS=`),
    )
  }
  if (mistake.before !== undefined) {
    const first = await commitAndDeploy(bench, [before])
    assert.is(first.outcome?.exit, 0, first.printed)
  }
  const { outcome, printed } = await commitAndDeploy(bench, [before, mistake.change(false)])
  if (mistake.later !== undefined) {
    assert.is(outcome?.exit, 0, printed)
    return writeHostFiles(bench, mistake.later)
  }
  assert.ok(outcome?.exit === 3 || outcome?.exit === 4, printed)
  assert.match(outcome?.failure?.what ?? '', mistake.says, printed)
}

async function assertRepairs(bench: HistoryBench, mistake: Mistake, patches: readonly LabPatch[]): Promise<void> {
  const repair = await commitAndDeploy(bench, patches)
  assert.is(repair.outcome?.exit, 0, repair.printed)
  if (mistake.later !== undefined) assert.match(repair.printed, mistake.says)
  const again = await runDeployer(bench, {}, null)
  assert.equal([again.outcome?.exit, again.calls], [0, []], again.printed)
  const status = await runCommandLine(createTransport(bench.hosts, null).transport, `status --lab ${bench.lab}`)
  assert.is(status.exit, 0, status.printed)
}

const selection = new RegExp(process.env['QUORATE_MISTAKES'] ?? '')
for (const [title, mistake] of Object.entries(mistakes))
  for (const repair of ['revert', 'correction'] as const) {
    const name = `if ${title}, the ${repair} deploys`
    const patches = [mistake.before ?? {}, repair === 'revert' ? {} : mistake.change(true)]
    if (selection.test(name))
      test(name, () =>
        useAndClose(startHistoryBench(), async (bench) => {
          await makeMistake(bench, mistake)
          await assertRepairs(bench, mistake, patches)
        }),
      )
  }

test.run()
