/** The client's table of verbs and records (host/protocol/verbs.ts) matches the shell code. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { fullHostShellScript, hostScriptSectionsForCommand } from '../../scripts/lib/host-script/host-script.ts'
import { hostScriptSectionDeclarations } from '../../scripts/lib/host-script/parts.ts'
import type { ReplyRecordLayout } from '../../scripts/lib/hosts/protocol/records.ts'
import { hostScriptVerbs, type HostScriptVerb } from '../../scripts/lib/hosts/protocol/verbs.ts'
import { readSourceTree } from '../conventions/source-tree.ts'

const verbs = Object.entries<HostScriptVerb>(hostScriptVerbs)

/** The script calls these itself, from a systemd unit or a mount namespace. */
const internalVerbs = [
  'copied',
  'early',
  'guard',
  'holding',
  'inside',
  'installer',
  'making',
  'moving',
  'timer',
  'timer-ha',
]

/** "kind/number of fields" of the records that the client does not decode. */
const undecoded = {
  'framing, which the transport reads': ['end/0', 'refused/2'],
  'progress, for someone who runs the script by hand': ['told/3', 'trouble/1', 'undid/1', 'user/1', 'wrote/1'],
  'from an internal verb': ['rebooting/0'],
  "written to a generation's own files": ['act/3', 'file/3', 'undoes/1'],
}

/** Records that are not printed by a `record` command with a literal kind and fixed fields: the code that prints them, and the number of fields. */
const irregular: Readonly<Record<string, readonly [code: RegExp, ...fields: number[]]>> = {
  live: [/live\$TAB[^]*record "\$1" "\$3" "[^"]+" "[^"]+" "[^"]+"\n/, 4],
  written: [/record "\$1" "\$3" "[^"]+" "[^"]+" "[^"]+"\n[^]*print "written\\t/, 4],
  left: [/left \| lost\) record "\$\w+" "\$\w+" ;;/, 1],
  lost: [/left \| lost\) record "\$\w+" "\$\w+" ;;/, 1],
  installing: [/record installing \$\w+\n/, 1, 2],
  volume: [/print "volume\\t"(?: [^"]+ "\\t"){3} items/, 4],
  complaint: [/print "complaint\\t\$name\\t", encode_base64/, 2],
}

/** "kind/number of fields" of every record that this shell code prints. */
function printedRecords(script: string): readonly string[] {
  const regular = [...script.matchAll(/(?<=^ *|[;&|)] |then |else |do |\{ )record ([a-z-]+)(?=(.*))/gm)]
    .filter(([, kind]) => kind !== 'installing')
    .map(([, kind, rest = '']) => `${kind}/${countArguments(rest)}`)
  const others = Object.entries(irregular).flatMap(([kind, [code, ...counts]]) =>
    code.test(script) ? counts.map((count) => `${kind}/${count}`) : [],
  )
  return [...new Set([...regular, ...others])]
}

function countArguments(rest: string): number {
  let text = rest
  for (let previous = ''; previous !== text;)
    [previous, text] = [text, text.replace(/\$\([^()]*\)|\$\{[^{}]*\}|(?<=\$)\([^()]*\)|(?<=\()\([^()]*\)/, 'x')]
  const [command = ''] = text.replaceAll(/"[^"]*"/g, 'x').split(/[;&|>]/)
  return command.split(' ').filter((word) => word !== '').length
}

/** The numbers of fields that a layout accepts. Trailing fields that may be left out are left out together. */
function acceptedRecords(kind: string, { fields }: ReplyRecordLayout): readonly string[] {
  const decoders = Object.values(fields)
  const required = decoders.filter((decode) => decode(undefined) === undefined)
  return [...new Set([required.length, decoders.length])].map((count) => `${kind}/${count}`)
}

const scriptOf = (verb: string) =>
  hostScriptSectionsForCommand(verb)
    .map(({ text }) => text)
    .join('')

test('the client has every verb of the script, except the internal ones', () => {
  const declared = Object.values(hostScriptSectionDeclarations).flatMap((part) => part.verbs ?? [])
  const cluster = Array.from(fullHostShellScript.matchAll(/^cluster_([a-z]+)\(\)/gm), ([, name]) => `cluster-${name}`)
  const inScript = [...declared.filter((verb) => verb !== 'cluster-*'), ...cluster]
  assert.equal([...Object.keys(hostScriptVerbs), ...internalVerbs].toSorted(), inScript.toSorted())
})

test('every verb in the table has a function in client/', () => {
  const source = readSourceTree('scripts', /\/client\/[^/]+\.ts$/).map(({ text }) => text)
  const called = Array.from(
    source.join('').matchAll(/(?:callVerb|tryVerb|callPhase)\(\s*session,\s*[\w.]+,\s*'([a-z-]+)'/g),
    ([, verb = '']) => verb,
  )
  assert.equal([...new Set(called)].toSorted(), Object.keys(hostScriptVerbs).toSorted())
})

test("every record that the client expects of a verb is printed by that verb's parts, with the same number of fields", () => {
  const unprinted = verbs.flatMap(([verb, { reply }]) => {
    const printed = printedRecords(scriptOf(verb))
    const expected = Object.entries(reply).flatMap(([kind, layout]) => acceptedRecords(kind, layout))
    return expected.filter((record) => !printed.includes(record)).map((record) => `${verb}: ${record}`)
  })
  assert.equal(unprinted, [])
})

test('every record that the script prints is decoded by the client, or listed as undecoded', () => {
  const decoded = verbs.flatMap(([, { reply }]) =>
    Object.entries(reply).flatMap(([kind, layout]) => acceptedRecords(kind, layout)),
  )
  const rest = printedRecords(fullHostShellScript).filter((record) => !decoded.includes(record))
  assert.equal(rest.toSorted(), Object.values(undecoded).flat().toSorted())
})

test('the client sends the fence with every verb that checks it', () => {
  const body = (name: string) =>
    new RegExp(`^${name}\\(\\) \\{(?:\\n.*)*?\\n\\}`, 'm').exec(fullHostShellScript)?.[0] ?? ''
  const checksFence = (verb: string) =>
    /check_fence|select_generation_in_state/.test(body(`verb_${/^cluster(?=-)|(?<=-)ha$/.exec(verb)?.[0] ?? verb}`))
  const unfenced = verbs.filter(([verb, { isFenced }]) => checksFence(verb) && !isFenced)
  assert.equal(
    unfenced.map(([verb]) => verb),
    [],
  )
  assert.ok(checksFence('activate') && !checksFence('inspect'))
})

test.run()
