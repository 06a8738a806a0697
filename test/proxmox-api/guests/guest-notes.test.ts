/** A guest's notes, from the lab to Proxmox VE's comment lines and back. */
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { decodeDescription, formatOptionValue, viewDescription } from '../../../renderers/shared/guests/options.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { guestLabFiles, hardwareConfigPaths, renderHardwareLab } from '../../deployment/labs/guest-lab.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'

const format = (note: string) => formatOptionValue('description', note)

function load(description: string, file = 'guests/wiki.yaml') {
  const guest = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n'
  const create = `  create:\n    options:\n      description: ${description}`
  const files = {
    ...guestLabFiles,
    'guests/wiki.yaml': `${guest}create: {}\n`,
    [file]: file.startsWith('guests/') ? guest + create.slice(2) : `lxc:\n${create}`,
  }
  const sources = labValuesToSources(files)
  const { lab, problems } = parseAndValidateLab(sources, '', renderers)
  const errors = problems.filter(({ severity }) => severity === 'error').map(({ message }) => message)
  return errors.join() || format(String(lab?.hosts['wiki']?.guest?.create?.options?.['description']))
}

test('a note may be any kind of block, in a guest or in its defaults', () => {
  const body = '\n        # a  \n\n        \tb: 1%\n'
  for (const header of ['|', '|-', '|+']) assert.is(load(header + body), '# a  %0A%0A%09b%3A 1%25')
  assert.is(load(`|${body}`.replaceAll('\n', '\r\n'), 'guest-defaults.yaml'), '# a  %0A%0A%09b%3A 1%25')
  assert.is(load('>\n        a\n        b\n\n        c\n'), 'a b%0Ac')
  assert.is(load(String.raw`"\n  a\r\nb \n"`), '%20 a%0Ab')
  assert.is(load('" a b "'), 'a b')
})

test('check names a character that a note cannot have, and the limit of its size', () => {
  assert.match(load(String.raw`"a\nb\x01"`), 'contains the character U+0001')
  assert.match(load('ä'.repeat(8193)), '8192')
})

test('the view of a stored note is its line, and the text of a view gives that view again', async () => {
  const parts = [...' \t\r\n\n%#:aé\u00a0'.split(''), '😀', '%0A', '[snap]', 'memory: 1']
  const notes = fc.array(fc.constantFrom(...parts)).map((each) => each.join(''))
  const view = (note: string) => viewDescription(note.split('\n').map((line) => `#${encodeURIComponent(line)}`))
  await fc.assert(
    fc.property(notes, (note) => {
      const line = format(note)
      assert.match(line, /^(?:[!-~](?:[ -~]*[!-~])?)?$/)
      assert.equal(view(note), line === '' ? [] : [['description', line]])
      assert.is(format(decodeDescription(line)), line)
    }),
    { seed: 1, numRuns: 2000 },
  )
})

test('a note is created, is no drift, and is restored by a rollback', async () => {
  const note = '  # Café ☕  \n\n\tmemory: 1\n[snap]\n--force $(id) \\n 100% %0A\n'
  const stored = '#  # Caf%C3%A9 %E2%98%95  \n#\n#%09memory%3A 1\n#[snap]\n#--force $(id) \\n 100%25 %250A\n'
  const render = (description: string, disk = '8GiB') =>
    renderHardwareLab({ wiki: { disk, options: { description } }, shop: { disk, options: { description } } })
  const bench = await startTestBench(render(note), 20, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['wiki', 'shop'],
  })
  const onNode = (path: string) => join(bench.lab.folder('pve1'), path)
  const assertDeploys = async (target: ReturnType<typeof render>, exit: number, comments: string) => {
    bench.events.length = 0
    const outcome = await bench.deploy(target)
    assert.is(outcome.exit, exit, JSON.stringify(outcome.failure))
    for (const path of Object.values(hardwareConfigPaths))
      assert.is(readFileSync(onNode(path), 'utf8').replaceAll(/^(?!#).*\n/gm, ''), comments)
  }
  try {
    await assertDeploys(render(note), 0, stored)
    await assertDeploys(render(note), 0, stored)
    assert.equal(
      bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves : [])),
      [],
    )
    writeFileSync(onNode('run/sim/fails-to-resize'), 'no space left')
    await assertDeploys(render('a\nb', '9GiB'), 3, stored)
    rmSync(onNode('run/sim/fails-to-resize'))
    await assertDeploys(render('a\r\nb'), 0, '#a\n#b\n')
    writeFileSync(onNode('run/sim/fails-to-set'), 'got timeout')
    const failure = JSON.stringify(await bench.deploy(render('PIN 4711x\nPUK 4712x')))
    assert.match(failure, 'does not have the new setting (--description)')
    assert.not.match(failure + JSON.stringify(bench.events.filter(({ kind }) => kind !== 'planned')), /471\dx/)
  } finally {
    await bench.close()
  }
})

test('a note that Proxmox VE garbles on its way to another node is reported as that', () =>
  withTempFolder((folder) => {
    const script = `. "$1"; T=$2 G=$2 f_index=1 guest_at=x guest_tool=pct guest_id=110 own_node=pve1 guest_node=$3
    mkdir -p "$G/new"; echo "description: $4" >"$G/new/1"; : >"$T/err"
    print_guest_changes() { echo 'theirs: description|'; }
    check_applied || cat "$T/err"`
    const source = fileURLToPath(new URL('../../../scripts/lib/host-script/update-guest.sh', import.meta.url))
    const explain = (node: string, note: string) =>
      execFileSync('sh', ['-c', script, 'sh', source, folder, node, format(note)], { encoding: 'utf8' })
    assert.match(explain('pve2', 'Café'), 'forwards only ASCII to pve2: migrate it back to pve1')
    assert.match(explain('pve2', 'a: 100%C3'), 'reported success')
    assert.match(explain('pve1', 'Café'), 'reported success')
  }))

test.run()
