/** Every warning that a command prints is also in its JSON document. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createProgressPrinter } from '../../scripts/cli/host-transport.ts'
import { printJson, redirectToStderr } from '../../scripts/cli/print-result.ts'
import { createRedactingTerminal } from '../../scripts/cli/redacting-terminal.ts'
import { runCli } from '../../scripts/quorate.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildGitLabFiles, startGitLab } from '../deployment/labs/git-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'

test("a warning about the user's SSH configuration is in the document of status and drift", () =>
  useAndClose(startGitLab(buildGitLabFiles(['n1'], '{}\n', {})), async ({ repository, hosts, lab }) => {
    const [config, identity] = [join(repository.folder, 'missing'), join(repository.folder, 'key')]
    writeFileSync(identity, hosts.privateKey, { mode: 0o600 })
    // Without a pinned key, no connection is opened.
    writeFileSync(join(lab, 'known_hosts'), '')
    const warning = `${config} (QUORATE_SSH_CONFIG) does not exist`

    process.env['QUORATE_SSH_CONFIG'] = config
    try {
      for (const command of ['status', 'drift']) {
        const { printed, terminal } = recordingTerminal()
        await runCli([command, '--json', '--lab', lab, '--identity', identity], terminal, plainCliHooks)
        assert.match(printed.note, `warning: ${warning}\n`)
        const document = JSON.parse(printed.out) as { readonly warnings?: readonly string[] }
        assert.equal(document.warnings, [warning])
        assertContract(command, document)
      }
    } finally {
      process.env['QUORATE_SSH_CONFIG'] = 'none'
    }
  }))

test('a warning about the hosts is in the document once, also if a command within the command reports it', () => {
  const { printed, terminal: plain } = recordingTerminal()
  const terminal = createRedactingTerminal(plain)
  createProgressPrinter(terminal)({ kind: 'warning', detail: 'n1 is full' })
  const inner = createProgressPrinter(redirectToStderr(terminal))
  for (const detail of ['n1 is full', 'n2 is full']) inner({ kind: 'warning', detail })
  inner({ kind: 'waiting', detail: 'n3 is busy' })
  printJson(terminal, { format: 1 })
  assert.equal(JSON.parse(printed.out), { format: 1, warnings: ['n1 is full', 'n2 is full'] })
})

test('only print-result.ts prints a warning on standard error', () => {
  const scripts = join(import.meta.dirname, '../../scripts')
  const printsWarning = (file: string) =>
    /\b(?:note|write)\(\s*[`']warning/.test(readFileSync(join(scripts, file), 'utf8'))
  assert.equal(globSync('**/*.ts', { cwd: scripts }).filter(printsWarning), ['cli/print-result.ts'])
})

test('a command keeps each warning that its text has in place', () => {
  const scripts = join(import.meta.dirname, '../../scripts')
  const read = (file: string) => readFileSync(join(scripts, file), 'utf8')
  const keepers = {
    'commands/upgrade.ts': 'commands/upgrade.ts',
    'lib/review/text/maintenance-text.ts': 'commands/maintenance.ts',
    'lib/review/text/outcome-text.ts': 'cli/deploy-lab.ts',
    'lib/review/text/power-text.ts': 'commands/shutdown.ts',
  }
  // What has stopped working has a key of its own.
  const others = ['cli/print-result.ts', 'lib/review/text/breakage-text.ts']
  const writers = globSync('**/*.ts', { cwd: scripts }).filter((file) => /[`'](?:\\n)?warning: /.test(read(file)))
  assert.equal(writers.filter((file) => !others.includes(file)).toSorted(), Object.keys(keepers))
  for (const file of Object.values(keepers)) assert.match(read(file), 'keepWarnings(terminal')
})

test.run()
