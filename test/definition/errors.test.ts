import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createTwoFilesPatch } from 'diff'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { formatLabProblemsForTerminal } from '../../scripts/lib/definition/format-problems.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { applyHelp } from './apply-help.ts'
import { brokenLabNames, brokenLabSources, readExpectedReport, writeExpectedReport } from './broken-lab.ts'

const update = process.env['QUORATE_UPDATE_GOLDENS'] === '1'

const reports = new Map<string, string>()

function reportOf(name: string): string {
  const report =
    reports.get(name) ??
    formatLabProblemsForTerminal(parseAndValidateLab(brokenLabSources(name), 'lab', renderers), { colour: false })
  reports.set(name, report)
  return report
}

for (const name of brokenLabNames) {
  test(`${name.replaceAll('-', ' ')}: the report is the expected one`, () => {
    const report = reportOf(name)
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
    const { problems } = parseAndValidateLab(sources, 'lab', renderers)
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

test('every validation rule has a broken lab that triggers it', () => {
  const broken = new Set(
    brokenLabNames.flatMap((name) =>
      [...reportOf(name).matchAll(/^\S+:\d+:\d+ {2}(?:error|warning) {2}(\S+)$/gm)].map(([, rule]) => rule),
    ),
  )
  // The file-* rules are tested in read-sources.test.ts, because most of their cases cannot be stored in git. Password
  // length is checked when the lab is rendered.
  const isElsewhere = (rule: string) => rule.startsWith('file-') || rule === 'password-too-long'
  const unbroken = rulesInCode().filter((rule) => !broken.has(rule) && !isElsewhere(rule))
  assert.equal(unbroken, [])
})

function rulesInCode(): readonly string[] {
  const folder = join(quoratePackageRoot, 'scripts', 'lib', 'definition')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'))
  const code = files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n')
  const named = code.matchAll(/(?:errorFinding|keyErrorFinding|report)\(\s*'([a-z-]+)'|\brule: '([a-z-]+)'/g)
  return [...new Set([...named].map(([, said, kept]) => said ?? kept!))].toSorted()
}

test.run()
