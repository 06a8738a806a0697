/** The parts for a host's Prometheus server, Alertmanager and node exporter. */
import {
  serviceLabPath,
  hostLabPath,
  noEffect,
  type LabPath,
  type Part,
  type FileContent,
  type Probe,
  type ManagedFile,
  type HostEffect,
} from '../renderer.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import {
  stopAndDisableActions,
  unitActiveProbe,
  renderSystemdDropIn,
  daemonReloadAction,
  daemonReloadEffect,
  enableAndRestartActions,
  startAndReloadActions,
} from '../shared/units/systemd.ts'
import { template } from '../shared/templates/template.ts'
import { tcpListenProbe } from '../shared/network/probes.ts'
import {
  prometheusPorts,
  type PrometheusSettings,
  type PrometheusServerSettings,
  type AlertmanagerSettings,
  type MonitoredFact,
} from './settings.ts'
import {
  prometheusConfigPath,
  alertRulesPath,
  alertRuleTestsPath,
  alertmanagerConfigPath,
  textfileDirectory,
  factsOutputPath,
  factsScriptPath,
  factsConfigPath,
} from './paths.ts'
import { renderLabTargetsFiles } from './lab-targets.ts'
import script from './facts.sh'
import asked from './asked.njk'
import factsService from './facts.service.njk'
import factsTimer from './facts.timer.njk'
import argumentsFile from './arguments.njk'
import { renderServerConfig, renderRules, renderRuleTests, renderReceiver } from './config.ts'

export type PrometheusDaemon = 'server' | 'alertmanager'
type HostContext = PrometheusSettings & { readonly host: string; readonly from: readonly LabPath[] }

export const prometheusTitles = { server: 'Prometheus', alertmanager: 'Alertmanager' }
export const prometheusUnits = { server: 'prometheus.service', alertmanager: 'prometheus-alertmanager.service' }
const factsTimerUnit = 'quorate-facts.timer'

export function prometheusParts(host: string, settings: PrometheusSettings): readonly Part[] {
  const { kind, network, server, alertmanager, facts } = settings
  const from = [serviceLabPath('prometheus'), hostLabPath({ name: host, kind }, 'addresses', network)]
  const context = { ...settings, host, from }
  const parts: Part[] = []
  if (server !== null) parts.push(serverPart(context, server))
  if (alertmanager !== null) parts.push(alertmanagerPart(context, alertmanager))
  if (facts !== null) parts.push(exporterPart(context, facts))
  return parts
}

function serverPart(context: HostContext, server: PrometheusServerSettings): Part {
  const { host, address, from } = context
  const unit = prometheusUnits.server
  const interrupts = [prometheusMemberId('server', host)]
  const args = [
    `--web.listen-address=${formatHostAndPort(address, prometheusPorts.server)}`,
    `--storage.tsdb.retention.time=${server.retention}`,
  ]
  return definePart({
    id: 'prometheus.server',
    layer: layers.applications,
    files: [
      argsFile(context, 'prometheus', args, restartEffect(unit, interrupts, 60)),
      defineFile({ path: prometheusConfigPath, text: renderServerConfig(server), from, onChange: reloadEffect(unit) }),
      defineFile({ path: alertRulesPath, text: renderRules(server), from, onChange: reloadEffect(unit) }),
      defineFile({ path: alertRuleTestsPath, text: renderRuleTests(server), from, onChange: noEffect }),
      waitForInterfaceDropIn(context, unit),
    ],
    onRemove: { acts: stopAndDisableActions(unit), interrupts, maxSeconds: 20 },
    needs: { packages: { prometheus: '/usr/bin/prometheus' }, directories: ['/etc/prometheus'] },
    check: [
      configCheck(`promtool accepts ${prometheusConfigPath}`, ['promtool', 'check', 'config', prometheusConfigPath]),
      // Without --lint-fatal, promtool reports a duplicate rule as a failure but exits with 0.
      configCheck(`promtool accepts ${alertRulesPath}`, ['promtool', 'check', 'rules', '--lint-fatal', alertRulesPath]),
      configCheck('every alert fires when it has to, and only then', ['promtool', 'test', 'rules', alertRuleTestsPath]),
    ],
    probe: prometheusReadyProbes('server', host, address),
  })
}

function alertmanagerPart(context: HostContext, { peers, receiver }: AlertmanagerSettings): Part {
  const { host, address, from } = context
  const unit = prometheusUnits.alertmanager
  const interrupts = [prometheusMemberId('alertmanager', host)]
  const args = [
    `--web.listen-address=${formatHostAndPort(address, prometheusPorts.alertmanager)}`,
    `--cluster.listen-address=${peers.length === 0 ? '' : formatHostAndPort(address, prometheusPorts.mesh)}`,
    ...peers.map((peer) => `--cluster.peer=${peer}`),
  ]
  const config = alertmanagerConfigPath
  const texts = receiver.kind === 'notify' ? renderLabTargetsFiles(receiver) : { [config]: renderReceiver(receiver) }
  // Readable only by root and the daemon's group, because they may contain a secret.
  const restricted = { mode: '0640', owner: 'root:prometheus', from, onChange: reloadEffect(unit) }
  const packages = { 'prometheus-alertmanager': '/usr/bin/prometheus-alertmanager' }
  return definePart({
    id: 'prometheus.alertmanager',
    layer: layers.applications,
    files: [
      argsFile(context, 'prometheus-alertmanager', args, restartEffect(unit, interrupts, 20)),
      ...Object.entries(texts).map(([path, text]) => defineFile({ path, text, ...restricted })),
      waitForInterfaceDropIn(context, unit),
    ],
    onRemove: { acts: stopAndDisableActions(unit), interrupts, maxSeconds: 20 },
    needs: { packages, directories: ['/etc/prometheus'] },
    check: [configCheck(`amtool accepts ${config}`, ['amtool', 'check-config', config])],
    probe: prometheusReadyProbes('alertmanager', host, address),
  })
}

function exporterPart(context: HostContext, facts: readonly MonitoredFact[]): Part {
  const unit = 'prometheus-node-exporter.service'
  const interrupts = [prometheusMemberId('node-exporter', context.host)]
  const socket = formatHostAndPort(context.address, prometheusPorts.exporter)
  const args = [`--web.listen-address=${socket}`, `--collector.textfile.directory=${textfileDirectory}`]
  const packages: Record<string, string> = { 'prometheus-node-exporter': '/usr/bin/prometheus-node-exporter' }
  if (facts.some(({ kind }) => kind === 'peer')) packages['iputils-ping'] = '/usr/bin/ping'
  return definePart({
    id: 'prometheus.node-exporter',
    layer: layers.applications,
    files: [
      argsFile(context, 'prometheus-node-exporter', args, restartEffect(unit, interrupts, 5)),
      waitForInterfaceDropIn(context, unit),
      ...renderFactsFiles(context, facts),
    ],
    onRemove: { acts: [unit, factsTimerUnit].flatMap(stopAndDisableActions), interrupts, maxSeconds: 5 },
    needs: { packages, directories: [textfileDirectory] },
    // node exporter cannot check its arguments in advance. It exits on an invalid one, which the probe detects.
    probe: [
      unitActiveProbe(unit, 10),
      tcpListenProbe(`node exporter listens at ${socket}`, socket),
      unitActiveProbe(factsTimerUnit, 10),
      factsFreshProbe,
    ],
  })
}

const factsFreshProbe: Probe = defineProbe({
  title: `${factsOutputPath} is written every half minute`,
  run: ['find', textfileDirectory, '-name', 'quorate.prom', '-newermt', '2 minutes ago'],
  stdout: String.raw`quorate\.prom$`,
  withinSeconds: 90,
})

/** Renders facts.sh, its list of facts, and the systemd service and timer that run it. */
function renderFactsFiles({ from }: HostContext, facts: readonly MonitoredFact[]): readonly ManagedFile[] {
  const file = (path: string, text: FileContent, onChange = noEffect) => defineFile({ path, text, from, onChange })
  const units = '/etc/systemd/system/quorate-facts'
  const restart = restartEffect(factsTimerUnit, [], 0)
  return [
    { ...file(factsScriptPath, [script.text]), mode: '0755' },
    file(factsConfigPath, template(asked, { lines: facts.map(formatFact) })),
    file(`${units}.service`, template(factsService, { scriptFile: factsScriptPath }), restart),
    file(`${units}.timer`, template(factsTimer, {}), restart),
  ]
}

function formatFact(fact: MonitoredFact): string {
  if (fact.kind === 'quorum') return 'quorum'
  if (fact.kind === 'address') return `address ${fact.network} ${fact.address}`
  return `peer ${fact.network} ${fact.host} ${fact.address}`
}

/** Renders the file in /etc/default from which a Debian daemon reads its arguments at startup. */
function argsFile({ from }: HostContext, daemon: string, args: readonly string[], onChange: HostEffect): ManagedFile {
  const text = template(argumentsFile, { arguments: args })
  return defineFile({ path: `/etc/default/${daemon}`, text, from, onChange })
}

/** Makes the unit wait for its interface at boot, because it would fail without its address. */
function waitForInterfaceDropIn(context: HostContext, unit: string): ManagedFile {
  const interfaces = context.interface === null ? [] : [context.interface]
  const dropIn = { unit, after: ['networking.service'], interfaces, startPost: null, stopPost: null }
  return renderSystemdDropIn(dropIn, context.from, daemonReloadEffect)
}

/** A restart is needed because arguments are read only at startup. */
function restartEffect(unit: string, interrupts: readonly string[], maxSeconds: number): HostEffect {
  return { acts: [daemonReloadAction, ...enableAndRestartActions(unit)], interrupts, maxSeconds }
}

/** Sends SIGHUP. An invalid file would leave the old configuration active, but the check has already validated it. */
function reloadEffect(unit: string): HostEffect {
  return { acts: [daemonReloadAction, ...startAndReloadActions(unit)], interrupts: [], maxSeconds: 1 }
}

function configCheck(title: string, run: readonly string[]): Probe {
  return defineProbe({ title, run, stderrNot: 'FAILED|error|warn|unknown' })
}

/** Prometheus does not respond until it has loaded its stored data, or if its configuration is invalid. */
export function prometheusReadyProbes(daemon: PrometheusDaemon, host: string, address: string): readonly Probe[] {
  const url = `http://${formatHostAndPort(address, prometheusPorts[daemon])}`
  const title = `${prometheusTitles[daemon]}@${host} answers at ${url}`
  const run =
    daemon === 'server'
      ? ['promtool', 'query', 'instant', url, 'vector(1)']
      : ['amtool', `--alertmanager.url=${url}`, 'cluster', 'show']
  // Prometheus may need to load days of samples.
  return [unitActiveProbe(prometheusUnits[daemon], 10), defineProbe({ title, run, withinSeconds: 60 })]
}

export function prometheusMemberId(daemon: PrometheusDaemon | 'node-exporter', host: string): string {
  return `prometheus.${daemon}@${host}`
}
