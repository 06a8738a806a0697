/** What a guest's "create" says that nobody could carry out. */
import { hostPlace, mistake, mistakenKey, serviceOf, type Finding, type Lab } from '../../renderer.ts'
import { guestsOf, type Guest } from './guests-of.ts'
import { unworkable } from './unworkable.ts'
import { holds } from './guest-shape.ts'
import type { ProxmoxService } from '../schema.ts'

const ofContainers = ['template', 'features', 'mounts', 'swapMiB'] as const
const written = { template: 'template', features: 'features', mounts: 'mounts', swapMiB: 'swap' } as const

export function makingProblems(lab: Lab): readonly Finding[] {
  const isThere = serviceOf<ProxmoxService>(lab, 'proxmox') !== null
  return guestsOf(lab, Object.keys(lab.hosts)).flatMap((host) => {
    if (host.guest.create === undefined) return []
    if (isThere) return [...unmakable(lab, host), ...kindOf(host), ...storageOf(lab, host), ...unworkable(lab, host)]
    const message = `${host.name} is to be made by Proxmox VE, which the lab does not run as a service`
    const help = 'add services/proxmox.yaml with the line  version: 9'
    return [mistakenKey('create-without-service', hostPlace(host, 'create'), message, help)]
  })
}

function unmakable(lab: Lab, host: Guest): readonly Finding[] {
  const at = hostPlace(host, 'create')
  const node = lab.hosts[host.guest.node]
  if (node !== undefined && node.platform !== 'proxmox') {
    const message = `${node.name} does not run Proxmox VE, and quorate makes guests only there`
    return [mistakenKey('create-without-proxmox', at, message, `remove "create", and make ${host.name} yourself`)]
  }
  if (lab.management.user === 'root') return []
  const message = `a new guest knows only root, and quorate would come to it as ${lab.management.user}`
  const help = `remove "create", and make ${host.name} yourself; or have quorate come as root (management in lab.yaml)`
  return [mistakenKey('create-for-root', at, message, help)]
}

function kindOf(host: Guest): readonly Finding[] {
  const { type, create = {} } = host.guest
  if (type === 'lxc') {
    if (create.image === undefined) return []
    const message = 'a container is made from a template, not from an image'
    return [
      mistakenKey('image-of-a-container', hostPlace(host, 'create', 'image'), message, 'write "template", or nothing'),
    ]
  }
  const misplaced = ofContainers.filter((key) => create[key] !== undefined)
  const missing = create.image === undefined
  return [
    ...misplaced.map((key) => {
      const message = `only containers have "${written[key]}", and ${host.name} is a VM`
      return mistakenKey('container-only', hostPlace(host, 'create', written[key]), message, 'remove it')
    }),
    ...(missing
      ? [
          mistakenKey(
            'vm-without-image',
            hostPlace(host, 'create'),
            `nothing says what the disk of ${host.name} is made from`,
            'name a cloud image that is on a storage of its node:  image: local:import/debian-13-genericcloud-amd64.qcow2',
          ),
        ]
      : []),
  ]
}

/** Only of storages that the lab defines: the others are known to Proxmox VE alone. */
function storageOf(lab: Lab, host: Guest): readonly Finding[] {
  const { type, node, create = {} } = host.guest
  const storages = serviceOf<ProxmoxService>(lab, 'proxmox')?.storage ?? {}
  const content = type === 'vm' ? 'images' : 'rootdir'
  const id = create.storage
  const storage = id === undefined || !Object.hasOwn(storages, id) ? undefined : storages[id]
  if (storage === undefined || holds(storage, node, content)) return []
  const at = hostPlace(host, 'create', 'storage')
  const fitting = Object.keys(storages).filter((each) => holds(storages[each]!, node, content))
  const message = `the storage "${id}" holds no disks of ${type === 'vm' ? 'VMs' : 'containers'} on ${node}`
  const others = fitting.length === 0 ? '' : `name ${fitting.join(' or ')}, or `
  const help = `${others}add ${content} to its "content" in services/proxmox.yaml`
  return [mistake('storage-without-disks', at, message, help)]
}
