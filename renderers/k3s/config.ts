import type { K3sSettings } from './settings.ts'

export const tokenFile = '/etc/rancher/k3s/token'
export const tokenSecret = 'k3s.token'

/**
 * config.yaml: flags of "k3s server" or "k3s agent" without their dashes (docs.k3s.io/installation/configuration). It is JSON, which YAML reads as it is, so
 * that no value can end another one. An empty list gives no flag (pkg/configfilearg/parser.go).
 * Names and defaults: pkg/cli/cmds/server.go and agent.go of k3s. What has to be equal, what a restart changes, and in which version each was read: docs/kubernetes.md.
 */
export function configOf(mine: K3sSettings): string {
  const flags = mine.role === 'server' ? serverFlags(mine) : { server: url(mine.cluster.api[0] ?? firstOf(mine)) }
  const own = {
    'node-name': mine.name,
    'node-ip': mine.address,
    'token-file': tokenFile,
    'flannel-iface': mine.cluster.podInterface,
  }
  return `# Written by quorate: edit the lab, not this file.\n${JSON.stringify({ ...own, ...flags }, null, 2)}\n`
}

function serverFlags(mine: K3sSettings) {
  const { api, pods, services, datastore, disable } = mine.cluster
  const begins = mine.cluster.servers[0]?.name === mine.name
  // By its own address: whoever has the virtual one may not be there yet.
  const joined = begins ? { 'cluster-init': true } : { server: url(firstOf(mine)) }
  return {
    ...(datastore.length > 0 ? { 'datastore-endpoint': datastore.join(',') } : joined),
    'advertise-address': mine.address,
    'tls-san': api,
    'cluster-cidr': pods,
    'service-cidr': services,
    disable,
  }
}

function firstOf({ cluster }: K3sSettings): string {
  return cluster.servers[0]?.address ?? ''
}

function url(address: string): string {
  return `https://${address.includes(':') ? `[${address}]` : address}:6443`
}
