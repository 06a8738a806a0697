/** Alertmanager's configuration for the targets under "notify" in lab.yaml. */
import {
  defaultDebianRelease,
  listNodes,
  serviceDefinition,
  template,
  type FileContent,
  type Host,
  type HostEffect,
  type Lab,
  type LabPath,
  type ManagedFile,
} from '../renderer.ts'
import { listMessageTargets, type AlertTarget } from '../shared/health/alert-targets.ts'
import { notifySecretPlaceholder, type HttpTarget, type MailTarget } from '../shared/model/notify-targets.ts'
import { defineFile } from '../shared/model/defaults.ts'
import { buildChatConfig } from './chat-receivers.ts'
import configTemplate from './lab-targets.yml.njk'
import { alertmanagerConfigPath } from './paths.ts'

export type LabTargetsReceiver = {
  readonly kind: 'notify'
  readonly targets: Readonly<Record<string, AlertTarget>>
  readonly nodes: readonly string[]
  /** Set if the lab has Ceph, whose alerts the nodes send. */
  readonly ceph?: true
}

/** Makes ntfy show the alerts' summaries instead of Alertmanager's JSON. */
const ntfyQuery = `?${new URLSearchParams({
  tpl: 'yes',
  t: '{{.status}}: {{.commonLabels.alertname}}',
  m: '{{range .alerts}}{{.annotations.summary}}. {{end}}',
}).toString()}`

export function buildLabTargetsReceiver(lab: Lab, server: Host): LabTargetsReceiver {
  const targets = listMessageTargets(lab).filter(([, target]) => canUseTarget(server, target))
  return {
    kind: 'notify',
    targets: Object.fromEntries(targets),
    nodes: listNodes(lab).map(({ name }) => name),
    ...(serviceDefinition(lab, 'ceph') === null ? {} : { ceph: true }),
  }
}

/** Alertmanager 0.25 cannot read a URL from a file, and shows the URLs of its configuration on its status page. */
export function canUseTarget({ debian = defaultDebianRelease }: Host, { secrets }: AlertTarget): boolean {
  return debian > 12 || !secrets.includes('url')
}

export function renderLabTargetsFiles(
  { targets, nodes, ceph }: LabTargetsReceiver,
  from: readonly LabPath[],
  onChange: HostEffect,
): readonly ManagedFile[] {
  const file = (path: string, text: FileContent): ManagedFile => {
    return defineFile({ path, mode: '0640', owner: 'root:prometheus', text, from, onChange })
  }
  const entries = Object.entries(targets)
  // JSON is valid YAML.
  const values = {
    emails: entries.flatMap(([name, target]) => (target.kind === 'email' ? emailValues(name, target) : [])),
    webhooks: JSON.stringify(
      entries.flatMap(([name, target]) =>
        target.kind === 'ntfy' || target.kind === 'webhook' ? webhookConfig(name, target) : [],
      ),
    ),
    chats: (['discord', 'slack'] as const).flatMap((kind) => {
      const configs = entries.flatMap(([name, target]) =>
        target.kind === kind ? buildChatConfig(kind, targetFile(name, 'url')) : [],
      )
      return configs.length === 0 ? [] : `${kind}_configs: ${JSON.stringify(configs)}`
    }),
    hasCeph: ceph === true,
    nodes: JSON.stringify(nodes.join('|')),
  }
  return [
    file(alertmanagerConfigPath, template(configTemplate, values)),
    ...entries.flatMap(([name, { kind, secrets, ca }]) => [
      ...(kind === 'email' ? [] : secrets).map((key) =>
        file(targetFile(name, key), [
          notifySecretPlaceholder(name, key),
          ...(kind === 'ntfy' && key === 'url' ? [ntfyQuery] : []),
          '\n',
        ]),
      ),
      ...(ca === null ? [] : [file(targetFile(name, 'ca'), [ca])]),
    ]),
  ]
}

/** The password is not in a file of its own, because Alertmanager 0.25 would send the file's final newline too. */
function emailValues(name: string, target: MailTarget) {
  return {
    lines: Object.entries(emailConfig(name, target)).map(([key, value]) => `${key}: ${JSON.stringify(value)}`),
    password: target.user === null ? null : notifySecretPlaceholder(name, 'password'),
  }
}

function emailConfig(name: string, { to, from, host, port, tls, user, ca }: MailTarget): object {
  return {
    to: to.join(', '),
    from,
    smarthost: host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
    // This means STARTTLS. On port 465, Alertmanager uses TLS regardless.
    require_tls: tls === 'starttls',
    ...(user === null ? {} : { auth_username: user }),
    ...tlsConfig(name, ca),
  }
}

function webhookConfig(name: string, { kind, url, secrets, ca }: HttpTarget): object {
  const authorization = secrets.includes('token')
    ? { authorization: { credentials_file: targetFile(name, 'token') } }
    : {}
  return {
    ...(url === null ? { url_file: targetFile(name, 'url') } : { url: kind === 'ntfy' ? `${url}${ntfyQuery}` : url }),
    // ntfy limits the size of a request.
    ...(kind === 'ntfy' ? { max_alerts: 5 } : {}),
    send_resolved: true,
    http_config: { follow_redirects: false, ...authorization, ...tlsConfig(name, ca) },
  }
}

function tlsConfig(name: string, ca: string | null): object {
  return ca === null ? {} : { tls_config: { ca_file: targetFile(name, 'ca') } }
}

function targetFile(name: string, key: string): string {
  return `/etc/prometheus/notify-${name}.${key}`
}
