/** Each test follows the help of `check` for a command or a script, and then runs the result as a host would. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { recipeFiles } from '../applications/real/recipe.ts'
import { mergeSystemdUnitActions } from '../../scripts/lib/rollout/steps/merge-steps.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { createTempFolder } from '../tools/folders.ts'
import { checkLab } from './mistakes/check-lab.ts'
import { custom } from './mistakes/patches.ts'
import { buildSmallLab } from './small-lab.ts'

const folder = createTempFolder()
const execute = ([program = '', ...args]: readonly string[]) =>
  execFileSync(program, args, { cwd: folder, encoding: 'utf8', env: { ...process.env, HOME: '/me' } }).trim()

const item = (keys: string, ...more: string[]) => [custom(`app: { hosts: [n1], packages: [htop], ${keys} }`), ...more]
const source = (path: string, text = 'a\n') => `files/all${path}: ${JSON.stringify(text)}`
const check = (keys: string, ...more: string[]) => requireValidLabState(buildSmallLab(...item(keys, ...more)))

function readAdvice(keys: string, ...more: string[]): string {
  const sources = labValuesToSources(buildSmallLab(...item(keys, ...more)))
  const advice = parseAndValidateLab(sources, 'lab', renderers, { isLenient: true }).problems.map(({ help }) => help)
  assert.is(advice.length, 1, advice.join('\n'))
  return advice[0]!.replace(/.*write {2}/, '')
}

function renderCleanly(keys: string, ...more: string[]) {
  const { warnings, rendering } = check(keys, ...more)
  assert.equal(warnings, [])
  return rendering.hosts['n1']!.parts.find(({ id }) => id === 'custom.app')!
}

const typedCommands = [
  ['echo one two', 'one two'],
  ['[echo 0644 true]', '0644 true'],
  [`[printf "%s|" 'a b' "it's"]`, "a b|it's|"],
  ['[echo one, two]', 'one two'],
  ['[basename, -s .conf, app.conf]', 'app'],
  ['echo a | tr a b', 'b'],
  ['cd /usr && pwd', '/usr'],
  ['NAME=a printenv NAME', 'a'],
  ["[echo, a b, '&&', echo, c]", 'a b\nc'],
  ["[echo, a, '>/dev/null']", ''],
  ['[echo, $HOME/a, ~/b]', '/me/a /me/b'],
  ['[ls, /dev/nul*]', '/dev/null'],
  ['[sh, -c, echo, a]', 'a'],
  ['[sh, -c, echo a,b]', 'a,b'],
] as const

for (const [typed, output] of typedCommands)
  test(`the list that is offered for ${typed} does what a shell would`, () => {
    const [probe] = renderCleanly(`probe: [{ title: a, ${readAdvice(`probe: [{ title: a, run: ${typed} }]`)} }]`).probe
    assert.is(execute(probe!.run), output)
  })

test('actions and checks get the same help', () => {
  for (const start of ['onChange: [{', 'onRemove: [{', 'check: [{ title: a,'])
    assert.is(readAdvice(`${start} run: [systemctl, restart nginx] }]`), 'run: [systemctl, restart, nginx]')
})

test('correct commands that resemble these mistakes get no warning', () => {
  const commands = [
    'update-grub',
    "[sh, -c, 'a && b > /c']",
    `[sh, -c, 'echo "$1"', sh, a b]`,
    "[find, /tmp, -name, '*.old', -exec, rm, '{}', ';']",
    '[logger, the app has changed]',
    "[docker, ps, --format, '{{.Names}}']",
    "[ssh, other, a, '&&', b]",
    "[nft, 'flush table inet mine']",
  ]
  assert.equal(check(`onChange: [${commands.map((run) => `{ run: ${run} }`).join()}]`).warnings, [])
})

test('a command that is repeated as the help says runs twice', () => {
  const again = readAdvice('onChange: [{ run: [echo, a] }, { run: [echo, a] }]')
  const { acts } = renderCleanly(`onChange: [{ run: [echo, a] }, { ${again} }]`).files[0]!.onChange
  assert.equal(
    mergeSystemdUnitActions([acts]).map((act) => 'run' in act && execute(act.run)),
    ['a', 'a'],
  )
})

test('a variable works once its command has moved into a script, which is made executable', () => {
  assert.match(readAdvice("onChange: [{ run: [echo, '{{ host.name }}'] }]"), 'a script that ends in .njk')

  const script = source('/opt/greet.njk', 'echo {{ host.name }}\n')
  const keys = (entry: string) => `files: [${entry}], onChange: [{ run: /opt/greet }]`
  const fixed = keys(readAdvice(keys('/opt/greet'), script))
  const [file] = renderCleanly(fixed, script).files
  assert.equal([file!.mode, check(fixed, script).rendering.contents[file!.content]], ['0755', ['echo n1\n']])
})

test('the help for removing a Compose project gives the command that has run with real Docker', () => {
  const path = '/opt/grafana/compose.yaml'
  const advice = readAdvice(`files: [${path}], onRemove: [{ run: [docker, compose, -f, ${path}, down] }]`, source(path))
  assert.match(recipeFiles['services/custom.yaml'], `onRemove:\n    - { ${advice} }`)
  assert.equal(renderCleanly(`files: [${path}], onRemove: [{ ${advice} }]`, source(path)).onRemove.acts, [
    parse(advice),
  ])
})

test('a script from Windows keeps its bytes, and runs after the offered conversion', async () => {
  for (const text of ['#!/bin/sh\r\necho a\r\n', '#!/bin/sh\r\necho a\n']) {
    const patches = ['files: [/job]', source('/job', text)] as const
    const accepted = 'lab.yaml: { acceptWarnings: [{ rule: windows-line-endings, subject: custom, reason: A test }] }'
    assert.ok(Object.values(check(...patches, accepted).rendering.contents).some(([first]) => first === text))
    const [problem] = await checkLab(item(...patches))
    assert.match(problem?.message ?? '', 'so the script cannot start')

    const path = join(folder, 'lab/files/all/job')
    mkdirSync(join(path, '..'), { recursive: true })
    writeFileSync(path, text, { mode: 0o755 })
    execute(['sh', '-c', problem!.help.split('  ')[1]!])
    assert.equal([readFileSync(path, 'utf8'), execute([path])], ['#!/bin/sh\necho a\n', 'a'])
  }
})

test('a short item is in the layer "access", and a single name is a list', () => {
  const { rendering } = requireValidLabState(buildSmallLab(custom('tools: { hosts: all, packages: htop }')))
  const { layer, needs } = rendering.hosts['web']!.parts.find(({ id }) => id === 'custom.tools')!
  assert.equal([layer, Object.keys(needs.packages)], [5, ['htop']])
})

test.run()
