import type { Problem } from '../../definition/problem.ts'

/** Lists optional recommendations for services, each with its source line. Empty if there are none. */
export function formatServiceRecommendations(advice: readonly Problem[]): string {
  const lines = advice.map(({ file, line, message, help }) => `  ${file}:${line}  ${message}\n    help: ${help}\n`)
  return lines.length === 0 ? '' : `optional recommendations:\n${lines.join('')}`
}
