import { appendFileSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createTwoFilesPatch } from 'diff'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { stringify } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import {
  parseAndValidateLab,
  maxLabFiles,
  maxLabHosts,
  type LabDefinition,
} from '../../scripts/lib/definition/definition.ts'
import { formatLabProblems, type Problem } from '../../scripts/lib/definition/problem.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { definitionRules, rendererRules } from '../renderers/mistakes/released-rules.ts'
import { withTempFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { applyHelp } from './apply-help.ts'
import {
  brokenLabNames,
  brokenLabSources,
  exampleSources,
  readExpectedReport,
  writeExpectedReport,
} from './broken-lab.ts'

const update = process.env['QUORATE_UPDATE_GOLDENS'] === '1'

const definitions = new Map<string, LabDefinition>()

function validateBrokenLab(name: string): LabDefinition {
  const definition = definitions.get(name) ?? parseAndValidateLab(brokenLabSources(name), 'lab', renderers)
  definitions.set(name, definition)
  return definition
}

for (const name of brokenLabNames) {
  test(`${name.replaceAll('-', ' ')}: the report is the expected one`, () => {
    const report = formatLabProblems(validateBrokenLab(name), { colour: false })
    if (update) writeExpectedReport(name, report)
    const expected = readExpectedReport(name)
    assert.ok(report === expected, createTwoFilesPatch(`test/errors/${name}.txt`, 'report', expected, report))
  })
}

/** A fix may reveal the lab's next mistake, but the suggestion itself must be valid. */
function isSolved(problem: Problem, before: readonly Problem[], after: readonly Problem[]): boolean {
  const growth = (matches: (each: Problem) => boolean) => after.filter(matches).length - before.filter(matches).length
  const isInvalid = ({ rule }: Problem) => /^(?:yaml-|unknown-key|wrong-|not-allowed|malformed|out-of-range)/.test(rule)
  return (
    growth(({ rule }) => rule === problem.rule) < 0 &&
    growth(({ message }) => message === problem.message) < 0 &&
    growth((each) => each.rule !== problem.rule && isInvalid(each)) <= 0
  )
}

test('applying the value or YAML that a help line suggests resolves the problem', () => {
  const results = brokenLabNames.flatMap((name) => {
    const sources = brokenLabSources(name)
    const { problems } = validateBrokenLab(name)
    return problems.flatMap((problem) =>
      applyHelp(sources, problem).map(({ suggestion, labs }) => ({
        label: `${name}: "${suggestion}" does not end ${problem.rule} at ${problem.file}:${problem.line}`,
        works: labs.some((lab) => isSolved(problem, problems, parseAndValidateLab(lab, 'lab', renderers).problems)),
      })),
    )
  })
  const failures = results.flatMap(({ label, works }) => (works ? [] : [label]))
  assert.ok(failures.length === 0, failures.join('\n'))
  assert.ok(results.length >= 40, `only ${results.length} suggestions were applied`)
})

/** The rules for mistakes that a text in test/errors/ cannot hold, or that only `quorate check` as a whole reports. */
async function listRulesOfGeneratedLabs(): Promise<readonly string[]> {
  const emptyFiles = (count: number, path: (index: number) => string) =>
    Array.from({ length: count }, (_, index) => ({ path: path(index), text: '' }))
  const unknownKeys = Array.from({ length: 101 }, (_, index) => `key${index}: 1\n`).join('')
  const problems = [
    emptyFiles(maxLabHosts + 1, (index) => `guests/g${index}.yaml`),
    emptyFiles(maxLabFiles + 1, (index) => `files/all/${index}`),
    [{ path: 'nodes/pve4.yaml', text: unknownKeys }],
  ].flatMap((added) => parseAndValidateLab([...exampleSources(), ...added], 'lab', renderers).problems)

  const unreadable = await checkEditedExample((lab) => {
    writeFileSync(join(lab, 'files/a|name'), '')
    writeFileSync(join(lab, 'files/large'), 'a'.repeat(1024 * 1024 + 1))
    writeFileSync(join(lab, 'files/binary.njk'), '\0')
    symlinkSync('nothing', join(lab, 'files/dangling'))
    symlinkSync('.', join(lab, 'files/folder'))
  })
  const longPassword = await checkEditedExample((lab) => {
    const password = `ENC[AES256_GCM,data:${Buffer.alloc(9).toString('base64')},iv:aXY=,tag:dGFn,type:str]`
    writeFileSync(join(lab, 'secrets.yaml'), stringify({ keepalived: { services: { password } } }))
  })
  const unusedAcceptance = await checkEditedExample((lab) =>
    appendFileSync(join(lab, 'lab.yaml'), 'acceptWarnings: [{ rule: no-effect, subject: dns1, reason: Known }]\n'),
  )
  const exampleValues = await checkEditedExample((lab) => {
    const node = join(lab, 'nodes/pve2.yaml')
    writeFileSync(node, readFileSync(node, 'utf8').replaceAll('203.0.113.', '198.18.0.'))
    writeFileSync(join(lab, 'files/key.asc'), 'Replace this file with a key.\n')
  })
  return [...problems, ...unreadable, ...longPassword, ...unusedAcceptance, ...exampleValues].map(({ rule }) => rule)
}

function checkEditedExample(edit: (lab: string) => void): Promise<readonly Problem[]> {
  return withTempFolder(async (folder) => {
    const lab = join(folder, 'lab')
    cpSync(join(quoratePackageRoot, 'docs/examples/demo'), lab, { recursive: true })
    edit(lab)
    const { printed, terminal } = recordingTerminal()
    await runCheckCommand({ lab, json: true }, terminal)
    return (JSON.parse(printed.out) as { problems: Problem[] }).problems
  })
}

const reportedRules = new Set([
  ...brokenLabNames.flatMap((name) => validateBrokenLab(name).problems.map(({ rule }) => rule)),
  ...(await listRulesOfGeneratedLabs()),
])

test('every validation rule has a broken lab that triggers it', () => {
  assert.equal(
    [...definitionRules].filter((rule) => !reportedRules.has(rule)),
    [],
  )
})

test('every rule that a broken lab triggers is listed as released', () => {
  assert.equal(
    [...reportedRules].filter((rule) => !definitionRules.has(rule) && !rendererRules.has(rule)),
    [],
  )
})

test.run()
