/**
 * Finds the guests that each guest needs: those under its "after", and the servers of its storages. This is what the lab
 * says. A command that is connected asks the nodes; see bundle/guests/storage-dependants.ts.
 */
import {
  errorFinding,
  hostLabPath,
  serviceDefinition,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
} from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { listGuestItems } from '../../shared/guests/keys.ts'
import type { ProxmoxService } from '../schema.ts'
import { unique } from '../../shared/collections.ts'
import { listGuestsWithCreateOptions, resolveGuestHardwareSpec } from './guest-spec.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from './select-guests.ts'

export interface GuestDependencies {
  /** The guests that each guest needs directly. A dependency that would close a cycle is left out. */
  readonly needs: ReadonlyMap<string, readonly string[]>
  /** The guest or node that serves each storage, by storage ID. */
  readonly servers: ReadonlyMap<string, string>
  /** For each guest, the storages that it uses and another host of the lab serves, with their servers. */
  readonly storageServersByGuest: ReadonlyMap<string, Readonly<Record<string, string>>>
  readonly findings: readonly Finding[]
}

export function findGuestDependencies(lab: Lab): GuestDependencies {
  const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
  const needs = new Map(guests.map(({ name }) => [name, [] as string[]]))
  const findings: Finding[] = []
  /** Returns the cycle in words instead, if there would be one. */
  const addDependency = (guest: string, needed: string): string | null => {
    const path = findPath(needs, needed, guest)
    if (path === null) needs.get(guest)?.push(needed)
    return path && [guest, ...path].join(' → ')
  }
  for (const host of guests)
    for (const [index, name] of (host.guest.after ?? []).entries()) {
      const at = hostLabPath(host, 'after', index)
      const cycle = needs.has(name) ? addDependency(host.name, name) : null
      if (!needs.has(name))
        findings.push(
          errorFinding(
            'unknown-guest',
            at,
            `there is no guest "${name}"`,
            formatDidYouMeanHelp(name, [...needs.keys()], 'guest'),
          ),
        )
      else if (cycle !== null)
        findings.push(
          errorFinding(
            'dependency-cycle',
            at,
            `these guests wait for each other: ${cycle}`,
            `remove "${name}" from "after"`,
          ),
        )
    }
  const servers = findStorageServers(lab)
  const storageServersByGuest = new Map<string, Readonly<Record<string, string>>>()
  for (const { host, storage } of servers.size === 0 ? [] : listStorageUses(lab)) {
    const server = servers.get(storage)
    if (server === undefined) continue
    if (server !== host.name)
      storageServersByGuest.set(host.name, { ...storageServersByGuest.get(host.name), [storage]: server })
    const cycle = needs.has(server) ? addDependency(host.name, server) : null
    if (cycle === null) continue
    const message = `${host.name} uses the storage "${storage}", which ${server} serves, so these guests wait for each other: ${cycle}`
    findings.push(
      warningFinding(
        'storage-cycle',
        hostLabPath(host, 'create'),
        message,
        server !== host.name
          ? `use a storage that ${server} does not serve, or check "after" of these guests`
          : `use a storage that ${server} does not serve`,
      ),
    )
  }
  return { needs, servers, storageServersByGuest, findings }
}

/** Returns the guest that serves the lab's backup storage, followed by the guests whose storages that one uses. */
export function listBackupServers(lab: Lab): readonly VmOrContainerHost[] {
  const server = findStorageServers(lab).get(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.backups?.storage ?? '')
  if (server === undefined) return []
  const { storageServersByGuest } = findGuestDependencies(lab)
  const names = new Set([server])
  for (const name of names) for (const other of Object.values(storageServersByGuest.get(name) ?? {})) names.add(other)
  return [...names].map((name) => lab.hosts[name]!).filter((host): host is VmOrContainerHost => host.guest !== null)
}

export function findStorageNodes(lab: Lab): Readonly<Record<string, string>> {
  return Object.fromEntries([...findStorageServers(lab)].filter(([, server]) => lab.hosts[server]?.kind === 'node'))
}

export function listHostIps({ addresses }: Host): readonly string[] {
  return Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
}

function findStorageServers(lab: Lab): ReadonlyMap<string, string> {
  const storages = Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {})
  return new Map(
    storages.flatMap(([id, { nfs, cifs, pbs }]) => {
      const server = (nfs ?? cifs ?? pbs)?.server.toLowerCase()
      if (server === undefined) return []
      const found = Object.values(lab.hosts).find((host) =>
        [host.name, `${host.name}.${lab.domain}`, ...listHostIps(host)].includes(server),
      )
      return found === undefined ? [] : [[id, found.name] as const]
    }),
  )
}

function listStorageUses(lab: Lab): readonly { readonly host: Host; readonly storage: string }[] {
  return listGuestsWithCreateOptions(lab).flatMap((host) => {
    const { existing, storage: given } = host.guest.create
    const storages = [
      existing === true ? given : resolveGuestHardwareSpec(lab, host).storage,
      ...listGuestItems(host.guest.create).map(({ storage }) => storage),
    ]
    return unique(storages).flatMap((storage) => (storage === undefined ? [] : [{ host, storage }]))
  })
}

/** Returns a shortest chain of dependencies, with both ends. */
function findPath(needs: GuestDependencies['needs'], from: string, to: string): readonly string[] | null {
  const paths = new Map([[from, [from]]])
  for (const [guest, path] of paths)
    for (const next of needs.get(guest) ?? []) if (!paths.has(next)) paths.set(next, [...path, next])
  return paths.get(to) ?? null
}
