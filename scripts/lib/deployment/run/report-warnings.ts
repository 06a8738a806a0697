import type { Run } from './run.ts'

/** Prints warnings and adds them to the outcome. A run checks more than once, and reports each warning once. */
export function reportWarnings({ progress, report }: Run, warnings: readonly string[]): void {
  const reported = progress.notices?.warnings ?? []
  const fresh = [...new Set(warnings)].filter((warning) => !reported.includes(warning))
  for (const detail of fresh) report({ kind: 'warning', detail })
  if (fresh.length > 0) progress.notices = { ...progress.notices, warnings: [...reported, ...fresh] }
}
