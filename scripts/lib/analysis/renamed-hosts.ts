import type { Host, Lab } from '../../../renderers/renderer.ts'

/** Returns one line per renamed host. Hosts are matched by VMID or node ID. */
export function describeRenamedHosts(before: Lab, after: Lab): string {
  const [removed, added] = [exclusiveHosts(before, after), exclusiveHosts(after, before)]
  return added
    .flatMap((host) => {
      const previous = removed.find((other) => hostIdentity(other) === hostIdentity(host))
      if (previous === undefined) return []
      const advice =
        host.kind === 'guest'
          ? ''
          : `, but a node's file must be named after the server's hostname, which quorate does not change. Rename the file back to nodes/${previous.name}.yaml, or rename the server first`
      return [`${previous.name} is renamed to ${host.name}${advice}\n`]
    })
    .join('')
}

function exclusiveHosts(lab: Lab, other: Lab): readonly Host[] {
  return Object.values(lab.hosts).filter(({ name }) => !Object.hasOwn(other.hosts, name))
}

function hostIdentity({ kind, id, guest }: Host): string {
  return `${kind} ${guest?.vmid ?? id ?? ''}`
}
