import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { formatCliError, runCli } from '../../scripts/quorate.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'

const verbs = [
  'check',
  'render',
  'diff',
  'plan',
  'failures',
  'site',
  'next',
  'explain',
  'comment',
  'announce',
  'deploy',
  'drift',
  'status',
  'trust',
  'release',
  'replace',
  'restore-test',
  'notify',
  'peer',
  'upkeep',
  'keep',
  'demo',
  'bench',
  'init',
  'completion',
]

/** Runs a command line and returns its exit code and output. */
async function runCommandLine(...args: readonly string[]) {
  const { printed, terminal } = recordingTerminal()
  return {
    exit: await runCli(args, terminal, plainCliHooks),
    ...printed,
  }
}

test('--help lists every command and the exit codes', async () => {
  const { exit, out } = await runCommandLine('--help')
  assert.is(exit, 0)
  for (const verb of verbs) assert.match(out, new RegExp(`^  ${verb} `, 'm'))
  assert.equal(out.slice(out.indexOf('Exit codes:')).match(/\d/g)?.toSorted(), ['0', '1', '2', '3', '4', '5'])
})

for (const verb of verbs) {
  test(`${verb} --help has an example, --json and --debug`, async () => {
    const { exit, out } = await runCommandLine(verb, '--help')
    assert.is(exit, 0)
    assert.match(out, `$ quorate ${verb}`)
    assert.match(out, '--json')
    assert.match(out, '--debug')
    assert.is(out.includes('--lab <dir>'), !['announce', 'bench', 'init', 'completion'].includes(verb))
  })
}

for (const verb of ['check', 'keygen', 'set', 'edit', 'rotate']) {
  test(`secrets ${verb} --help has an example, and "secrets --help" lists the command`, async () => {
    const { exit, out } = await runCommandLine('secrets', verb, '--help')
    assert.is(exit, 0)
    for (const part of [`$ quorate secrets ${verb}`, '--json', '--debug', '--lab <dir>']) assert.match(out, part)
    assert.match((await runCommandLine('secrets', '--help')).out, new RegExp(`^  ${verb} `, 'm'))
  })
}

for (const verb of ['start', 'end']) {
  test(`maintenance ${verb} --help has an example, and the command needs a node`, async () => {
    const { exit, out } = await runCommandLine('maintenance', verb, '--help')
    assert.is(exit, 0)
    for (const part of [`$ quorate maintenance ${verb}`, '--json', '--apply', '--accept-outage'])
      assert.match(out, part)
    assert.is((await runCommandLine('maintenance', verb)).exit, 2)
  })
}

test('secrets set refuses a value on the command line, and does not print it', async () => {
  const { exit, note } = await runCommandLine('secrets', 'set', 'tinc.cluster.pve1', 'hunter2')
  assert.is(exit, 2)
  assert.match(note, 'too many arguments')
  assert.not.match(note, 'hunter2')
})

const wrong: readonly (readonly [args: readonly string[], says: string])[] = [
  [[], 'Usage: quorate'],
  [['chekc'], 'Did you mean check?'],
  [['secrets'], 'Usage: quorate secrets'],
  [['secrets', 'sett'], 'Did you mean set?'],
  [['next', 'adress'], 'Allowed choices are address, vmid, vrid, port'],
  [['explain', 'haproxi.backends'], 'did you mean "quorate explain haproxy.backends"?'],
  [['check', '--jsn'], 'Did you mean --json?'],
  [['deploy', '--no-apply'], "'--no-apply'\n(Use --help"],
  [['untrust'], "'untrust'\n(Use --help"],
  [['check', 'lab'], 'too many arguments'],
  [['plan', '--format', 'html'], 'Allowed choices are text, mermaid, json'],
  [['render', '--out'], 'argument missing'],
  [['trust', '--fingerprint'], 'argument missing'],
  [['release', '--apply'], "missing required argument 'host'"],
  [['rehearse', '--report', '/nonexistent/r.json'], 'error: --report /nonexistent/r.json cannot be written: ENOENT'],
]

for (const [args, says] of wrong) {
  test(`a usage error exits with 2 and gives the reason: quorate ${args.join(' ')}`, async () => {
    const { exit, out, note } = await runCommandLine(...args)
    assert.is(exit, 2)
    assert.is(out, '')
    assert.match(note, says)
  })
}

const failure = {
  code: 'host-unreachable',
  what: 'pve2 is gone',
  where: 'pve2',
  now: 'nothing was changed',
  next: 'bring it back',
} as const

test('a failure is printed as error, where, now and next, and keeps its exit code', () => {
  assert.equal(formatCliError(new FailureError(failure, 3), false), {
    exit: 3,
    text: 'error: pve2 is gone\n  where pve2\n  now   nothing was changed\n  next  bring it back\n',
  })
})

test('any other error is reported as a bug with exit code 4, and has a stack trace only with --debug', () => {
  const error = new TypeError('x is not a function', { cause: new Error('the disk is full') })
  const short = formatCliError(error, false)
  assert.is(short.exit, 4)
  assert.match(short.text, 'this is a bug in quorate: x is not a function')
  assert.not.match(short.text, 'command-line.test.ts')
  const long = formatCliError(error, true)
  assert.match(long.text, 'command-line.test.ts')
  assert.match(long.text, 'caused by Error: the disk is full')
})

/** Runs a script in a separate process. */
function inProcess(script: string) {
  const words = nodeTypeScriptArgs('--eval', script)
  return spawnSync(process.execPath, words, { cwd: repositoryRoot, encoding: 'utf8' })
}

const versionIn = `import { main } from './scripts/quorate.ts'\nprocess.argv = ['node', 'quorate', '--version']\n`

test('the process exits with 0 after a successful command', () => {
  assert.is(inProcess(`${versionIn}await main()`).status, 0)
})

test('an uncaught exception is reported as a bug with exit code 4', () => {
  const { status, stderr } = inProcess(`${versionIn}await main()\nsetTimeout(() => { throw new Error('too late') })`)
  assert.is(status, 4)
  assert.match(stderr, 'this is a bug in quorate: too late')
})

test.run()
