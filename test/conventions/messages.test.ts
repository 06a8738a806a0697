import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findNamesInMessage } from './message-names.ts'
import { extractStrings } from './source-strings.ts'
import { readSourceTree, type SourceFile } from './source-tree.ts'

function findNames(file: SourceFile) {
  const messages = extractStrings(file).filter((text) => text.includes(' '))
  return messages.flatMap((text) => findNamesInMessage(text).map((name) => ({ ...name, text, path: file.path })))
}

function listUnknownNames(path: string, text: string): readonly string[] {
  return [...new Set(findNames({ path, text }).flatMap(({ name, exists }) => (exists ? [] : [name])))]
}

test('every command, option, lab file and lab key that a message names exists', () => {
  const names = ['scripts', 'renderers']
    .flatMap((folder) => readSourceTree(folder, /\.(?:ts|sh|py)$/))
    // The test doubles print the messages of other programs.
    .filter(({ path }) => !path.includes('/simulator/bin/'))
    .flatMap(findNames)
  const unknown = names
    .filter(({ exists }) => !exists)
    .map(({ path, kind, name, text }) => `${path}: no ${kind} "${name}": ${text.slice(0, 160)}`)
  assert.ok(unknown.length === 0, unknown.join('\n'))
  // The patterns miss a message that is put together from pieces, so a rewrite could hide many names from them.
  for (const [kind, minimum] of Object.entries({ command: 250, option: 220, topic: 6, file: 130, key: 200 })) {
    const { length } = names.filter((name) => name.kind === kind)
    assert.ok(length >= minimum, `the search finds only ${length} names of the kind "${kind}"`)
  }
})

for (const [message, name] of [
  ['run "quorate rollback"', 'rollback'],
  ['then quorate undo HOST --apply', 'undo'],
  ['run quorate secrets delete NAME', 'secrets delete'],
  ['run quorate drift again with --apply.', 'drift --apply'],
  ['to continue, add --anyway', '--anyway'],
  ['see "quorate explain guests.backups"', 'guests.backups'],
  ['list it in services/notify.yaml', 'services/notify.yaml'],
  ['describe it in network.yaml', 'network.yaml'],
  ['set "agreeTerms: true"', 'agreeTerms'],
  ['write  maxMtu: 1500', 'maxMtu'],
  ['set "vmid" in nodes/pve1.yaml', 'vmid in nodes/NAME.yaml'],
  ['set management.login in lab.yaml', 'management.login in lab.yaml'],
] as const) {
  test(`"${name}" is reported in each language, but not in a comment`, () => {
    const literal = JSON.stringify(message)
    assert.equal(listUnknownNames('a.ts', `fail(\`\${host}: ${message}\`)`), [name])
    assert.equal(listUnknownNames('a.sh', `[ $# = 1 ] || fail ${literal}`), [name])
    assert.equal(listUnknownNames('a.py', `# It's wrong.\nfail(f${literal})`), [name])
    assert.equal(listUnknownNames('a.ts', `// ${literal}`), [])
    for (const path of ['a.sh', 'a.py']) assert.equal(listUnknownNames(path, `# ${literal}`), [])
  })
}

test('prose, values and the options of other programs are not reported', () => {
  for (const message of [
    'quorate never destroys a guest: quorate leaves it alone while the cluster is quorate again',
    'run quorate deploy and then qm set 100 --delete usb0',
    'run "ha-manager add vm:100 --state started", or write "anywhere"',
    'the IP set "blacklist" is in config.yaml; write  scsihw: lsi  under create.options',
  ])
    assert.equal(listUnknownNames('a.ts', `fail('${message}')`), [])
})

test.run()
