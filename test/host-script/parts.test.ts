/** The table in host-script/parts.ts matches the shell code. */
import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { fullHostShellScript, hostScriptSectionsForCommand } from '../../scripts/lib/host-script/host-script.ts'
import { alwaysSentHostScriptSections, hostScriptSectionDeclarations } from '../../scripts/lib/host-script/parts.ts'

/** From the name at the start of a line to the "}" at the end of that line, or else to the next "}" at the start of a line. */
const functionDefinition = /^(\w+)\(\) \{(?:.*\}|(?:\n.*)*?\n\}(?: 2>\S+)?)\n/gm

const captures = (text: string, pattern: RegExp) => Array.from(text.matchAll(pattern), ([, found = '']) => found)

/** Removes quoted text, except for the command substitutions in it. */
function withoutStrings(script: string): string {
  const open: string[] = []
  const code = script.replaceAll(/\\[^']|\$\(|[^]/g, (token) => {
    const inside = open.at(-1)
    const isQuoted = inside === "'" || inside === '"'
    if (token === (inside === '(' ? ')' : inside)) open.pop()
    else if (inside !== "'" && (token === '$(' || (token === '(' && inside === '('))) open.push('(')
    else if (!isQuoted && (token === "'" || token === '"')) open.push(token)
    else if (!isQuoted) return token
    return ' '
  })
  assert.equal(open, [], 'the quotes are balanced')
  return code
}

const parts = Object.entries(hostScriptSectionDeclarations).map(([name, { file, verbs = [], requires = [] }]) => ({
  name,
  text: file.text,
  verbs,
  requires,
  functions: captures(file.text, functionDefinition),
  variables: captures(withoutStrings(file.text.replaceAll(functionDefinition, '')), /(\w+)=/g),
}))

/** The other parts whose functions or top-level variables `user` names. */
function usedParts(user: (typeof parts)[number]): readonly string[] {
  const words = captures(withoutStrings(user.text), /(?<![\w$/{.-])([a-z]\w*)(?![\w=-])/g)
  // dispatch names the functions of all verbs, but runs only one.
  const calls = words.filter((word) => user.name !== 'main' || !word.startsWith('verb_'))
  const isCalled = (name: string) =>
    calls.includes(name) || (name.startsWith('cluster_') && user.text.includes('"cluster_$1"'))
  const reads = captures(user.text, /\$\{?#?(\w+)/g)
  return parts
    .filter(({ functions, variables }) => functions.some(isCalled) || variables.some((name) => reads.includes(name)))
    .map(({ name }) => name)
    .filter((name) => name !== user.name && !alwaysSentHostScriptSections.includes(name))
}

const verbPatterns = captures(
  fullHostShellScript.slice(fullHostShellScript.lastIndexOf('\n  case $verb in\n')),
  /^ {2}([a-z][a-z |*-]+)\)/gm,
)
const verbs = verbPatterns.flatMap((patterns) => patterns.split(' | '))
const functionOfVerb = (verb: string) => `verb_${/^cluster(?=-)|(?<=-)ha$/.exec(verb)?.[0] ?? verb}`
const scriptFor = (verb: string) =>
  hostScriptSectionsForCommand(verb)
    .map(({ text }) => text)
    .join('')

test('every part requires exactly the parts that it uses', () => {
  assert.equal(
    Object.fromEntries(parts.map(({ name, requires }) => [name, requires.toSorted()])),
    Object.fromEntries(parts.map((part) => [part.name, usedParts(part).toSorted()])),
  )
})

test('every verb is declared by the part that has its function', () => {
  assert.ok(verbs.length > 50)
  for (const { name, verbs: declared, functions } of parts) {
    const implemented = verbs.filter((verb) => functions.includes(functionOfVerb(verb)))
    assert.equal(declared.toSorted(), implemented.toSorted(), name)
  }
  assert.is(parts.flatMap((part) => part.verbs).length, verbs.length)
})

test('the script for a verb contains its function and every function with an underscore that it mentions', () => {
  const all = new Set(parts.flatMap(({ functions }) => functions))
  for (const verb of verbs) {
    const text = scriptFor(verb.replace('*', 'leave'))
    const sent = new Set(captures(text, functionDefinition))
    const mentioned = captures(text.replaceAll(/verb_(ha|cluster|moving)\b/g, ''), /(?<![\w$/])([a-z]+_\w+)(?![\w=])/g)
    const missing = [functionOfVerb(verb), ...mentioned].filter((word) => all.has(word) && !sent.has(word))
    assert.equal(missing, [], verb)
  }
})

test('the analysis in this file is complete: no function is defined twice, and only two calls use a variable name', () => {
  const functions = parts.flatMap((part) => part.functions)
  assert.equal([...new Set(functions)], captures(fullHostShellScript, /^(\w+) *\(\)/gm))
  // "eval {" is how Perl catches an error.
  assert.not.match(fullHostShellScript, /\beval\b(?! \{)/)
  assert.equal([...new Set(captures(fullHostShellScript, /^ *("\w+\$\{?\w+)/gm))], ['"cluster_$1', '"verb_$verb'])
})

test('a shell reads the parts of each verb without an error', () => {
  for (const verb of verbs) {
    const { status, stdout, stderr } = spawnSync('/bin/sh', ['-s'], { input: scriptFor(verb), encoding: 'utf8' })
    assert.equal({ status, stdout, stderr }, { status: 0, stdout: '', stderr: '' }, verb)
  }
})

test('a top-level variable is assigned by one part only, so a part that arrives later resets nothing', () => {
  const variables = parts.flatMap((part) => [...new Set(part.variables)])
  assert.equal(variables, [...new Set(variables)])
})

test('the frequent read-only verbs together need less than a third of the script', () => {
  const needed = new Set(['inspect', 'look', 'probe', 'lease'].flatMap(hostScriptSectionsForCommand))
  assert.ok([...needed].map(({ text }) => text).join('').length < fullHostShellScript.length / 3)
  assert.ok(scriptFor('probe').length < fullHostShellScript.length / 10)
})

test('an unknown verb gets the whole script', () =>
  assert.is(hostScriptSectionsForCommand('dance').length, parts.length))

test.run()
