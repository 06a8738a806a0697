/** The devices, disks and folders of a node that guests claim, and the claims that conflict. */
import {
  errorFinding,
  warningFinding,
  type FailoverGuest,
  type GuestPassthrough,
  type Lab,
  type PerHost,
  type Finding,
} from '../../renderer.ts'
import { isDeviceOfEveryNode } from '../../shared/guests/devices.ts'
import { parseGuestKey, parseGuestLines } from '../../shared/guests/keys.ts'
import { listGuestClaims, doClaimsOverlap, type GuestClaim } from '../../shared/guests/node-ties.ts'
import type { GuestNodePath } from '../../shared/model/optional-hooks.ts'
import { unique } from '../../shared/collections.ts'
import { haFailoverPolicy, listPossibleNodes } from '../ha/failover.ts'
import { joinWithOr } from '../../shared/words.ts'
import { acceptableErrorFinding, type Reporter } from '../../shared/model/findings.ts'
import { proxmoxService } from '../definition.ts'
import { listGuestsWithCreateOptions, type GuestWithCreateOptions } from './guest-spec.ts'
import { buildCreatedGuestConfig } from './guest-settings.ts'

/** Lists the devices and disks that a deployment checks on the nodes before a VM gets them. */
export function listGuestPassthrough(lab: Lab): PerHost<GuestPassthrough> {
  const byGuest: Record<string, GuestPassthrough> = {}
  for (const { host, ha } of listVmsWithClaims(lab)) {
    const { vmid, node, create } = host.guest
    const { pci = [], usb = [] } = create
    const nodes = unique([node, ...(ha?.ranks.flat() ?? [])])
    const diskClaims = listGuestClaims(host).filter(({ resource }) => resource === 'disk')
    const disks = Object.fromEntries(diskClaims.map(({ key, id }) => [parseGuestKey(key).name, id]))
    byGuest[host.name] = { vmid, nodes, pci, usb, ...(diskClaims.length > 0 && { disks }) }
  }
  return byGuest
}

function listVmsWithClaims(lab: Lab): readonly { host: GuestWithCreateOptions; ha: FailoverGuest | undefined }[] {
  const guests = listGuestsWithCreateOptions(lab)
  const vms = guests.filter((host) => host.guest.type === 'vm' && listGuestClaims(host).length > 0)
  const haGuests = vms.length === 0 ? [] : (haFailoverPolicy(lab)?.guests ?? [])
  return vms.map((host) => ({ host, ha: haGuests.find(({ guest }) => guest === host.name) }))
}

export function listGuestNodePaths(host: GuestWithCreateOptions, ha: FailoverGuest | undefined): GuestNodePath[] {
  return listGuestClaims(host).flatMap(({ resource, id: path, key, storage, tie }) => {
    if ((resource !== 'folder' && resource !== 'device') || isDeviceOfEveryNode(path)) return []
    const sharedWith = tie === undefined ? listPossibleNodes(host.guest.node, ha) : []
    return { resource, path, key, ...(storage !== undefined && { storage }), sharedWith }
  })
}

interface Claimant {
  readonly name: string
  /** Its own node comes first. */
  readonly nodes: readonly string[]
  /** The guests that HA keeps it apart from. */
  readonly apartFrom: readonly string[]
  readonly startsByItself: boolean
}

type Claim = GuestClaim & { readonly guest: Claimant }

const removeOne = 'remove one of the two entries'

/** Reports the PCI devices, USB devices and disks of a node that are claimed twice, by one VM or by two. */
export function checkDeviceClaims(report: Reporter, lab: Lab): void {
  const claims: Claim[] = []
  for (const { host, ha } of listVmsWithClaims(lab)) {
    const nodes = listPossibleNodes(host.guest.node, ha)
    const startsByItself = ha !== undefined || startsAtBoot(lab, host)
    const guest = { name: host.name, nodes, apartFrom: ha?.apartFrom ?? [], startsByItself }
    for (const claim of listGuestClaims(host)) {
      const { identifiers } = claim.kind
      const item = host.guest.create[claim.resource === 'pci' ? 'pci' : 'usb']?.[Number(claim.at.path.at(-1))] ?? {}
      if (identifiers === undefined || identifiers.filter((key) => Object.hasOwn(item, key)).length === 1) {
        claims.push({ ...claim, guest })
      } else {
        const help = `set one of ${joinWithOr(identifiers)}`
        report.about(claim.at).error('device-not-named', 'a device needs exactly one name', help)
      }
    }
  }
  for (const [index, claim] of claims.entries()) {
    const conflicts = claims.flatMap((other, otherIndex) =>
      otherIndex !== index && doClaimsOverlap(claim, other) ? findConflict(claim, other, otherIndex < index) : [],
    )
    const first = conflicts.find(({ severity }) => severity === 'error') ?? conflicts[0]
    if (first !== undefined) report.add([first])
  }
}

/** HA overrides "onboot". An import leaves `boot` out if the guest has Proxmox VE's default, which is not to start. */
function startsAtBoot(lab: Lab, host: GuestWithCreateOptions): boolean {
  if (proxmoxService(lab)?.ha?.resources[host.name] !== undefined) return false
  const onboot = parseGuestLines(buildCreatedGuestConfig(lab, host).lines.join('\n')).get('onboot')
  return onboot === undefined ? host.guest.create.existing !== true : onboot === '1'
}

/** The claims overlap. Only a disk that is listed twice is reported at both entries, and the rest at the later one. */
function findConflict(claim: Claim, other: Claim, isLater: boolean): readonly Finding[] {
  const { guest, resource, id } = claim
  const at = resource === 'disk' ? { ...claim.at, path: [...claim.at.path, 'device'] } : claim.at
  const isSameHome = guest.nodes[0] === other.guest.nodes[0]
  if (resource === 'disk' && id === other.id && isSameHome) {
    const message = `${other.guest.name} has this disk too, and two writers would corrupt it`
    return [errorFinding('device-listed-twice', at, message, removeOne)]
  }
  if (!isLater) return []
  if (resource === 'disk' && isSameHome) {
    const message = `this overlaps ${other.id} of ${other.guest.name}, and two writers would corrupt the disk`
    return [acceptableErrorFinding('device-shared', at, message, removeOne)]
  }
  if (guest === other.guest)
    return [errorFinding('device-listed-twice', at, 'this device is already listed', removeOne)]
  const isKeptApart = guest.apartFrom.includes(other.guest.name)
  const nodes = isKeptApart ? [] : guest.nodes.filter((node) => other.guest.nodes.includes(node))
  const doBothStart = guest.startsByItself && other.guest.startsByItself
  if (nodes.length === 0 || !doBothStart || !(claim.isExclusive || other.isExclusive)) return []
  const where = isSameHome ? `on ${nodes[0]}` : `after a failover to ${nodes.join(' or ')}`
  const [caveat, advice] = describeEqualDevices(claim)
  const message = `${other.guest.name} has ${claim.tie?.what} too, and only one of the two VMs can use it ${where}${caveat}`
  const separate =
    guest.nodes.length > 1 || other.guest.nodes.length > 1
      ? 'give the two VMs different nodes, with a placement that has  only: true  in services/proxmox.yaml'
      : 'write  boot: false  under "create" for one of the VMs, and run only one at a time; a new VM starts once even then, so add it in a commit of its own, and shut the other one down before you deploy that'
  return [warningFinding('device-shared', at, message, `${separate}${advice}`)]
}

/** A name that can stand for several devices. Returns what to append to the message and to the help. */
function describeEqualDevices({ resource, id }: Claim): readonly [caveat: string, advice: string] {
  if (resource === 'pci' && id.startsWith('mapping='))
    return [', unless the mapping lists several devices there', '; if it lists enough devices, accept this warning']
  if (resource === 'usb' && id.includes(':'))
    return ['; an ID does not tell identical devices apart', '; for two identical devices, write each one\'s "port"']
  return ['', '']
}
