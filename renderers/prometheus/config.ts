/**
 * Renders the YAML files of Prometheus and Alertmanager. Every value is written as a quoted JSON string, which YAML
 * parses the same way, so that no value can break out of its quotes.
 */
import type { FileContent, SecretPlaceholder } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { mapValues } from '../shared/collections.ts'
import { implicitTlsMailPort } from '../shared/health/alert-targets.ts'
import type { PrometheusServerSettings, AlertReceiver } from './settings.ts'
import { alertRulesPath } from './paths.ts'
import prometheusYml from './prometheus.yml.njk'
import { builtinPrometheusAlerts } from './alerts.ts'
import rules from './rules.njk'
import ruleTests from './rule-tests.njk'
import alertmanagerYml from './alertmanager.yml.njk'

export function renderServerConfig({ lab, interval, alertmanagers, jobs }: PrometheusServerSettings): FileContent {
  return template(prometheusYml, {
    lab: quote(lab),
    interval,
    rulesFile: quote(alertRulesPath),
    alertmanagers: alertmanagers.map(quote),
    jobs: jobs.map(({ name, scheme, path, targets }) => ({
      ...mapValues({ name, scheme, path }, quote),
      isSpecial: scheme !== 'http' || path !== '/metrics',
      targets: targets.map((target) => mapValues(target, quote)),
    })),
  })
}

export function renderRules(server: PrometheusServerSettings): FileContent {
  const own = Object.entries(server.rules).map(([name, rule]) => ({ name, ...rule }))
  const alerts = [...builtinPrometheusAlerts(server), ...own].map((alert) => {
    const { name, expr, severity = 'warning', summary } = alert
    return mapValues({ name, expr, for: alert.for ?? null, severity, summary }, quote)
  })
  return template(rules, { group: quote(server.lab), alerts })
}

export function renderRuleTests(server: PrometheusServerSettings): FileContent {
  const tests = builtinPrometheusAlerts(server).flatMap(({ name, for: duration, severity, ...cases }) => {
    // A test is evaluated 10 minutes after the alert's "for" duration has passed.
    const minutes = Number.parseInt(duration, 10) * (duration.endsWith('h') ? 60 : 1)
    const test = (outcome: 'fires' | 'holds', series: Readonly<Record<string, string>>) => ({
      name: quote(`${name} ${outcome}`),
      alert: quote(name),
      at: `${minutes + 10}m`,
      fires: outcome === 'fires',
      // Repeats or increments the value for longer than any alert's "for" duration.
      series: Object.entries(series).map(([key, value]) => ({ name: quote(key), values: quote(`${value}x100`) })),
    })
    const { labels, summary } = cases.firingCase
    const expected = { labels: mapValues({ ...labels, severity }, quote), summary: quote(summary) }
    return [
      { ...test('fires', cases.firingCase.series), ...expected },
      { ...test('holds', cases.quietSeries), labels: {}, summary: '' },
    ]
  })
  return template(ruleTests, { rulesFile: quote(alertRulesPath), tests })
}

export function renderReceiver(receiver: AlertReceiver): FileContent {
  const placeholder = (secret: string): SecretPlaceholder => ({ secret, kind: 'text', half: 'whole' })
  if (receiver.kind === 'webhook') {
    const token = receiver.token === null ? null : placeholder(receiver.token)
    return template(alertmanagerYml, { webhook: { url: quote(receiver.url), token }, email: null })
  }
  const { to, from, server, login } = receiver
  const email = {
    to: to.map(quote),
    from: quote(from),
    server: quote(server),
    isImplicitTls: server.endsWith(`:${implicitTlsMailPort}`),
    login: login === null ? null : { user: quote(login.user), password: placeholder(login.password) },
  }
  return template(alertmanagerYml, { webhook: null, email })
}

function quote(text: string | null): string | null {
  return text === null ? null : JSON.stringify(text)
}
