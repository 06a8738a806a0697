/** Finds the syntax error in a YAML or JSON file that is meant for another program. */
import { spanAt } from '../text-span.ts'
import { parseForeignYaml } from '../yaml/parse-foreign-yaml.ts'
import type { YamlProblem } from '../yaml/yaml-errors.ts'

export const fileSyntaxRule = 'file-syntax'

export interface SyntaxProblem extends Omit<YamlProblem, 'rule'> {
  readonly format: 'YAML' | 'JSON'
}

/** Editors and compilers read these with comments. */
const commentedJsonPattern =
  /(?:^|\/)(?:\.(?:vscode|devcontainer)\/.*|(?:[jt]sconfig|appsettings|\.?devcontainer|\.eslintrc)[^/]*)$/

/** The path's extension says which format the text has. Returns null for any other file. */
export function findSyntaxProblem(path: string, text: string): SyntaxProblem | null {
  if (/\.ya?ml$/i.test(path)) {
    // The limits of quorate's parser say nothing about the file.
    const problem = parseForeignYaml(text).problems.find(({ rule }) => rule !== 'yaml-too-much')
    return problem === undefined ? null : { ...problem, format: 'YAML' }
  }
  return /\.json$/i.test(path) && !commentedJsonPattern.test(path) ? findJsonProblem(text) : null
}

/** Accepts one value per line too, and therefore also an empty file, which its program is meant to fill. */
function findJsonProblem(given: string): SyntaxProblem | null {
  const text = given.replace(/^\uFEFF/, ' ')
  const isValid = (json: string) => readJsonError(json) === null
  if (isValid(text) || text.split('\n').every((line) => line.trim() === '' || isValid(line))) return null

  const offset = findJsonErrorOffset(text)
  const before = text.slice(0, offset).trimEnd()
  const problem = (at: number, message: string, help: string) =>
    ({ format: 'JSON', at: spanAt(at), message, help }) as const
  if (offset === text.length)
    return problem(before.length - 1, 'the file ends too early', 'add the missing closing quote, bracket or brace')
  if (before.endsWith(',') && /[\]}]/.test(text[offset]!))
    return problem(before.length - 1, 'the last item is followed by a comma', 'remove this comma')
  if (/[/#]/.test(text[offset]!)) return problem(offset, 'JSON has no comments', 'remove the comment')
  return problem(
    offset,
    'this character is not expected here',
    'look for a missing comma, colon or double quote before it',
  )
}

/** The length of the longest beginning that could still become valid. Not every message of V8 has a position. */
function findJsonErrorOffset(text: string): number {
  const canBeContinued = (length: number) => {
    const error = readJsonError(text.slice(0, length))
    return error === null || error.startsWith('Unexpected end') || error.includes(` at position ${length} (`)
  }
  let [low, high] = [0, text.length]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (canBeContinued(middle)) low = middle
    else high = middle - 1
  }
  return low
}

/** The message must not be shown, because it may quote a secret. */
function readJsonError(text: string): string | null {
  try {
    JSON.parse(text)
    return null
  } catch (error) {
    return (error as SyntaxError).message
  }
}
