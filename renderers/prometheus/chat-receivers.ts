/** Alertmanager's configuration for Discord and Slack. Labels come from scraped hosts, and must never mention anybody. */
const breakMentions = 'reReplaceAll "@" "@\\u200b" | reReplaceAll "<" "‹" | reReplaceAll ">" "›"'
const title = `{{ .Status }}: {{ .CommonLabels.alertname | ${breakMentions} }}`
const text = `{{ range .Alerts }}{{ .Status }}: {{ .Annotations.summary | ${breakMentions} }}\n{{ end }}`

export function buildChatConfig(kind: 'discord' | 'slack', urlFile: string): object {
  const common = { send_resolved: true, http_config: { follow_redirects: false }, title }
  return kind === 'discord'
    ? { ...common, webhook_url_file: urlFile, message: text }
    : { ...common, api_url_file: urlFile, text, fallback: title, link_names: false }
}
