/** Runs the scripts from `quorate completion` in a real shell. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runCli } from '../../scripts/quorate.ts'
import type { TerminalOutput } from '../../scripts/cli/terminal.ts'
import { assertContract } from '../contracts/contract.ts'
import { aliasLine, firstLabPage, readPage } from '../docs/manual.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { plainCliHooks } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = createTempFolder()
test.before(() => {
  for (const host of ['nodes/pve1', 'nodes/pve2', 'guests/dns1']) {
    const path = join(folder, 'lab', `${host}.yaml`)
    mkdirSync(join(path, '..'), { recursive: true })
    writeFileSync(path, '')
  }
})

/** Returns the output of the command. */
async function printed(...args: readonly string[]): Promise<string> {
  let text = ''
  const out = (more: string) => void (text += more)
  const terminal: TerminalOutput = { out, note: out, colour: false, columns: 80, live: false }
  assert.is(await runCli(['completion', ...args], terminal, plainCliHooks), 0, text)
  return text
}

const scripts = { bash: await printed('bash'), zsh: await printed('zsh'), fish: await printed('fish') }

/** Returns bash's completions for the last word of a line. A trailing space starts a new word. */
function listCompletions(line: string): readonly string[] {
  const script = `${scripts.bash}
read -ra COMP_WORDS <<<"$LINE"
[[ $LINE != *' ' ]] || COMP_WORDS+=('')
COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
complete -p quorate >&2
_quorate
printf '%s\\n' "\${COMPREPLY[@]}"`
  const env = { PATH: process.env['PATH'], LINE: line }
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-c', script], { cwd: folder, env, encoding: 'utf8' })
  assert.is(status, 0, stderr)
  assert.is(stderr, 'complete -o default -F _quorate quorate\n')
  return stdout.split('\n').filter((word) => word !== '')
}

test('bash completes commands, subcommands, options, their choices and host names', () => {
  assert.equal(listCompletions('quorate dr'), ['drift'])
  assert.equal(listCompletions('quorate secrets '), ['check', 'keygen', 'set', 'generate', 'get', 'edit', 'rotate'])
  assert.equal(listCompletions('quorate secrets set --l'), ['--lab'])
  assert.equal(listCompletions('quorate check --da'), ['--daemons'])
  assert.equal(listCompletions('quorate plan --format '), ['text', 'mermaid', 'json'])
  assert.equal(listCompletions('quorate next a'), ['address'])
  assert.equal(listCompletions('quorate explain k'), ['k3s', 'keepalived'])
  assert.equal(listCompletions('quorate render --host '), ['dns1', 'pve1', 'pve2'])
  assert.equal(listCompletions('quorate deploy --apply --only pve'), ['pve1', 'pve2'])
})

test('a lab file with shell code in its name is neither offered nor executed', () => {
  for (const name of ['$(touch owned)', '`touch owned`', 'a;touch owned', 'pve3 $(touch owned)']) {
    writeFileSync(join(folder, 'lab/nodes', `${name}.yaml`), '')
  }
  assert.equal(listCompletions('quorate render --host '), ['dns1', 'pve1', 'pve2'])
  assert.not.ok(existsSync(join(folder, 'owned')))
})

test("file arguments and unknown commands are left to bash's default completion", () => {
  assert.equal(listCompletions('quorate site --out '), [])
  assert.equal(listCompletions('quorate check --lab l'), [])
  assert.equal(listCompletions('quorate nonsense x'), [])
})

test('each command is offered once, and internal commands are not offered', () => {
  const verbs = listCompletions('quorate ').filter((word) => !word.startsWith('-'))
  assert.equal(verbs, [...new Set(verbs)])
  for (const verb of ['check', 'deploy', 'completion', 'secrets']) assert.ok(verbs.includes(verb), verb)
  assert.not.ok(verbs.some((verb) => verb.endsWith('-part')))
})

test('zsh gets the same candidates as bash, and fish gets a description for each', () => {
  const shared = /_quorate_candidates\(\) \{[^]*?\n\}\n/
  assert.is(shared.exec(scripts.zsh)?.[0], shared.exec(scripts.bash)?.[0])
  assert.match(scripts.zsh, 'compdef _quorate quorate')
  assert.match(
    scripts.fish,
    "-n '__fish_use_subcommand' -f -a drift -d 'find changes made on the hosts, and what does not work'",
  )
  assert.match(scripts.fish, "-n '__fish_seen_subcommand_from plan' -l format -x -a 'text mermaid json'")
  assert.match(scripts.fish, String.raw`-d 'write the hosts\' files to a folder'`)
})

/**
 * Prints what the shell makes of $LINE after a tab. bash and zsh complete only on a terminal, which zpty provides. Each
 * shell starts in the home folder, and then changes into the lab's repository.
 */
const pressTab = (shell: string) => String.raw`zmodload zsh/zpty
zpty shell ${shell} -i
zpty -w shell 'cd my-lab'
zpty -w shell "$LINE"$'\t'
zpty -w shell exit
zpty -r shell`

for (const [shell, startupFile] of [
  ['bash', '.bashrc'],
  ['zsh', '.zshrc'],
  ['fish', '.config/fish/config.fish'],
] as const) {
  const driver = shell === 'fish' ? shell : 'zsh'
  const skipReason = spawnSync(driver, ['--version']).status === 0 ? null : `apt-get install ${driver}`
  testUnlessSkipped(skipReason, test)(`${shell} starts outside the lab, and completes the manual's alias`, () => {
    const home = createTempFolder()
    const run = (program: string, script: string, cwd: string, LINE = '') => {
      const env = { PATH: process.env['PATH'], HOME: home, TERM: 'dumb', LINE }
      const { stdout, stderr } = spawnSync(program, ['-c', script], { cwd, env, encoding: 'utf8', timeout: 30_000 })
      return stdout + stderr
    }
    // Without generated_completions, fish starts to generate them in the background.
    for (const path of [
      '.config/fish/completions',
      '.local/share/fish/generated_completions',
      'my-lab/node_modules/.bin',
    ])
      mkdirSync(join(home, path), { recursive: true })
    cpSync(join(folder, 'lab'), join(home, 'my-lab/lab'), { recursive: true })
    writeFileSync(join(home, 'script'), scripts[shell])
    const double = '#!/bin/sh\nif [ "$1" = completion ]; then cat ~/script; else echo "ran: $*."; fi\n'
    writeFileSync(join(home, 'my-lab/node_modules/.bin/quorate'), double, { mode: 0o755 })
    writeFileSync(join(home, startupFile), `alias ls='ls -l'\n${aliasLine}\n`)

    const page = readPage(firstLabPage)
    const commands = /^\$ quorate completion .*\n.*/m.exec(page)?.[0].replaceAll('$ ', '').replaceAll('bash', shell)
    const install = shell === 'fish' ? `quorate completion fish >${/~\/\.config[^`]+/.exec(page)?.[0]}` : commands
    assert.is(run('sh', `${aliasLine}\n${install}`, join(home, 'my-lab')), '')

    for (const [line, word] of [
      ['quorate secrets keyg', 'keygen'],
      ['quorate deploy --apply --only dn', 'dns1'],
    ] as const) {
      const said = run(driver, shell === 'fish' ? 'cd my-lab; complete -C $LINE' : pressTab(shell), home, line)
      assert.match(
        said,
        shell === 'fish' ? new RegExp(`^${word}\\b.*\\n$`) : `ran: ${line.slice(8).replace(/\w+$/, word)}.`,
        said,
      )
      assert.not.match(said, /not found|no such file/i)
    }
  })
}

test('the --json output matches its contract', async () => {
  const document = JSON.parse(await printed('zsh', '--json')) as { script: string }
  assertContract('completion', document)
  assert.is(document.script, scripts.zsh)
})

test.run()
