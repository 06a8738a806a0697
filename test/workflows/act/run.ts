/**
 * `npm run test:workflows [PATTERN …]` runs the test files of this folder, one at a time. Their workflows run under
 * nektos act, without containers. The last line of output is "N passed, N failed, N skipped".
 */
import { rmSync } from 'node:fs'
import { createMemoryFolder } from '../../memory-folder.ts'
import { launchDirectly, runSuite } from '../../runner/run-suite.ts'
import { installLab, labSubnet, type Release } from './harness/installed-labs.ts'
import { isolateCommand, requireAct, requireNamespaces } from './harness/namespaces.ts'

const releasesByFile = new Map<string, Release>([
  ['last-release.test.ts', 'last'],
  ['release-054aba69.test.ts', '0.2.0'],
  ['earlier-release.test.ts', 'earlier'],
])

const folder = createMemoryFolder('quorate-installed-')
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

await runSuite('workflows', process.argv.slice(2), (command, print, files) => {
  requireAct()
  requireNamespaces()
  installLab(folder, 'current')
  for (const [file, release] of releasesByFile) if (files.includes(file)) installLab(folder, release)
  return launchDirectly(isolateCommand(command, folder, labSubnet), print, files)
})
