/** Checks the IDs and tags that identify hosts. */
import { builtinHostGroups, hostLabPath, type Host } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

/** Node IDs and VMIDs must be unique. */
export function checkUniqueHostIds(draft: PartiallyResolvedLab): readonly Finding[] {
  const hosts = Object.values(draft.lab.hosts)
  return [
    ...duplicateIdErrors(hosts, 'id', ({ id }) => id),
    ...duplicateIdErrors(hosts, 'vmid', ({ guest }) => guest?.vmid ?? null),
  ]
}

function duplicateIdErrors(
  hosts: readonly Host[],
  key: 'id' | 'vmid',
  getId: (host: Host) => number | null,
): readonly Finding[] {
  const owners = new Map<number, string>()
  const ids = hosts.map(getId).filter((number) => number !== null)
  return hosts.flatMap((host) => {
    const number = getId(host)
    if (number === null) return []
    const owner = owners.get(number)
    owners.set(number, owner ?? host.name)
    if (owner === undefined) return []
    const message = `${key === 'vmid' ? 'VMID' : 'node ID'} ${number} is already used by "${owner}"`
    const help = `use a free one, for example ${Math.max(...ids) + 1}${key === 'vmid' ? ' (quorate next vmid)' : ''}`
    return [errorFinding(`${key}-taken`, hostLabPath(host, key), message, help)]
  })
}

/** A tag must not equal a host name or a built-in group, because lists of hosts and groups would be ambiguous. */
export function checkHostTagNameConflicts(draft: PartiallyResolvedLab): readonly Finding[] {
  const { lab, unresolved } = draft
  const isTaken = (tag: string) => Object.hasOwn(lab.hosts, tag) || unresolved.hosts.has(tag)
  return Object.values(lab.hosts).flatMap((host) =>
    host.tags.flatMap((tag) => {
      const isGroup = (builtinHostGroups as readonly string[]).includes(tag)
      if (!isGroup && !isTaken(tag)) return []
      const message = isGroup
        ? `"${tag}" is a built-in group and cannot be used as a tag`
        : `the tag "${tag}" is also the name of a host`
      const help = 'rename the tag'
      return [errorFinding('tag-is-a-name', hostLabPath(host, 'tags'), message, help)]
    }),
  )
}
