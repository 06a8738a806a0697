/**
 * Renders the files of each Prometheus part. Every YAML value is written as a quoted JSON string, which YAML parses the
 * same way, so that no value can break out of its quotes.
 */
import type { HostEffect, ManagedFile, LabPath, SecretPlaceholder, Template } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { implicitTlsMailPort } from '../shared/model/notify-targets.ts'
import { defineFile } from '../shared/model/defaults.ts'
import alertmanagerYml from './alertmanager.yml.njk'
import { builtinPrometheusAlerts, type PrometheusAlertRule } from './alerts.ts'
import argumentsFile from './arguments.njk'
import asked from './asked.njk'
import factsService from './facts.service.njk'
import script from './facts.sh'
import factsTimer from './facts.timer.njk'
import { selfCheckMetricConfigFields, type HostSelfCheckMetric } from './facts.ts'
import * as paths from './paths.ts'
import prometheusYml from './prometheus.yml.njk'
import ruleTests from './rule-tests.njk'
import rules from './rules.njk'
import type { AlertRuleDefinition } from './service.ts'
import type { AlertReceiver, ScrapeJob, PrometheusServerSettings } from './settings.ts'

/** Renders a world-readable file from a template. */
export function renderWorldReadableFile(
  path: string,
  source: Template,
  values: object,
  from: readonly LabPath[],
  onChange: HostEffect,
): ManagedFile {
  return defineFile({ path, text: template(source, values), from, onChange })
}

/** Renders the file in /etc/default from which a Debian daemon reads its arguments at startup. */
export function renderEtcDefaultArgsFile(
  unit: string,
  args: readonly string[],
  from: readonly LabPath[],
  onChange: HostEffect,
): ManagedFile {
  return renderWorldReadableFile(`/etc/default/${unit}`, argumentsFile, { arguments: args }, from, onChange)
}

/** Renders prometheus.yml, the alert rules and their tests. */
export function renderPrometheusServerFiles(
  server: PrometheusServerSettings,
  from: readonly LabPath[],
  reload: HostEffect,
  noEffect: HostEffect,
): readonly ManagedFile[] {
  const { lab, interval, alertmanagers } = server
  const alerts = builtinPrometheusAlerts(server)
  const allAlerts = [...alerts, ...Object.entries(server.rules).map(([name, rule]) => userAlert(name, rule))]
  const tests = alerts.flatMap(({ name, for: duration, severity, firingCase, quietSeries }) => [
    {
      name: quote(`${name} fires`),
      alert: quote(name),
      at: evaluationTime(duration),
      fires: true,
      series: testSeries(firingCase.series),
      labels: quoteLabels({ ...firingCase.labels, severity }),
      summary: quote(firingCase.summary),
    },
    {
      name: quote(`${name} holds`),
      alert: quote(name),
      at: evaluationTime(duration),
      fires: false,
      series: testSeries(quietSeries),
      labels: {},
      summary: '',
    },
  ])
  const config = {
    lab: quote(lab),
    interval,
    rulesFile: quote(paths.alertRulesPath),
    alertmanagers: alertmanagers.map(quote),
    jobs: server.jobs.map(jobValues),
  }
  return [
    renderWorldReadableFile(paths.prometheusConfigPath, prometheusYml, config, from, reload),
    renderWorldReadableFile(
      paths.alertRulesPath,
      rules,
      { group: quote(lab), alerts: allAlerts.map(alertValues) },
      from,
      reload,
    ),
    renderWorldReadableFile(
      paths.alertRuleTestsPath,
      ruleTests,
      { rulesFile: quote(paths.alertRulesPath), tests },
      from,
      noEffect,
    ),
  ]
}

/** Readable only by root and the daemon's group, because it may contain a secret. */
export function renderAlertmanagerConfig(
  receiver: AlertReceiver,
  from: readonly LabPath[],
  reload: HostEffect,
): ManagedFile {
  const none = { webhook: null, email: null }
  const values =
    receiver.kind === 'webhook'
      ? { ...none, webhook: { url: quote(receiver.url), token: secretPlaceholder(receiver.token) } }
      : {
          ...none,
          email: {
            to: receiver.to.map(quote),
            from: quote(receiver.from),
            server: quote(receiver.server),
            isImplicitTls: receiver.server.endsWith(`:${implicitTlsMailPort}`),
            login:
              receiver.login === null
                ? null
                : { user: quote(receiver.login.user), password: secretPlaceholder(receiver.login.password) },
          },
        }
  const configFile = renderWorldReadableFile(paths.alertmanagerConfigPath, alertmanagerYml, values, from, reload)
  return { ...configFile, mode: '0640', owner: 'root:prometheus' }
}

/** Renders facts.sh, its list of facts, and the systemd service and timer that run it. */
export function renderMetricsCollectorFiles(
  facts: readonly HostSelfCheckMetric[],
  from: readonly LabPath[],
  restart: HostEffect,
  noEffect: HostEffect,
): readonly ManagedFile[] {
  const lines = facts.map((fact) => selfCheckMetricConfigFields(fact).join(' '))
  const { metricsCollectorScriptPath } = paths
  const units = '/etc/systemd/system/quorate-facts'
  return [
    defineFile({
      path: metricsCollectorScriptPath,
      mode: '0755',
      text: [script.text],
      from,
      onChange: noEffect,
    }),
    renderWorldReadableFile(paths.metricsCollectorConfigPath, asked, { lines }, from, noEffect),
    renderWorldReadableFile(
      `${units}.service`,
      factsService,
      { scriptFile: metricsCollectorScriptPath },
      from,
      restart,
    ),
    renderWorldReadableFile(`${units}.timer`, factsTimer, {}, from, restart),
  ]
}

function quote(text: string): string {
  return JSON.stringify(text)
}

function secretPlaceholder(secret: string | null): SecretPlaceholder | null {
  return secret === null ? null : { secret, kind: 'text', half: 'whole' }
}

function jobValues({ name, scheme, path, targets }: ScrapeJob) {
  return {
    name: quote(name),
    scheme: quote(scheme),
    path: quote(path),
    isSpecial: scheme !== 'http' || path !== '/metrics',
    targets: targets.map(({ address, host }) => ({
      address: quote(address),
      host: host === null ? null : quote(host),
    })),
  }
}

function userAlert(name: string, rule: AlertRuleDefinition): PrometheusAlertRule {
  const { expr, summary, severity = 'warning' } = rule
  return { name, expr, for: rule.for ?? null, severity, summary }
}

function alertValues(alert: PrometheusAlertRule) {
  return {
    name: quote(alert.name),
    expr: quote(alert.expr),
    for: alert.for === null ? null : quote(alert.for),
    severity: quote(alert.severity),
    summary: quote(alert.summary),
  }
}

function testSeries(series: Readonly<Record<string, string>>) {
  return Object.entries(series).map(([name, value]) => ({
    name: quote(name),
    // Repeats or increments the value for longer than any alert's "for" duration.
    values: quote(`${value}x100`),
  }))
}

/** A test is evaluated 10 minutes after the alert's "for" duration has passed. */
function evaluationTime(duration: string): string {
  const number = Number.parseInt(duration, 10)
  return `${(duration.endsWith('h') ? 60 * number : number) + 10}m`
}

function quoteLabels(labels: Readonly<Record<string, string>>) {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, quote(value)]))
}
