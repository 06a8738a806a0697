/** Where a member is spoken to, and what it knows of the others. */
import type { Probe } from '../renderer.ts'
import type { Cluster, ClusterMember } from './settings.ts'

/** The first two as registered for etcd. The last one tells Prometheus how the member is and can change nothing, which the clients' port can. */
export const ports = { client: 2379, peer: 2380, metrics: 2381 } as const

/** Where the other members speak to it. */
export function peerUrl({ address }: ClusterMember): string {
  return `http://${address}:${ports.peer}`
}

/** Where clients do. */
export function clientUrl({ address }: ClusterMember): string {
  return `http://${address}:${ports.client}`
}

export function metricsUrl({ address }: ClusterMember): string {
  return `http://${address}:${ports.metrics}`
}

/** Never /var/lib/etcd/default: there is what Debian's etcd began alone with when its package was installed. */
export function dataFolder({ name }: Pick<Cluster, 'name'>): string {
  return `/var/lib/etcd/quorate-${name}`
}

/** Its id in the group. */
export function memberId(host: string): string {
  return `etcd@${host}`
}

/**
 * Who is asked has exactly these members, each of them started and with a vote. One that started alone once, with whatever data, goes on alone and says
 * that it is well: it knows itself only. What etcdctl 3.4.23 prints: "a91dfedfb23e9e3, started, a, http://10.8.0.11:2380, http://10.8.0.11:2379, false",
 * one member a line; the name is empty until it has started, and the last word is whether it is a learner, which has no vote.
 */
export function knows(title: string, asked: readonly ClusterMember[], members: readonly ClusterMember[]): Probe {
  const rows = members.map(
    (member) => String.raw`(?=[^]*^[0-9a-f]+, started, ${member.name}, ${escaped(peerUrl(member))}, [^,]+, false$)`,
  )
  const names = members.map(({ name }) => name).join('|')
  return {
    title,
    run: [...ask(asked), 'member', 'list'],
    exit: [0],
    // From the very beginning of what is printed.
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^[0-9a-f]+, [a-z]+, (?!(?:${names}),))`,
    quote: '(?<=^[0-9a-f]+, )[a-z]+, [^,]*, [^,]*',
    withinSeconds: 30,
  }
}

/** etcdctl, asking one of these members. */
export function ask(members: readonly ClusterMember[]): readonly string[] {
  return ['etcdctl', `--endpoints=${members.map(clientUrl).join(',')}`]
}

function escaped(text: string): string {
  return text.replaceAll(/[.[\]]/g, String.raw`\$&`)
}
