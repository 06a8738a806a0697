/**
 * The alerts derived from the lab. Each has a test case in which it fires and one in which it does not, and promtool
 * runs both.
 */
import { factsOutputPath } from './paths.ts'
import type { PrometheusServerSettings, BuiltinAlertParameters } from './settings.ts'

interface TestedAlert {
  readonly name: string
  readonly expr: string
  /** How long the condition must last, in minutes or hours, for example "2m". */
  readonly for: string
  readonly severity: 'warning' | 'critical'
  readonly summary: string
  /**
   * The test input, as series (name and labels) and their values. The alert must fire for `firingCase` and must not for
   * `quietSeries`.
   */
  readonly firingCase: {
    readonly series: Series
    readonly labels: Readonly<Record<string, string>>
    readonly summary: string
  }
  readonly quietSeries: Series
}

/** Each value is a constant or an increasing sequence, in promtool's notation. */
type Series = Readonly<Record<string, string>>

/** Returns the alerts in the order of the rules file. */
export function builtinPrometheusAlerts({ watched, jobs }: PrometheusServerSettings): readonly TestedAlert[] {
  return [
    hostDown,
    ...(jobs.some(({ name }) => name !== 'node') ? [targetDown] : []),
    diskFull(watched.diskFree),
    factsStale,
    reloadFailed,
    ...quorumAlerts(watched.quorum),
    ...(watched.owners.length > 0 ? [duplicateVip] : []),
    ...missingVipAlerts(watched),
    ...(watched.pairs.length > 0 ? [vpnPairDown] : []),
    deployedHalfway,
    managedFilesChanged,
    guestsAtRisk,
    healthStale,
    upkeepDue,
    ...(watched.ceph === true ? cephAlerts : []),
  ]
}

/** User-defined alerts cannot use these names, even if the lab does not generate the alert. */
export const reservedAlertNames: readonly string[] = [
  'HostDown',
  'TargetDown',
  'DiskFull',
  'FactsStale',
  'ReloadFailed',
  'QuorumMemberMissing',
  'QuorumLost',
  'VirtualAddressTwice',
  'VirtualAddressGone',
  'VpnPairDown',
  'DeployedHalfway',
  'ManagedFilesChanged',
  'QuorateGuestsAtRisk',
  'QuorateHealthStale',
  'QuorateUpkeepDue',
  'QuorateCephNotAnswering',
  'QuorateCephError',
  'QuorateCephWarning',
]

function hostSeries(metric: string, host: string, ...moreLabels: string[]): string {
  const labels = [`host="${host}",instance="${host}:9100",job="node"`, ...moreLabels]
  return `${metric}{${labels.join(',')}}`
}

const hostLabels = (host: string) => ({ host, instance: `${host}:9100`, job: 'node' })

/**
 * The alert matches only targets with a host label. This excludes targets that Debian's default configuration scraped
 * before the first deployment.
 */
const hostDown: TestedAlert = {
  name: 'HostDown',
  expr: 'up{job="node",host!=""} == 0',
  for: '2m',
  severity: 'critical',
  summary: '{{ $labels.host }} does not answer',
  firingCase: {
    series: { [hostSeries('up', 'a')]: '0', [hostSeries('up', 'b')]: '1' },
    labels: hostLabels('a'),
    summary: 'a does not answer',
  },
  quietSeries: { [hostSeries('up', 'a')]: '1', 'up{instance="localhost:9100",job="node"}': '0' },
}

const targetDown: TestedAlert = {
  name: 'TargetDown',
  expr: 'up{job!="node"} == 0',
  for: '2m',
  severity: 'warning',
  summary: '{{ $labels.job }} at {{ $labels.instance }} does not answer',
  firingCase: {
    series: { 'up{instance="a:80",job="web"}': '0' },
    labels: { instance: 'a:80', job: 'web' },
    summary: 'web at a:80 does not answer',
  },
  quietSeries: { 'up{instance="a:80",job="web"}': '1', [hostSeries('up', 'a')]: '0' },
}

/** Read-only images, which are always full, and in-memory file systems. */
const ignoredFilesystems = 'tmpfs|ramfs|squashfs|iso9660|fuse.*'

function diskFull(percent: number): TestedAlert {
  const disk = (name: string) => hostSeries(`node_filesystem_${name}_bytes`, 'a', 'fstype="ext4",mountpoint="/srv"')
  const image = (name: string) =>
    hostSeries(`node_filesystem_${name}_bytes`, 'a', 'fstype="squashfs",mountpoint="/snap"')
  return {
    name: 'DiskFull',
    expr: `100 * node_filesystem_avail_bytes{fstype!~"${ignoredFilesystems}"} / node_filesystem_size_bytes < ${percent}`,
    for: '15m',
    severity: 'warning',
    summary: '{{ $labels.mountpoint }} on {{ $labels.host }} has {{ $value | printf "%.1f" }} % left',
    firingCase: {
      series: { [disk('avail')]: String(percent * 10 - 5), [disk('size')]: '1000' },
      labels: { ...hostLabels('a'), fstype: 'ext4', mountpoint: '/srv' },
      summary: `/srv on a has ${(percent - 0.5).toFixed(1)} % left`,
    },
    quietSeries: {
      [disk('avail')]: String(percent * 10),
      [disk('size')]: '1000',
      [image('avail')]: '0',
      [image('size')]: '1000',
    },
  }
}

const factsModifiedTime = `node_textfile_mtime_seconds{file="${factsOutputPath}"}`

/** Without this alert, the last values written by a failed script would be trusted forever. */
const factsStale: TestedAlert = {
  name: 'FactsStale',
  expr: `(time() - max by (host) (${factsModifiedTime}) > 300) or (max by (host) (up{job="node"} == 1) unless on (host) ${factsModifiedTime})`,
  for: '5m',
  severity: 'warning',
  summary: '{{ $labels.host }} has sent no state for minutes: systemctl status quorate-facts.service',
  firingCase: {
    series: { [hostSeries('up', 'a')]: '1' },
    labels: { host: 'a' },
    summary: 'a has sent no state for minutes: systemctl status quorate-facts.service',
  },
  quietSeries: {
    [hostSeries('up', 'a')]: '1',
    [hostSeries('node_textfile_mtime_seconds', 'a', `file="${factsOutputPath}"`)]: '0+60',
  },
}

/** If a daemon cannot load its new configuration, it only logs the error and keeps the old one. */
const reloadFailed: TestedAlert = {
  name: 'ReloadFailed',
  expr: '{__name__=~"(prometheus|alertmanager)_config_last_reload_successful"} == 0',
  for: '5m',
  severity: 'warning',
  summary: '{{ $labels.job }} on {{ $labels.host }} keeps its old configuration: it could not read the new one',
  firingCase: {
    series: { 'alertmanager_config_last_reload_successful{host="a",job="alertmanager"}': '0' },
    labels: { host: 'a', job: 'alertmanager' },
    summary: 'alertmanager on a keeps its old configuration: it could not read the new one',
  },
  quietSeries: { 'prometheus_config_last_reload_successful{host="a",job="prometheus"}': '1' },
}

function quorumAlerts(hosts: readonly string[]): readonly TestedAlert[] {
  if (hosts.length === 0) return []
  const quorate = '(count(quorate_quorum == 1) or vector(0))'
  const [first = '', ...others] = hosts
  const allHostsSeries = (value: string) =>
    Object.fromEntries(hosts.map((host) => [hostSeries('quorate_quorum', host), value]))
  const firstSeries = hostSeries('quorate_quorum', first)
  const lostSummary = `none of ${hosts.join(', ')} says that it is in a quorate cluster`
  return [
    {
      name: 'QuorumMemberMissing',
      expr: `${quorate} < ${hosts.length}`,
      for: '1m',
      severity: 'critical',
      summary: `{{ $value }} of ${hosts.length} hosts say that they are in a quorate cluster`,
      firingCase: {
        series: { ...allHostsSeries('1'), [firstSeries]: '0' },
        labels: {},
        summary: `${others.length} of ${hosts.length} hosts say that they are in a quorate cluster`,
      },
      quietSeries: allHostsSeries('1'),
    },
    {
      name: 'QuorumLost',
      expr: `${quorate} == 0`,
      for: '1m',
      severity: 'critical',
      summary: lostSummary,
      firingCase: { series: {}, labels: {}, summary: lostSummary },
      quietSeries: { ...allHostsSeries('0'), [firstSeries]: '1' },
    },
  ]
}

const vipSeries = (host: string, network = 'net') =>
  hostSeries('quorate_virtual_address', host, `network="${network}",address="10.0.0.1"`)

const duplicateVip: TestedAlert = {
  name: 'VirtualAddressTwice',
  expr: 'sum by (network, address) (quorate_virtual_address) > 1',
  for: '1m',
  severity: 'critical',
  summary: '{{ $value }} hosts have the address {{ $labels.address }} in "{{ $labels.network }}"',
  firingCase: {
    series: { [vipSeries('a')]: '1', [vipSeries('b')]: '1', [vipSeries('c')]: '0' },
    labels: { network: 'net', address: '10.0.0.1' },
    summary: '2 hosts have the address 10.0.0.1 in "net"',
  },
  quietSeries: { [vipSeries('a')]: '1', [vipSeries('b')]: '0' },
}

function missingVipAlerts({ owners }: BuiltinAlertParameters): readonly TestedAlert[] {
  const networks = owners.filter(({ all }) => all).map(({ network }) => network)
  const [network] = networks
  if (network === undefined) return []
  return [
    {
      name: 'VirtualAddressGone',
      expr: `max by (network, address) (quorate_virtual_address{network=~"${networks.join('|')}"}) == 0`,
      for: '1m',
      severity: 'critical',
      summary: 'no host that answers has the address {{ $labels.address }} in "{{ $labels.network }}"',
      firingCase: {
        series: { [vipSeries('a', network)]: '0', [vipSeries('b', network)]: '0' },
        labels: { network, address: '10.0.0.1' },
        summary: `no host that answers has the address 10.0.0.1 in "${network}"`,
      },
      quietSeries: { [vipSeries('a', network)]: '1', [vipSeries('b', network)]: '0' },
    },
  ]
}

const peerSeries = hostSeries('quorate_peer_reachable', 'a', 'network="net",peer="b"')

/** Excludes peers that are down, so that a failed host is reported once and not by each of its peers. */
const vpnPairDown: TestedAlert = {
  name: 'VpnPairDown',
  expr: 'quorate_peer_reachable == 0 unless on (peer) label_replace(up{job="node"} == 0, "peer", "$1", "host", "(.+)")',
  for: '2m',
  severity: 'warning',
  summary: '{{ $labels.host }} does not reach {{ $labels.peer }} through "{{ $labels.network }}"',
  firingCase: {
    series: { [peerSeries]: '0', [hostSeries('up', 'b')]: '1' },
    labels: { ...hostLabels('a'), network: 'net', peer: 'b' },
    summary: 'a does not reach b through "net"',
  },
  quietSeries: { [peerSeries]: '0', [hostSeries('up', 'b')]: '0' },
}

const deployedHalfway: TestedAlert = {
  name: 'DeployedHalfway',
  expr: 'quorate_deployed_whole == 0',
  for: '1h',
  severity: 'warning',
  summary: '{{ $labels.host }} is between two commits: a deployment was not finished',
  firingCase: {
    series: { [hostSeries('quorate_deployed_whole', 'a')]: '0' },
    labels: hostLabels('a'),
    summary: 'a is between two commits: a deployment was not finished',
  },
  quietSeries: { [hostSeries('quorate_deployed_whole', 'a')]: '1' },
}

const managedFilesChanged: TestedAlert = {
  name: 'ManagedFilesChanged',
  expr: 'quorate_managed_files_changed > 0',
  for: '15m',
  severity: 'warning',
  summary: '{{ $value }} deployed files on {{ $labels.host }} were changed: quorate drift',
  firingCase: {
    series: { [hostSeries('quorate_managed_files_changed', 'a')]: '2' },
    labels: hostLabels('a'),
    summary: '2 deployed files on a were changed: quorate drift',
  },
  quietSeries: { [hostSeries('quorate_managed_files_changed', 'a')]: '0' },
}

/**
 * Covers everything that a node's own health check reports, such as stale replicas, missing backups and failing disks.
 */
const guestsAtRisk: TestedAlert = {
  name: 'QuorateGuestsAtRisk',
  expr: 'quorate_trouble > 0',
  for: '10m',
  severity: 'warning',
  summary: '{{ $labels.host }} reports {{ $labels.kind }} for {{ $labels.subject }}: quorate status',
  firingCase: {
    series: { [hostSeries('quorate_trouble', 'a', 'kind="degraded",subject="rpool"')]: '1' },
    labels: { ...hostLabels('a'), kind: 'degraded', subject: 'rpool' },
    summary: 'a reports degraded for rpool: quorate status',
  },
  quietSeries: { [hostSeries('up', 'a')]: '1' },
}

const healthStale: TestedAlert = {
  name: 'QuorateHealthStale',
  expr: 'changes(quorate_health_time_seconds[20m]) == 0',
  for: '15m',
  severity: 'warning',
  summary: '{{ $labels.host }} has stopped looking after its disks: systemctl status quorate-health.service',
  firingCase: {
    series: { [hostSeries('quorate_health_time_seconds', 'a')]: '1' },
    labels: hostLabels('a'),
    summary: 'a has stopped looking after its disks: systemctl status quorate-health.service',
  },
  quietSeries: { [hostSeries('quorate_health_time_seconds', 'a')]: '0+60' },
}

const upkeepDue: TestedAlert = {
  name: 'QuorateUpkeepDue',
  expr: 'quorate_days_since_updates > 45 or quorate_restart_pending == 1 or quorate_update_unfinished == 1',
  for: '1h',
  severity: 'warning',
  summary: '{{ $labels.host }} waits for updates or a restart: quorate upkeep',
  firingCase: {
    series: { [hostSeries('quorate_days_since_updates', 'a')]: '46' },
    labels: hostLabels('a'),
    summary: 'a waits for updates or a restart: quorate upkeep',
  },
  quietSeries: {
    [hostSeries('quorate_days_since_updates', 'a')]: '45',
    [hostSeries('quorate_restart_pending', 'a')]: '0',
  },
}

const cephAnswersSeries = hostSeries('quorate_ceph_answers', 'a')

const cephAlerts: readonly TestedAlert[] = [
  {
    name: 'QuorateCephNotAnswering',
    expr: 'quorate_ceph_answers == 0',
    for: '6m',
    severity: 'critical',
    summary: 'Ceph does not answer on {{ $labels.host }}: ceph status',
    firingCase: {
      series: { [cephAnswersSeries]: '0' },
      labels: hostLabels('a'),
      summary: 'Ceph does not answer on a: ceph status',
    },
    quietSeries: { [cephAnswersSeries]: '1' },
  },
  cephCheckAlert({ name: 'QuorateCephError', for: '1m', severity: 'critical' }, 'HEALTH_ERR'),
  cephCheckAlert({ name: 'QuorateCephWarning', for: '15m', severity: 'warning' }, 'HEALTH_WARN'),
]

/** Every node reports the same checks, so they are merged into one alert for each check. */
function cephCheckAlert(rule: Pick<TestedAlert, 'name' | 'for' | 'severity'>, level: string): TestedAlert {
  const series = (host: string, value: string) =>
    hostSeries('quorate_ceph_check', host, `check="OSD_DOWN",level="${value}"`)
  return {
    ...rule,
    expr: `max by (check) (quorate_ceph_check{level="${level}"}) > 0`,
    summary: 'Ceph reports {{ $labels.check }}: ceph health detail',
    firingCase: {
      series: { [series('a', level)]: '1', [series('b', level)]: '1' },
      labels: { check: 'OSD_DOWN' },
      summary: 'Ceph reports OSD_DOWN: ceph health detail',
    },
    quietSeries: { [series('a', 'HEALTH_OK')]: '1' },
  }
}
