/** Reports settings under a guest's "create" that cannot be carried out. */
import {
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { findCreateKeyKind, listCreateKeys } from '../../shared/guests/keys.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from './select-guests.ts'
import { findClaimProblems } from './claim-problems.ts'
import { validateGuestHardware } from './hardware-problems.ts'
import { findIneffectiveGuestSettings } from './ineffective-settings.ts'
import { storageAcceptsContentOnNode } from './guest-spec.ts'
import { findGuestSourceProblems } from './source-problems.ts'
import type { ProxmoxService } from '../schema.ts'
import { findNicProblems } from './nic-problems.ts'
import { findOptionProblems } from './option-problems.ts'
import { findSubOptionProblems } from './sub-option-problems.ts'
import { findIdMapProblems } from './id-map-problems.ts'

export function validateGuestCreateOptions(lab: Lab): readonly Finding[] {
  const hasService = serviceDefinition<ProxmoxService>(lab, 'proxmox') !== null
  const findings = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).flatMap((host) => {
    if (host.guest.create === undefined) return []
    if (hasService)
      return [
        ...prerequisiteProblems(lab, host),
        ...guestTypeProblems(host),
        ...findGuestSourceProblems(lab, { ...host, guest: { ...host.guest, create: host.guest.create } }),
        ...listNamedStorages(host).flatMap((named) => diskStorageProblems(lab, host, named)),
        ...findNicProblems(lab, host),
        ...findSubOptionProblems(lab, host),
        ...findIdMapProblems(host),
        ...findIneffectiveGuestSettings(lab, host),
        ...validateGuestHardware(lab, host),
        ...findOptionProblems(lab, host),
      ]
    const unsupported = prerequisiteProblems(lab, host)
    if (unsupported.length > 0) return unsupported
    const message = `${host.name} has "create", which requires the proxmox service`
    const help = 'add services/proxmox.yaml with the line  version: 9'
    return [keyErrorFinding('create-without-service', hostLabPath(host, 'create'), message, help)]
  })
  return hasService ? [...findings, ...findClaimProblems(lab)] : findings
}

function prerequisiteProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const at = hostLabPath(host, 'create')
  const node = lab.hosts[host.guest.node]
  if (node !== undefined && node.platform !== 'proxmox') {
    const message = `${node.name} does not run Proxmox VE, and quorate can only create guests on Proxmox VE nodes`
    return [keyErrorFinding('create-without-proxmox', at, message, `remove "create", and create ${host.name} yourself`)]
  }
  return []
}

/** This has four rules, because their names are released. */
function guestTypeProblems(host: VmOrContainerHost): readonly Finding[] {
  const { type, create = {} } = host.guest
  const [others, own] = type === 'vm' ? ['containers', 'VM'] : ['VMs', 'container']
  return listCreateKeys(create).flatMap((key) => {
    if ((findCreateKeyKind(key)?.only ?? type) === type) return []
    const at = hostLabPath(host, 'create', key)
    if (key === 'image') {
      const help = 'use "template" instead, or remove "image"'
      return keyErrorFinding(
        'image-of-a-container',
        at,
        'a container is created from a template, not from an image',
        help,
      )
    }
    const message = `"${key}" applies only to ${others}, and ${host.name} is a ${own}`
    if (['iso', 'cloudInit'].includes(key)) return keyErrorFinding('source-for-vms-only', at, message, 'remove it')
    if (['template', 'features', 'mounts', 'swap'].includes(key))
      return keyErrorFinding('container-only', at, message, 'remove it')
    return keyErrorFinding('hardware-of-other-type', at, message, 'remove it')
  })
}

type NamedStorage = readonly [id: string | undefined, ...path: readonly string[]]

function listNamedStorages({ guest: { create = {} } }: VmOrContainerHost): readonly NamedStorage[] {
  return [
    [create.storage],
    ...Object.entries(create.mounts ?? {}).map(([folder, { storage }]): NamedStorage => [storage, 'mounts', folder]),
  ]
}

/** Checks only storages that the lab defines, because the others are known only to Proxmox VE. */
function diskStorageProblems(lab: Lab, host: VmOrContainerHost, [id, ...path]: NamedStorage): readonly Finding[] {
  const { type, node } = host.guest
  const storages = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {}
  const content = type === 'vm' ? 'images' : 'rootdir'
  const storage = id === undefined || !Object.hasOwn(storages, id) ? undefined : storages[id]
  if (storage === undefined || storageAcceptsContentOnNode(storage, node, content)) return []
  const at = hostLabPath(host, 'create', ...path, 'storage')
  const suitable = Object.keys(storages).filter((candidate) =>
    storageAcceptsContentOnNode(storages[candidate]!, node, content),
  )
  const message = `the storage "${id}" cannot store ${type === 'vm' ? 'VM' : 'container'} disks on ${node}`
  const others = suitable.length === 0 ? '' : `use ${suitable.join(' or ')}, or `
  const help = `${others}add ${content} to the "content" of "${id}" in services/proxmox.yaml`
  return [errorFinding('storage-without-disks', at, message, help)]
}
