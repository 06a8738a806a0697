/**
 * `quorate failures`: shows the impact if a node, a guest or a service that provides a network (such as a VPN) fails,
 * or if two nodes fail at once.
 */
import type { Finding } from '../../renderers/renderer.ts'
import { analyzeFailureScenarios, collectFailureFixes, type FailureImpact } from '../lib/analysis/analyze-failures.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import type { LabDefinition } from '../lib/definition/definition.ts'
import type { ExitCode } from '../lib/failure.ts'
import { formatFailureAnalysis } from '../lib/review/text/failures-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { wrapLines } from '../lib/wrap-lines.ts'
import { printResult } from '../cli/print-result.ts'
import { loadLab } from '../cli/load-lab.ts'

/** Prints the failure scenarios, worst first. Throws a FailureError if the lab cannot be rendered. */
export async function runFailuresCommand(options: LabCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const { lab, rendering, definition, renderers } = await loadLab(options.lab, terminal)
  const impacts = analyzeFailureScenarios(lab, rendering, renderers)
  const formatText = () => {
    const { columns, wrapColumns } = terminal
    const suggestions = collectFailureFixes(impacts, definition.locate)
    return wrapLines(formatFailureAnalysis(impacts, suggestions, columns, wrapColumns), wrapColumns ?? Infinity)
  }
  const document = options.json && sortKeysDeep(failuresDocument(lab.name, impacts, definition))
  return printResult(terminal, document, formatText)
}

/** Builds the --json output. Format 1 uses the keys "mend" for a fix and "away" for what is down. */
function failuresDocument(lab: string, impacts: readonly FailureImpact[], definition: LabDefinition) {
  const locate = (finding: Finding) => {
    const { file, line, message, help } = definition.locate(finding)
    return { file, line, message, help }
  }
  const failed = impacts.map(({ down, fixes, restarts, ...rest }) => ({
    ...rest,
    away: down,
    restarts: restarts.map(({ fix, ...restart }) => ({ ...restart, mend: fix === null ? null : locate(fix) })),
    mends: fixes.map(locate),
  }))
  return { format: 1, lab, failures: failed }
}
