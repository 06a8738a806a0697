/** Describes the settings that give a container access to its node. */
import { posix } from 'node:path'
import { defineEffect, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import type { VmOrContainerHost } from '../definition.ts'
import { hasCreateOptions, type GuestWithCreateOptions } from '../guests/guest-spec.ts'

const granted = defineEffect('node-access-granted', 'notice', 'Gives node access to', 'guest')

/** These have programs, settings or secrets of the node, or contain a folder that does. */
const systemFolderPattern =
  /^\/(?:var(?:\/lib)?)?$|^\/(?:boot|dev|etc|lib\w*|proc|root|run|s?bin|sys|usr|var\/(?:run|spool|lib\/(?:ceph|corosync|dpkg|lxc|pve-[\w-]+|quorate)))(?:\/|$)/

export function describeNodeAccess(
  before: Lab,
  old: VmOrContainerHost | undefined,
  next: VmOrContainerHost,
): readonly LabEffect[] {
  if (!hasCreateOptions(next)) return []
  if (old !== undefined && hasCreateOptions(old)) return describeSystemMounts(next, listWritableFolders(old))

  // No later change makes a container privileged.
  const { name, guest } = next
  const effects = describeSystemMounts(next, [])
  if (guest.create.privileged === true)
    effects.unshift(granted(name, `${name} is privileged, so its root user is root on its node.`))

  // An import starts a new lab, and does not give "existing" to a container that it could create again.
  const mayBeFound = guest.create.existing === true || old !== undefined || Object.keys(before.hosts).length === 0
  return mayBeFound ? effects.map((effect) => ({ ...effect, severity: 'info', secondary: true })) : effects
}

function describeSystemMounts(host: GuestWithCreateOptions, known: readonly string[]): LabEffect[] {
  const { name } = host
  return setDifference(listWritableFolders(host), known)
    .filter((folder) => systemFolderPattern.test(folder))
    .map((folder) =>
      granted(name, `${name} gets a writable bind mount of ${folder}, which has system files of its node.`),
    )
}

function listWritableFolders({ guest }: GuestWithCreateOptions): readonly string[] {
  const mounts = Object.values(guest.create.bindMounts ?? {})
  return mounts.filter(({ readOnly }) => readOnly !== true).map(({ source }) => posix.resolve('/', source))
}
