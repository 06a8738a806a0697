/** The layout of the demo's output: the lab's diagram, numbered headings, and the indented text below them. */
import type { Lab, Renderer } from '../../../renderers/renderer.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { labAsciiDiagram } from '../../lib/review/markdown/lab-ascii-diagram.ts'
import type { Paint } from '../../lib/review/text/paint.ts'
import { wrapLine } from '../../lib/wrap-lines.ts'
import type { DemoCluster } from './demo-cluster.ts'

export interface DemoContext {
  readonly folder: string
  readonly lab: string
  print(text: string): void
  readonly paint: Paint
  readonly colour: boolean
  readonly columns: number
  readonly verbose: boolean
}

/** A demo whose simulated hosts are running. */
export interface DemoRun extends DemoContext {
  readonly renderers: readonly Renderer[]
  readonly cluster: DemoCluster
}

export interface DemoOutcomes {
  readonly first: DeployOutcome
  /** Absent if the lab has nothing that the demo knows how to change. */
  readonly change?: DeployOutcome
  readonly again?: DeployOutcome
  /** Only the example lab has these two. */
  readonly application?: DeployOutcome
  readonly update?: DeployOutcome
  readonly mistake?: DeployOutcome
  /** Whether every deployment ended as the demo expects. */
  readonly isAsExpected: boolean
}

/** The width of the margin below a heading. */
export const demoIndent = 3

/** A network's list of guests is broken between its entries. */
export function printLabDiagram({ print, columns }: DemoContext, lab: Lab): void {
  for (const line of labAsciiDiagram(lab)) {
    const [first = '', ...entries] = line.split(' · ')
    const rows = [first]
    for (const entry of entries) {
      const longer = `${rows.at(-1)} · ${entry}`
      if (longer.length <= columns) rows[rows.length - 1] = longer
      else rows.push(`        ${entry}`)
    }
    print(`${rows.join('\n')}\n`)
  }
}

export function printDemoHeading({ print, paint, columns }: DemoContext, number: number, text: string): void {
  print(`\n${paint('bold', wrapLine(`${paint('cyan', String(number))}  ${text}`, columns, demoIndent))}\n`)
}

/** Prints below a heading, and wraps long lines. Their continuation lines are indented by `hanging` more spaces. */
export function printDemoText({ print, columns }: DemoContext, text: string, hanging = 0): void {
  print(indentDemoText(text).replaceAll(/^.+$/gm, (line) => wrapLine(line, columns, demoIndent + hanging)))
}

/** `edit` has the names of files, and their added and removed lines. */
export function printDemoEdit({ print, paint }: DemoContext, edit: string): void {
  const paintLine = (line: string, sign: string) => paint(sign === '+' ? 'green' : 'red', line)
  print(indentDemoText(edit.replaceAll(/(?<=^ +)([-+]).*/gm, paintLine)))
}

export function indentDemoText(text: string): string {
  return text.replace(/^(?=.)/gm, ' '.repeat(demoIndent))
}
