/** Alertmanager's configuration for the targets under "notify" in lab.yaml. */
import {
  defaultDebianRelease,
  listNodes,
  serviceDefinition,
  template,
  type FileContent,
  type Host,
  type Lab,
} from '../renderer.ts'
import {
  listMessageTargets,
  notifySecretPlaceholder,
  type AlertTarget,
  type HttpTarget,
  type MailTarget,
} from '../shared/health/alert-targets.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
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

/** Returns alertmanager.yml and the files that it refers to, by path. */
export function renderLabTargetsFiles(receiver: LabTargetsReceiver): Readonly<Record<string, FileContent>> {
  const files: Record<string, FileContent> = { [alertmanagerConfigPath]: renderConfig(receiver) }
  for (const [name, { kind, secrets, ca }] of Object.entries(receiver.targets)) {
    for (const key of kind === 'email' ? [] : secrets) {
      const query = kind === 'ntfy' && key === 'url' ? [ntfyQuery] : []
      files[targetFile(name, key)] = [notifySecretPlaceholder(name, key), ...query, '\n']
    }
    if (ca !== null) files[targetFile(name, 'ca')] = [ca]
  }
  return files
}

/** The values are written as JSON, which is valid YAML. */
function renderConfig({ targets, nodes, ceph }: LabTargetsReceiver): FileContent {
  const emails: object[] = []
  const webhooks: object[] = []
  const chats: Record<'discord' | 'slack', object[]> = { discord: [], slack: [] }
  for (const [name, target] of Object.entries(targets)) {
    const { kind } = target
    if (kind === 'email') emails.push(emailValues(name, target))
    if (kind === 'ntfy' || kind === 'webhook') webhooks.push(webhookConfig(name, target))
    if (kind === 'discord' || kind === 'slack') chats[kind].push(buildChatConfig(kind, targetFile(name, 'url')))
  }
  const usedChats = Object.entries(chats).filter(([, configs]) => configs.length > 0)
  return template(configTemplate, {
    emails,
    webhooks: JSON.stringify(webhooks),
    chats: usedChats.map(([kind, configs]) => `${kind}_configs: ${JSON.stringify(configs)}`),
    hasCeph: ceph === true,
    nodes: JSON.stringify(nodes.join('|')),
  })
}

/** The password is not in a file of its own, because Alertmanager 0.25 would send the file's final newline too. */
function emailValues(name: string, { to, from, host, port, tls, user, ca }: MailTarget): object {
  const config = {
    to: to.join(', '),
    from,
    smarthost: formatHostAndPort(host, port),
    // This means STARTTLS. On port 465, Alertmanager uses TLS regardless.
    require_tls: tls === 'starttls',
    ...(user === null ? {} : { auth_username: user }),
    ...tlsConfig(name, ca),
  }
  const lines = Object.entries(config).map(([key, value]) => `${key}: ${JSON.stringify(value)}`)
  return { lines, password: user === null ? null : notifySecretPlaceholder(name, 'password') }
}

function webhookConfig(name: string, { kind, url, secrets, ca }: HttpTarget): object {
  const token = secrets.includes('token') ? { authorization: { credentials_file: targetFile(name, 'token') } } : {}
  return {
    ...(url === null ? { url_file: targetFile(name, 'url') } : { url: kind === 'ntfy' ? `${url}${ntfyQuery}` : url }),
    // ntfy limits the size of a request.
    ...(kind === 'ntfy' ? { max_alerts: 5 } : {}),
    send_resolved: true,
    http_config: { follow_redirects: false, ...token, ...tlsConfig(name, ca) },
  }
}

function tlsConfig(name: string, ca: string | null): object {
  return ca === null ? {} : { tls_config: { ca_file: targetFile(name, 'ca') } }
}

function targetFile(name: string, key: string): string {
  return `/etc/prometheus/notify-${name}.${key}`
}

/** For Discord and Slack. Labels come from scraped hosts, and must never mention anybody. */
const breakMentions = 'reReplaceAll "@" "@\\u200b" | reReplaceAll "<" "‹" | reReplaceAll ">" "›"'
const title = `{{ .Status }}: {{ .CommonLabels.alertname | ${breakMentions} }}`
const text = `{{ range .Alerts }}{{ .Status }}: {{ .Annotations.summary | ${breakMentions} }}\n{{ end }}`

function buildChatConfig(kind: 'discord' | 'slack', urlFile: string): object {
  const common = { send_resolved: true, http_config: { follow_redirects: false }, title }
  return kind === 'discord'
    ? { ...common, webhook_url_file: urlFile, message: text }
    : { ...common, api_url_file: urlFile, text, fallback: title, link_names: false }
}
