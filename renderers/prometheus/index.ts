/**
 * Renderer for Prometheus: node exporters on the hosts, servers with alerts derived from the lab, and Alertmanager for
 * notifications.
 */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import {
  hostLabPath,
  noEffect,
  serviceLabPath,
  type HostAction,
  type HostEffect,
  type ManagedFile,
  type Part,
  type LabPath,
  type Probe,
  type Renderer,
} from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { systemdDaemonReloadAction, renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { tcpListenProbe } from '../shared/network/listen-probe.ts'
import { definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import {
  renderAlertmanagerConfig,
  renderEtcDefaultArgsFile,
  renderMetricsCollectorFiles,
  renderPrometheusServerFiles,
} from './files.ts'
import { prometheusNetworkFlows } from './flows.ts'
import { prometheusReadyProbe, prometheusAvailabilityGroups, prometheusGroupMemberId } from './groups.ts'
import { renderLabTargetsFiles } from './lab-targets.ts'
import * as paths from './paths.ts'
import { validatePrometheusService } from './problems.ts'
import { prometheusReloadCheck } from './reload-check.ts'
import { prometheusRollbackScope } from './rollback.ts'
import schema from './schema.json' with { type: 'json' }
import { prometheusPorts, prometheusSettingsByHost, type PrometheusSettings } from './settings.ts'

export const prometheus: Renderer<PrometheusSettings> = {
  service: 'prometheus',
  version: 1,
  schema,
  problems: validatePrometheusService,
  flows: prometheusNetworkFlows,
  settings: prometheusSettingsByHost,
  parts,
  groups: prometheusAvailabilityGroups,
  // Order does not matter, because servers and exporters reconnect at the next scrape.
  transition: () => ({ kind: 'rolling' }),
  rollback: prometheusRollbackScope,
  reloadCheck: prometheusReloadCheck,
  hasIndependentSecrets: true,
  reader: createReportOnlyImportReader('/etc/prometheus/*.yml'),
}

const daemonReloadEffect: HostEffect = { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 }

function parts(host: string, settings: PrometheusSettings): readonly Part[] {
  const from = [
    serviceLabPath('prometheus'),
    hostLabPath({ name: host, kind: settings.kind }, 'addresses', settings.network),
  ] as const
  return [
    ...serverPart(host, settings, from),
    ...alertmanagerPart(host, settings, from),
    ...exporterPart(host, settings, from),
  ]
}

function serverPart(host: string, settings: PrometheusSettings, from: readonly LabPath[]): readonly Part[] {
  const { server, address } = settings
  if (server === null) return []
  const unit = 'prometheus.service'
  const args = [
    `--web.listen-address=${formatHostAndPort(address, prometheusPorts.server)}`,
    `--storage.tsdb.retention.time=${server.retention}`,
  ]
  return [
    definePart({
      id: 'prometheus.server',
      layer: layers.applications,
      files: [
        renderEtcDefaultArgsFile(
          'prometheus',
          args,
          from,
          restartEffect(unit, [prometheusGroupMemberId('server', host)], 60),
        ),
        ...renderPrometheusServerFiles(server, from, reloadEffect(unit), noEffect),
        waitForInterfaceDropIn(unit, settings, from),
      ],
      onRemove: {
        acts: stopAndDisableUnitActions(unit),
        interrupts: [prometheusGroupMemberId('server', host)],
        maxSeconds: 20,
      },
      needs: { packages: { prometheus: '/usr/bin/prometheus' }, directories: ['/etc/prometheus'] },
      check: [
        configCheck(`promtool accepts ${paths.prometheusConfigPath}`, [
          'promtool',
          'check',
          'config',
          paths.prometheusConfigPath,
        ]),
        // Without --lint-fatal, promtool reports a duplicate rule as a failure but exits with 0.
        configCheck(`promtool accepts ${paths.alertRulesPath}`, [
          'promtool',
          'check',
          'rules',
          '--lint-fatal',
          paths.alertRulesPath,
        ]),
        configCheck('every alert fires when it has to, and only then', [
          'promtool',
          'test',
          'rules',
          paths.alertRuleTestsPath,
        ]),
      ],
      probe: [systemdUnitActiveProbe(unit, 10), prometheusReadyProbe('server', host, settings)],
    }),
  ]
}

function alertmanagerPart(host: string, settings: PrometheusSettings, from: readonly LabPath[]): readonly Part[] {
  const { alertmanager, address } = settings
  if (alertmanager === null) return []
  const unit = 'prometheus-alertmanager.service'
  const mesh = alertmanager.peers.length === 0 ? '' : formatHostAndPort(address, prometheusPorts.mesh)
  const args = [
    `--web.listen-address=${formatHostAndPort(address, prometheusPorts.alertmanager)}`,
    `--cluster.listen-address=${mesh}`,
    ...alertmanager.peers.map((peer) => `--cluster.peer=${peer}`),
  ]
  return [
    definePart({
      id: 'prometheus.alertmanager',
      layer: layers.applications,
      files: [
        renderEtcDefaultArgsFile(
          'prometheus-alertmanager',
          args,
          from,
          restartEffect(unit, [prometheusGroupMemberId('alertmanager', host)], 20),
        ),
        ...(alertmanager.receiver.kind === 'notify'
          ? renderLabTargetsFiles(alertmanager.receiver, from, reloadEffect(unit))
          : [renderAlertmanagerConfig(alertmanager.receiver, from, reloadEffect(unit))]),
        waitForInterfaceDropIn(unit, settings, from),
      ],
      onRemove: {
        acts: stopAndDisableUnitActions(unit),
        interrupts: [prometheusGroupMemberId('alertmanager', host)],
        maxSeconds: 20,
      },
      needs: {
        packages: { 'prometheus-alertmanager': '/usr/bin/prometheus-alertmanager' },
        directories: ['/etc/prometheus'],
      },
      check: [
        configCheck(`amtool accepts ${paths.alertmanagerConfigPath}`, [
          'amtool',
          'check-config',
          paths.alertmanagerConfigPath,
        ]),
      ],
      probe: [systemdUnitActiveProbe(unit, 10), prometheusReadyProbe('alertmanager', host, settings)],
    }),
  ]
}

function exporterPart(host: string, settings: PrometheusSettings, from: readonly LabPath[]): readonly Part[] {
  const { facts, address } = settings
  if (facts === null) return []
  const unit = 'prometheus-node-exporter.service'
  const timer = 'quorate-facts.timer'
  const id = prometheusGroupMemberId('node-exporter', host)
  const args = [
    `--web.listen-address=${formatHostAndPort(address, prometheusPorts.exporter)}`,
    `--collector.textfile.directory=${paths.textfileCollectorDirectory}`,
  ]
  return [
    definePart({
      id: 'prometheus.node-exporter',
      layer: layers.applications,
      files: [
        renderEtcDefaultArgsFile('prometheus-node-exporter', args, from, restartEffect(unit, [id], 5)),
        waitForInterfaceDropIn(unit, settings, from),
        ...renderMetricsCollectorFiles(facts, from, restartEffect(timer, [], 0), noEffect),
      ],
      onRemove: {
        acts: [...stopAndDisableUnitActions(unit), ...stopAndDisableUnitActions(timer)],
        interrupts: [id],
        maxSeconds: 5,
      },
      needs: {
        packages: {
          'prometheus-node-exporter': '/usr/bin/prometheus-node-exporter',
          ...(facts.some(({ kind }) => kind === 'peer') ? { 'iputils-ping': '/usr/bin/ping' } : {}),
        },
        directories: [paths.textfileCollectorDirectory],
      },
      // node exporter cannot check its arguments in advance. It exits on an invalid one, which the probe detects.
      check: [],
      probe: [
        systemdUnitActiveProbe(unit, 10),
        exporterListenProbe(address),
        systemdUnitActiveProbe(timer, 10),
        factsFreshProbe,
      ],
    }),
  ]
}

/** Makes the unit wait for its interface at boot, because it would fail without its address. */
function waitForInterfaceDropIn(unit: string, settings: PrometheusSettings, from: readonly LabPath[]): ManagedFile {
  const interfaces = settings.interface === null ? [] : [settings.interface]
  return renderSystemdDropIn(
    { unit, after: ['networking.service'], interfaces, startPost: null, stopPost: null },
    from,
    daemonReloadEffect,
  )
}

/** A restart is needed because arguments are read only at startup. */
function restartEffect(unit: string, interrupts: readonly string[], maxSeconds: number): HostEffect {
  return { acts: [systemdDaemonReloadAction, { unit, do: 'enable' }, { unit, do: 'restart' }], interrupts, maxSeconds }
}

/** Sends SIGHUP. An invalid file would leave the old configuration active, but the check has already validated it. */
function reloadEffect(unit: string): HostEffect {
  const acts: readonly HostAction[] = [
    { unit, do: 'enable' },
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ]
  return { acts: [systemdDaemonReloadAction, ...acts], interrupts: [], maxSeconds: 1 }
}

function configCheck(title: string, run: readonly string[]): Probe {
  return defineProbe({ title, run, stderrNot: 'FAILED|error|warn|unknown' })
}

function exporterListenProbe(address: string): Probe {
  const socket = formatHostAndPort(address, prometheusPorts.exporter)
  return tcpListenProbe(`node exporter listens at ${socket}`, socket)
}

const factsFreshProbe: Probe = defineProbe({
  title: `${paths.metricsCollectorOutputPath} is written every half minute`,
  run: ['find', paths.textfileCollectorDirectory, '-name', 'quorate.prom', '-newermt', '2 minutes ago'],
  stdout: String.raw`quorate\.prom$`,
  withinSeconds: 90,
})
