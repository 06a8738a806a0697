import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { collectFaultToleranceAdvice } from '../../../scripts/lib/analysis/evaluate-requirements.ts'
import { unusedAcceptanceRule } from '../../../scripts/lib/definition/accepted-warnings.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import type { Problem } from '../../../scripts/lib/definition/problem.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { checkLab } from './check-lab.ts'
import { listMistakes, type subjects } from './index.ts'
import { applyEdits, type Edits } from './mistake.ts'
import { definitionRules, rendererRules } from './released-rules.ts'

type Report = Pick<Problem, 'rule' | 'file' | 'message' | 'help'> & { readonly severity: string }

/** Defines a test for each row of the subject's tables. */
export function defineMistakeTests(subject: keyof typeof subjects): void {
  for (const { name, row } of listMistakes(subject)) {
    const [kind, mistake, text, ...fixes] = row
    const problem = kind.replace(/^acceptable /, 'error ')
    test(`${name}: ${kind} is reported with ${text}`, async () => {
      const found = problem.startsWith('advice ') ? listAdvice(mistake) : await checkLab(mistake)
      const printed = found.map((each) => `${label(each)}: ${each.message}\n  help: ${each.help}`).join('\n')
      const match = found.find((each) => label(each) === problem && hasText(each, text))
      assert.ok(match, printed)
      assert.ok(match.help.length > 5, match.help)
      if (text instanceof RegExp) assert.ok(match.file.endsWith('.yaml'), match.file)
      for (const { rule } of found)
        assert.ok(rendererRules.has(rule) || definitionRules.has(rule), `add ${rule} to released-rules.txt`)

      if (fixes.length > 0) assert.equal(withoutWatchdog(found).map(label), [problem], printed)
      for (const fix of fixes.map((each) => [each].flat()))
        assert.equal(withoutWatchdog(await checkLab([...mistake, ...fix])), [], fix.join('\n'))

      if (kind.startsWith('acceptable ')) await assertAcceptable(mistake, match, found)
    })
  }
}

/** With the entries that the help lines show, the lab passes. Without them, it can still be read as an earlier commit. */
async function assertAcceptable(mistake: Edits, { rule }: Report, found: readonly Report[]): Promise<void> {
  const ofRule = found.filter((each) => each.rule === rule)
  const entries = ofRule.map(({ help }) => /add {2}(\{ rule: .*, reason: WHY \}) {2}to the list/.exec(help)?.[1])
  assert.not.ok(entries.includes(undefined), `${rule} cannot be accepted`)

  const { acceptWarnings: earlier = [] } = applyEdits(mistake)['lab.yaml'] as { acceptWarnings?: readonly object[] }
  const list = [...earlier.map((each) => JSON.stringify(each)), ...new Set(entries)].join(', ')
  const remaining = await checkLab([...mistake, `lab.yaml: { acceptWarnings: [${list}] }`])
  const isBlocking = (each: Report) => each.severity === 'error' || [rule, unusedAcceptanceRule].includes(each.rule)
  assert.equal(remaining.filter(isBlocking), [])

  assert.ok(parseAndValidateLab(labValuesToSources(applyEdits(mistake)), 'lab', renderers, { isLenient: true }).lab)
}

function label({ severity, rule }: Report): string {
  return `${severity} ${rule}`
}

function hasText({ message, help }: Report, text: RegExp | string): boolean {
  return typeof text === 'string' ? help.includes(text) : text.test(message)
}

/** The watchdog's warning comes with HA, and has a row of its own. */
function withoutWatchdog(found: readonly Report[]): readonly Report[] {
  return found.filter(({ rule }) => rule !== 'ha-arms-watchdog')
}

/** `check` prints its optional recommendations without their rules. */
function listAdvice(edits: Edits): readonly Report[] {
  const advice = collectFaultToleranceAdvice(requireValidLabState(applyEdits(edits)).lab, [], renderers)
  return advice.map(({ rule, at, message, help }) => ({ severity: 'advice', rule, file: at.file, message, help }))
}
