/** Warns about the YAML and JSON files in files/ and apps/ that do not parse. */
import { warningFinding, type Finding } from '../../../renderers/renderer.ts'
import { fileSyntaxRule, findSyntaxProblem, type SyntaxProblem } from '../../../renderers/shared/formats/file-syntax.ts'
import type { LocatableFile, ParsedLabFiles } from './parse-lab-files.ts'
import { isCopiedToHosts } from './read-sources.ts'

/** The revision that a lab is compared with shares most of its files. */
const problemsByFile = new WeakMap<LocatableFile, SyntaxProblem | null>()

/**
 * Only a warning, because the file's program may expand templates before it parses the text. A file for which `reported`
 * has a YAML error, such as a Compose file, is left out.
 */
export function findUnparsableFiles({ byPath }: ParsedLabFiles, reported: readonly Finding[]): readonly Finding[] {
  const known = new Set(reported.filter(({ rule }) => rule.startsWith('yaml-')).map(({ at }) => at.file))
  const findings: Finding[] = []
  for (const [path, file] of byPath) {
    if (!isCopiedToHosts(path) || known.has(path)) continue
    const problem = problemsByFile.getOrInsertComputed(file, () => findSyntaxProblem(path, file.text))
    if (problem === null) continue
    const message = `lab/${path} is not valid ${problem.format}: ${problem.message}`
    findings.push({
      ...warningFinding(fileSyntaxRule, { file: path, path: [] }, message, problem.help),
      span: problem.at,
    })
  }
  return findings
}
