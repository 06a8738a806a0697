import type { PartActivation, ReloadCheck } from '../renderer.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import { prometheusPorts, type PrometheusSettings } from './settings.ts'

/** $1: the URL of the daemon's metrics; then the files. Without curl, nothing is proven. */
const script = [
  `loaded=$(curl -fsg --noproxy '*' --max-time 2 "$1" | awk '$1 ~ /^(prometheus|alertmanager)_config_last_reload_success_timestamp_seconds$/ { printf "%.0f", int($2) }')`,
  'shift',
  'for file; do [ "${loaded:-0}" -ge "$(stat -c %Z "$file")" ] || exit 1; done',
].join('; ')

/** Prometheus and Alertmanager report when they last loaded all their files. That must not be before the files changed. */
export function prometheusReloadCheck({ after, acts, files }: PartActivation<PrometheusSettings>): ReloadCheck | null {
  const paths = files.flatMap(({ path, kind }) => (kind === 'removed' ? [] : [path]))
  if (after === null || paths.length === 0) return null
  const isServer = acts.some((act) => 'unit' in act && act.unit === 'prometheus.service')
  const address = formatHostAndPort(after.address, prometheusPorts[isServer ? 'server' : 'alertmanager'])
  return { run: ['sh', '-c', script, 'sh', `http://${address}/metrics`, ...paths] }
}
