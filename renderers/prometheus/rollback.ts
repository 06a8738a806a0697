/** Prometheus deletes expired blocks as soon as it starts, so a shorter retention cannot be rolled back. */
import type { PartActivation, RollbackScope } from '../renderer.ts'
import type { PrometheusSettings } from './settings.ts'

const hoursPerUnit: Readonly<Record<string, number>> = { h: 1, d: 24, w: 168, y: 8760 }

export function prometheusRollbackScope({ before, after, acts }: PartActivation<PrometheusSettings>): RollbackScope {
  const [old, next] = [before?.server?.retention, after?.server?.retention]
  if (old === undefined || next === undefined || toHours(next) >= toHours(old)) return {}
  const restarts = acts.some((act) => 'unit' in act && act.unit === 'prometheus.service' && act.do === 'restart')
  return restarts ? { irreversible: [`the deletion of metrics that are older than ${next}`] } : {}
}

/** For example, "2d" is 48. */
function toHours(duration: string): number {
  return Number(duration.slice(0, -1)) * (hoursPerUnit[duration.slice(-1)] ?? 0)
}
