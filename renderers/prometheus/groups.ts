import { networkAttachmentId, type Group, type ClientFacingService, type PerHost, type Probe } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import { prometheusPorts, type PrometheusSettings } from './settings.ts'

export type PrometheusDaemonKind = 'server' | 'alertmanager'
type Role = PrometheusDaemonKind | 'node-exporter'

const units = { server: 'prometheus.service', alertmanager: 'prometheus-alertmanager.service' } as const

/**
 * Returns one pool of Prometheus servers and one of Alertmanagers. A single instance may be down during a change,
 * because no service depends on it.
 */
export function prometheusAvailabilityGroups(byHost: PerHost<PrometheusSettings>): readonly Group[] {
  const daemons = (['alertmanager', 'server'] as const).flatMap((daemon): readonly Group[] => {
    const hosts = Object.entries(byHost).filter(([, settings]) => settings[daemon] !== null)
    if (hosts.length === 0) return []
    return [
      {
        id: `prometheus.${daemon}`,
        kind: 'pool',
        minimum: Math.min(1, hosts.length - 1),
        soakSeconds: 2,
        members: hosts.map(([host, settings]) => ({
          id: prometheusGroupMemberId(daemon, host),
          host,
          votes: 1,
          needs: [[networkAttachmentId(settings.network, host)]],
          provides: [],
          up: [systemdUnitActiveProbe(units[daemon], 10), prometheusReadyProbe(daemon, host, settings)],
        })),
        agree: [],
        offers: hosts.map(([host, settings]) => portOffer(daemon, host, settings)),
      },
    ]
  })
  return [...daemons, ...exporterGroups(byHost)]
}

/**
 * Each exporter depends on the network that it listens in, so it is deployed after the service that provides that
 * network. Exporters are not probed and may all be down, because a gap in monitoring is no reason to stop a rollout.
 */
function exporterGroups(byHost: PerHost<PrometheusSettings>): readonly Group[] {
  const members = Object.entries(byHost)
    .filter(([, { facts }]) => facts !== null)
    .map(([host, { network }]) => ({
      id: prometheusGroupMemberId('node-exporter', host),
      host,
      votes: 1,
      needs: [[networkAttachmentId(network, host)]],
      provides: [],
      up: [],
    }))
  if (members.length === 0) return []
  return [{ id: 'prometheus.node-exporter', kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }]
}

/** The group member ID of a daemon on a host. */
export function prometheusGroupMemberId(daemon: Role, host: string): string {
  return `prometheus.${daemon}@${host}`
}

/**
 * Checks that the daemon responds. Prometheus does not respond until it has loaded its stored data, or if its
 * configuration is invalid.
 */
export function prometheusReadyProbe(
  daemon: PrometheusDaemonKind,
  host: string,
  { address }: PrometheusSettings,
): Probe {
  const url = `http://${formatHostAndPort(address, prometheusPorts[daemon])}`
  return defineProbe({
    title: `${daemon === 'server' ? 'Prometheus' : 'Alertmanager'}@${host} answers at ${url}`,
    run:
      daemon === 'server'
        ? ['promtool', 'query', 'instant', url, 'vector(1)']
        : ['amtool', `--alertmanager.url=${url}`, 'cluster', 'show'],
    // Prometheus may need to load days of samples.
    withinSeconds: 60,
  })
}

function portOffer(
  daemon: PrometheusDaemonKind,
  host: string,
  { network, address }: PrometheusSettings,
): ClientFacingService {
  const name = daemon === 'server' ? 'Prometheus' : 'Alertmanager'
  return { kind: 'port', title: `${name} on ${host} (${address})`, network, address, port: prometheusPorts[daemon] }
}
