import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { asNeeded, functions, settings } from '../../../scripts/lib/deployment/host-script/as-needed.ts'
import { hostScript } from '../../../scripts/lib/deployment/host-script/host-script.ts'
import { callText } from '../../../scripts/lib/deployment/host/host-side.ts'

const definedIn = (text: string) => Array.from(text.matchAll(/^(\w+) *\(\)/gm), ([, name = '']) => name)
const verbs = [...functions.keys()].flatMap((name) => /^verb_(.+)/.exec(name)?.[1] ?? [])
const before = (verb: string) => asNeeded()(callText(verb, [], []))

test('the script is cut where a shell sees the end of each function', () => {
  assert.equal([...functions.keys()], definedIn(hostScript))
  // A piece that ended too early or too late could not be read by itself.
  const pieces = [settings, ...functions.values()].map((text) => `eval '${text.replaceAll("'", String.raw`'\''`)}'\n`)
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-s'], { input: pieces.join(''), encoding: 'utf8' })
  assert.equal({ status, stdout, stderr }, { status: 0, stdout: '', stderr: '' })
})

test('no function is called in a way that cannot be seen: by what stands between the functions, or by a name that is put together', () => {
  const outside = settings.replaceAll(/^\w+=(\$\w+)?'[^']*'$/gm, '').match(/(= )?\w+=?/g) ?? []
  assert.equal(
    outside.filter((word) => functions.has(word)),
    ['dispatch'],
  )
  // "eval {" is how Perl catches an error.
  assert.not.match(hostScript, /\beval\b(?! \{)/)
  assert.equal(
    [...new Set(hostScript.match(/^ *"\w+\$\{?\w+/gm)?.map((text) => text.trim()))],
    ['"cluster_$1', '"verb_$verb'],
  )
})

test('whatever is sent for a verb brings along every function with a long name that it speaks of', () => {
  assert.ok(verbs.length > 30)
  for (const verb of verbs) {
    const text = before(verb)
    const sent = new Set(definedIn(text))
    const spoken = text.replaceAll(/verb_(ha|cluster|moving)\b/g, '').match(/(?<![\w$])[a-z]+_\w+/g) ?? []
    const lacking = spoken.filter((word) => functions.has(word) && !sent.has(word))
    assert.equal(lacking, [], verb)
    assert.ok(sent.has(`verb_${verb}`), verb)
  }
  assert.ok(definedIn(before('cluster')).includes('cluster_restart'))
})

test('a look at a host takes less than a third of the script, and a shell is told nothing twice', () => {
  assert.ok(before('inspect').length < hostScript.length / 3)
  const next = asNeeded()
  const told = ['inspect', 'probe', 'inspect', 'note-ha', 'revert'].map((verb) => next(callText(verb, [], [])))
  assert.equal([told[2], told[4]], ['', ''])
  // A verb without a function of its own name gets all.
  assert.is(told.join('').length, hostScript.length)
})

test.run()
