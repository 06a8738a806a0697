/** Handles user-supplied lines for keepalived.conf, which are statements or blocks in braces. */
import { sumBy } from '../shared/collections.ts'

/** Groups lines by statement. A statement is a single line or a whole block. */
export function splitKeepalivedStatements(lines: readonly string[]): readonly (readonly string[])[] {
  const statements: string[][] = []
  let depth = 0
  for (const line of lines) {
    if (depth > 0) statements.at(-1)?.push(line)
    else statements.push([line])
    depth += depthChange(line)
  }
  return statements
}

/** Whether every block is closed and no line contains a stray brace. */
export function hasBalancedBraces(lines: readonly string[]): boolean {
  const isPlain = lines.every(
    (line) => line === '}' || !/[{}]/.test(line.replace(/(?<=\S) ?\{$/, '').replaceAll(/"[^"]*"/g, '')),
  )
  const depths = lines.map((_, index) => sumBy(lines.slice(0, index + 1), depthChange))
  return isPlain && depths.every((depth) => depth >= 0) && (depths.at(-1) ?? 0) === 0
}

function depthChange(line: string): number {
  return line === '}' ? -1 : line.endsWith('{') ? 1 : 0
}

/** Indents lines by block depth, as they appear in the file. */
export function indentKeepalivedLines(lines: readonly string[]): readonly string[] {
  let depth = 0
  return lines.map((line) => {
    const text = `${'    '.repeat(Math.max(0, line === '}' ? depth - 1 : depth))}${line}`
    depth += depthChange(line)
    return text
  })
}

/**
 * Returns the virtual_ipaddress_excluded addresses without their prefix length. They move with the other virtual IPs
 * but are not listed in adverts.
 */
export function vipsExcludedFromVrrpAdverts(lines: readonly string[]): readonly string[] {
  const blocks = splitKeepalivedStatements(lines).filter(([head = '']) => /^virtual_ipaddress_excluded\b/.test(head))
  return blocks.flatMap(([, ...inner]) => inner.map((line) => line.replace(/[ /].*/, '')))
}

/** Statements that affect only the local host and not the adverts that it sends. */
const localOnlyStatement = /^(?:state|track_|notify|smtp_|garp_|preempt_delay|debug|virtual_|promote_)/

/**
 * Returns the lines that affect how the host communicates with a router's other hosts. `globalLines` apply to the whole
 * daemon, and `routerLines` to the router.
 */
export function linesAffectingVrrpProtocol(
  globalLines: readonly string[],
  routerLines: readonly string[],
): readonly string[] {
  const globalDefs = splitKeepalivedStatements(globalLines).filter(([head = '']) => head.startsWith('global_defs'))
  const statements = splitKeepalivedStatements(routerLines).filter(([head = '']) => !localOnlyStatement.test(head))
  const protocolOption = /^(?:vrrp_(?!garp|notify|priority|process)|default_interface)/
  return [...globalDefs.flat().filter((line) => protocolOption.test(line)), ...statements.flat()]
}
