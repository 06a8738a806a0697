/** Proves that Prometheus or Alertmanager has loaded its new files. */
import { isDeepStrictEqual } from 'node:util'
import { setDifference, type PartActivation, type ReloadCheck } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { prometheusUnits } from './parts.ts'
import { prometheusConfigPath } from './paths.ts'
import script from './reload-check.sh'
import { prometheusPorts, type PrometheusServerSettings, type PrometheusSettings } from './settings.ts'

/**
 * Both report when they last loaded all their files, which must not be before the files changed. If only the scrape
 * targets change, the loaded configuration must also list the new ones, and none that have gone.
 */
export function prometheusReloadCheck(activation: PartActivation<PrometheusSettings>): ReloadCheck | null {
  const { before, after, acts, files } = activation
  const paths = files.flatMap(({ path, kind }) => (kind === 'removed' ? [] : [path]))
  if (after === null || paths.length === 0) return null

  const isServer = acts.some((act) => 'unit' in act && act.unit === prometheusUnits.server)
  const port = prometheusPorts[isServer ? 'server' : 'alertmanager']
  const run = ['sh', '-c', script.text, 'sh', after.address, String(port), ...paths]
  const isConfigOnly = files.every(({ path }) => path === prometheusConfigPath)
  if (!isConfigOnly || !before?.server || !after.server || !changesOnlyTargets(before.server, after.server))
    return { run }

  const [old, next] = [listTargets(before.server), listTargets(after.server)]
  const added = setDifference(next, old).map((target) => `+${target}`)
  const removed = setDifference(old, next).map((target) => `-${target}`)
  return { run: [...run, ...added, ...removed], isRecordsOnly: true }
}

function changesOnlyTargets(before: PrometheusServerSettings, after: PrometheusServerSettings): boolean {
  const keepsSettings = after.jobs.every((job) => {
    const old = before.jobs.find(({ name }) => name === job.name) ?? job
    return isDeepStrictEqual({ ...old, targets: job.targets }, job)
  })
  const keepsRest = isDeepStrictEqual({ ...before, jobs: after.jobs }, after)
  return keepsSettings && keepsRest && !isDeepStrictEqual(before.jobs, after.jobs)
}

function listTargets({ jobs }: PrometheusServerSettings): readonly string[] {
  return unique(jobs.flatMap(({ targets }) => targets.map(({ address }) => address)))
}
