/** The URLs of an etcd member, and the probe of its member list. */
import type { Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { EtcdClusterSettings, EtcdMember } from './settings.ts'

/**
 * The client and peer ports are the ones registered for etcd. Prometheus uses the metrics port, which is read-only,
 * unlike the client port.
 */
export const etcdPorts = { client: 2379, peer: 2380, metrics: 2381 } as const

export function etcdPeerUrl({ address }: EtcdMember): string {
  return `http://${address}:${etcdPorts.peer}`
}

export function etcdClientUrl({ address }: EtcdMember): string {
  return `http://${address}:${etcdPorts.client}`
}

export function etcdMetricsUrl({ address }: EtcdMember): string {
  return `http://${address}:${etcdPorts.metrics}`
}

/**
 * Avoids /var/lib/etcd/default, which contains the data of the single-member cluster that Debian starts when the
 * package is installed.
 */
export function etcdDataDirectory({ name }: Pick<EtcdClusterSettings, 'name'>): string {
  return `/var/lib/etcd/quorate-${name}`
}

/** The member's ID in quorate's etcd group. */
export function etcdGroupMemberId(host: string): string {
  return `etcd@${host}`
}

/**
 * Checks that `endpoints` report exactly these members, all started and voting. This detects a member that once started
 * as its own cluster, which reports itself healthy but lists only itself.
 * etcdctl 3.4.23 prints one member per line: "a91dfedfb23e9e3, started, a, http://10.8.0.11:2380,
 * http://10.8.0.11:2379, false". The name is empty until the member has started. The last field is true for a learner,
 * which has no vote.
 */
export function etcdMemberListProbe(
  title: string,
  endpoints: readonly EtcdMember[],
  members: readonly EtcdMember[],
): Probe {
  const rows = members.map(
    (member) =>
      String.raw`(?=[^]*^[0-9a-f]+, started, ${member.name}, ${escapeRegExp(etcdPeerUrl(member))}, [^,]+, false$)`,
  )
  const names = members.map(({ name }) => name).join('|')
  return defineProbe({
    title,
    run: [...etcdctlBaseCommand(endpoints), 'member', 'list'],
    // Anchored at the very start of the output.
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^[0-9a-f]+, [a-z]+, (?!(?:${names}),))`,
    quote: '(?<=^[0-9a-f]+, )[a-z]+, [^,]*, [^,]*',
    withinSeconds: 30,
  })
}

/** The start of an etcdctl command line that connects to any of these members. */
export function etcdctlBaseCommand(members: readonly EtcdMember[]): readonly string[] {
  return ['etcdctl', `--endpoints=${members.map(etcdClientUrl).join(',')}`]
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[.[\]]/g, String.raw`\$&`)
}
