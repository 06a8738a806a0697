/** `quorate diff`: what changes on which host, compared with another revision. */
import { reachChange } from './lib/analysis/reach.ts'
import { renamedText } from './lib/analysis/renamed.ts'
import { bothSides } from './lib/bundle/revisions/both-sides.ts'
import { codeChanges } from './lib/bundle/revisions/code-changes.ts'
import { diffChanges } from './lib/bundle/diff.ts'
import { sinceDeployed } from './lib/bundle/revisions/since-deployed.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { changesMarkdown } from './lib/review/markdown/changes-markdown.ts'
import { changesText } from './lib/review/text/changes-text.ts'
import { reachText } from './lib/review/text/reach-text.ts'
import { labMarks, type LabMarks } from './lib/review/markdown/lab-marks.ts'
import { labMermaid } from './lib/review/markdown/lab-mermaid.ts'
import { neverDeployedText, undeployedText } from './lib/review/text/since-deployed-text.ts'
import type { Terminal } from './cli/terminal.ts'
import type { LabOptions } from './cli/options.ts'

export interface DiffOptions extends LabOptions {
  /** The revision to compare with; without it, the merge base with the main branch. */
  readonly base?: string
  readonly format: 'text' | 'markdown' | 'mermaid' | 'json'
}

/** Prints the changes from the base to the working tree. */
export async function diff(options: DiffOptions, terminal: Terminal): Promise<Exit> {
  const { before, after, changes, base, labs, formerLab, renderers } = await bothSides(options, terminal)
  const diffs = diffChanges(before, after, changes)
  // Without the lab as it was nobody can say what is new.
  const [old, now] = labs.length === 1 || formerLab === null ? [] : [formerLab, labs[1]]
  const reach = old === undefined || now === undefined ? undefined : reachChange(old, now, renderers)
  if (options.json || options.format === 'json') {
    const since = await sinceDeployed(options.lab, base.commit)
    const code = await codeChanges(options.lab, base.commit)
    const marks = labMarks(before, after, changes)
    const document = { format: 1, lab: after.lab, base, code, changes, diffs, sinceDeployed: since, marks, reach }
    terminal.out(`${JSON.stringify(document)}\n`)
    return 0
  }
  if (old !== undefined && now !== undefined) terminal.note(renamedText(old, now))
  terminal.note(`${base.note ?? `compared with ${base.commit?.slice(0, 7)}`}\n`)
  if (options.base === undefined) {
    const since = await sinceDeployed(options.lab, base.commit)
    terminal.note(`${neverDeployedText(since)}${undeployedText(since)}`)
  }
  if (options.format === 'mermaid') {
    terminal.out(drawn(labMarks(before, after, changes)))
    return 0
  }
  if (options.format === 'markdown') terminal.out(changesMarkdown(diffs))
  else terminal.out(`${changesText(diffs, terminal)}${reach === undefined ? '' : reachText(reach)}`)
  return 0
}

function drawn(marks: LabMarks): string {
  const text = labMermaid(marks)
  if (text !== null) return text
  const what = `${marks.hosts.length} hosts are too many for a diagram`
  const next = 'use "quorate site", which draws labs of any size, or leave --format mermaid out'
  throw new FailureError(
    { code: 'too-many-hosts', what, where: '--format mermaid', now: 'nothing was printed', next },
    2,
  )
}
