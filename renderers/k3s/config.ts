import type { K3sSettings } from './settings.ts'

export const k3sTokenPath = '/etc/rancher/k3s/token'
export const k3sTokenSecretId = 'k3s.token'
export const k3sAgentTokenPath = '/etc/rancher/k3s/agent-token'
export const k3sAgentTokenSecretId = 'k3s.agent-token'
/** Written on the host by rejoin.sh. Its options override those in config.yaml. */
export const k3sRejoinConfigPath = '/etc/rancher/k3s/config.yaml.d/quorate-rejoin.yaml'

/**
 * Renders config.yaml, which contains the flags of "k3s server" or "k3s agent" without their dashes
 * (docs.k3s.io/installation/configuration). The file is written as JSON, which is valid YAML, so that no value can
 * break out of its field. An empty list produces no flag (pkg/configfilearg/parser.go). Names and defaults are from
 * k3s's pkg/cli/cmds/server.go and agent.go. docs/decisions.md, "Sources for the k3s options", lists which flags
 * must match and which ones a restart applies.
 */
export function renderK3sConfig(settings: K3sSettings): string {
  const flags =
    settings.role === 'server'
      ? serverFlags(settings)
      : { server: apiUrl(settings.cluster.api[0] ?? firstServerAddress(settings)) }
  const commonFlags = {
    'node-name': settings.name,
    'node-ip': settings.address,
    'token-file': k3sTokenPath,
    'flannel-iface': settings.cluster.podInterface,
  }
  return `# Written by quorate: edit the lab, not this file.\n${JSON.stringify({ ...commonFlags, ...flags }, null, 2)}\n`
}

function serverFlags(settings: K3sSettings) {
  const { api, pods, services, datastore, disable, agentToken } = settings.cluster
  const isFirstServer = settings.cluster.servers[0]?.name === settings.name
  // Other servers join through the first server's own address, because the host with the virtual IP may not be up yet.
  const clusterFlags = isFirstServer ? { 'cluster-init': true } : { server: apiUrl(firstServerAddress(settings)) }
  return {
    ...(datastore.length > 0 ? { 'datastore-endpoint': datastore.join(',') } : clusterFlags),
    ...(agentToken === true ? { 'agent-token-file': k3sAgentTokenPath } : {}),
    'advertise-address': settings.address,
    'tls-san': api,
    'cluster-cidr': pods,
    'service-cidr': services,
    disable,
  }
}

function firstServerAddress({ cluster }: K3sSettings): string {
  return cluster.servers[0]?.address ?? ''
}

function apiUrl(address: string): string {
  return `https://${address.includes(':') ? `[${address}]` : address}:6443`
}
