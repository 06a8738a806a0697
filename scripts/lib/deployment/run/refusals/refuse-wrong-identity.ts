/** Proxmox VE takes a node's name from its host name, and its address from what that name resolves to. */
import { shownText } from '../../../bundle/text.ts'
import { refusedRun } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import type { Formation } from '../../cluster/formation.ts'
import { parseMembers, readMembersFile } from '../../cluster/members-file.ts'
import { fileIn } from '../../state/file-in.ts'
import type { Course } from '../../step/course.ts'
import type { Run } from '../run.ts'

/** Throws a FailureError if a server would enter the cluster under another name than the lab's. No option of pvecm sets the name. */
export async function refuseOtherHostName({ session }: Run, formation: Formation | null): Promise<void> {
  if (formation === null) return
  const entering = [...(formation.founder === null ? [] : [formation.founder]), ...formation.joins]
  const named = await allOf(entering, async ({ host }) => {
    return { host, name: parseMembers(await readMembersFile(session, host)).name }
  })
  const wrong = named.filter(({ host, name }) => name !== host)
  if (wrong.length === 0) return
  throw refusedRun(
    'node-identity-mismatch',
    wrong
      .map(({ host, name }) => `${host} has the host name ${JSON.stringify(name)}, and would enter the cluster as that`)
      .join('; '),
    wrong.map(({ host }) => host).join(', '),
    "rename the node in the lab; or, on a server without guests, write the lab's name into /etc/hostname and /etc/hosts, and reboot it",
  )
}

/**
 * Throws a FailureError if /etc/hosts would give a member's name another of its addresses. The cluster would only notice at the next reboot, when no rollback
 * timer is left. A node whose old address goes away has no choice.
 */
export async function refuseOtherNodeAddress({ session, acceptOutage }: Run, course: Course): Promise<void> {
  const { rollout, facts, target } = course
  const changes = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const nodes = changes
    .filter(
      ({ host, path, kind }) =>
        path === '/etc/hosts' && kind !== 'removed' && facts.get(host)?.pve?.nodes.includes(host),
    )
    .map(({ host }) => host)
    .filter((host) => !acceptOutage.includes(`address@${host}`))
  const found = await allOf(nodes, async (host) => {
    const bundle = target.hosts[host]
    const textOf = (path: string) => shownText(target.contents[(bundle && fileIn(bundle, path)?.content) ?? ''] ?? [])
    const lines = textOf('/etc/hosts')
      .split('\n')
      .map((line) => line.split(/\s+/))
    const wanted = lines.find(([first = '#', ...names]) => !first.startsWith('#') && names.includes(host))?.[0]
    const address = parseMembers(await readMembersFile(session, host)).addresses.get(host)
    if (address === undefined || wanted === undefined || wanted === address) return []
    const stays =
      bundle?.way.addresses.includes(address) === true || textOf('/etc/network/interfaces').includes(` ${address}/`)
    return stays
      ? [{ host, what: `/etc/hosts would give ${host} the address ${wanted}, and the cluster knows it as ${address}` }]
      : []
  })
  const moved = found.flat()
  if (moved.length === 0) return
  throw refusedRun(
    'node-identity-mismatch',
    `${moved.map(({ what }) => what).join('; ')}; the other nodes would only connect there after a reboot`,
    moved.map(({ host }) => host).join(', '),
    `in services/hosts.yaml, name the network of the present addresses; or add --accept-outage ${moved.map(({ host }) => `address@${host}`).join(' ')}, and then run "systemctl restart pve-cluster" on each node`,
  )
}
