/**
 * `npm run bench:daily [PATTERN …]` prints how long everyday tasks take, through the installed command and through the
 * workflows under act. A pattern selects the rows whose title contains it. With QUORATE_COMPARE=CHECKOUT, it also measures
 * that version. The hosts are simulated, but every wait is real. Run it on an idle machine.
 */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { failSuite } from '../../runner/run-suite.ts'
import { installedLabsVariable, installLabFromCheckout } from '../../workflows/act/harness/installed-labs.ts'
import { isolateCommand, requireAct, requireNamespaces } from '../../workflows/act/harness/namespaces.ts'
import { startDailyLab } from './deployed-lab.ts'
import { subnet } from './lab.ts'
import { rows } from './rows.ts'

const patterns = process.argv.slice(2)
const selected = rows.filter(({ title }) => patterns.length === 0 || patterns.some((each) => title.includes(each)))
const otherCheckout = process.env['QUORATE_COMPARE']
const versions = otherCheckout === undefined ? (['current'] as const) : (['compared', 'current'] as const)

if (process.env[installedLabsVariable] === undefined) runInNamespaces()
else await measureRows()

function runInNamespaces(): void {
  if (selected.length === 0) failSuite('no row matches', `choose from:\n${rows.map(({ title }) => title).join('\n')}`)
  if (selected.some(({ title }) => title.startsWith('act'))) requireAct()
  requireNamespaces()

  const folder = createMemoryFolder('quorate-installed-')
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  installLabFromCheckout(join(folder, 'current'), repositoryRoot)
  if (otherCheckout !== undefined) installLabFromCheckout(join(folder, 'compared'), resolve(otherCheckout))

  const command = [process.execPath, join(repositoryRoot, 'test/ts.js'), import.meta.filename, ...patterns]
  const [program = '', ...args] = isolateCommand(command, folder, subnet)
  process.exitCode = spawnSync(program, args, { stdio: 'inherit' }).status ?? 1
}

/** Rows with the same lab share its hosts. */
async function measureRows(): Promise<void> {
  const width = Math.max(...selected.map(({ title }) => title.length))

  for (const [size, group] of Map.groupBy(selected, (row) => row.size))
    for (const version of versions) {
      const lab = await startDailyLab(version, size, { hasHosts: group.some(({ needsHosts }) => needsHosts) })
      try {
        for (const { title, measure } of group)
          process.stdout.write(`${title.padEnd(width)}  ${version.padEnd(8)}  ${await measure(lab)}\n`)
      } finally {
        await lab.github.close()
      }
    }
}
