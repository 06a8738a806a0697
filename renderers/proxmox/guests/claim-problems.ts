/** Reports the PCI devices, USB devices and disks of a node that are claimed twice, by one VM or by two. */
import { joinWithOr } from '../../shared/words.ts'
import { errorFinding, serviceDefinition, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import { parseGuestLines } from '../../shared/guests/keys.ts'
import { doClaimsOverlap, listGuestClaims, type GuestClaim } from '../../shared/guests/node-ties.ts'
import { haFailoverPolicy, listPossibleNodes } from '../ha/failover.ts'
import type { ProxmoxService } from '../schema.ts'
import { buildCreatedGuestConfig } from './guest-settings.ts'
import { listGuestsWithCreateOptions, type GuestWithCreateOptions } from './guest-spec.ts'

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

export function findClaimProblems(lab: Lab): readonly Finding[] {
  const vms = listGuestsWithCreateOptions(lab).filter(
    (host) => host.guest.type === 'vm' && listGuestClaims(host).length > 0,
  )
  const haGuests = vms.length === 0 ? [] : (haFailoverPolicy(lab)?.guests ?? [])
  const findings: Finding[] = []
  const claims = vms.flatMap((host) => {
    const ha = haGuests.find(({ guest }) => guest === host.name)
    const guest = {
      name: host.name,
      nodes: listPossibleNodes(host.guest.node, ha),
      apartFrom: ha?.apartFrom ?? [],
      startsByItself: ha !== undefined || startsAtBoot(lab, host),
    }
    return listGuestClaims(host).flatMap((claim) => {
      const unnamed = findNameProblems(host, claim)
      findings.push(...unnamed)
      return unnamed.length === 0 ? [{ ...claim, guest }] : []
    })
  })
  for (const [index, claim] of claims.entries()) {
    const conflicts = claims.flatMap((other, otherIndex) =>
      otherIndex !== index && doClaimsOverlap(claim, other) ? findConflict(claim, other, otherIndex < index) : [],
    )
    const first = conflicts.find(({ severity }) => severity === 'error') ?? conflicts[0]
    if (first !== undefined) findings.push(first)
  }
  return findings
}

/** HA overrides "onboot". An import leaves `boot` out if the guest has Proxmox VE's default, which is not to start. */
function startsAtBoot(lab: Lab, host: GuestWithCreateOptions): boolean {
  if (serviceDefinition<ProxmoxService>(lab, 'proxmox')?.ha?.resources[host.name] !== undefined) return false
  const onboot = parseGuestLines(buildCreatedGuestConfig(lab, host).lines.join('\n')).get('onboot')
  return onboot === undefined ? host.guest.create.existing !== true : onboot === '1'
}

function findNameProblems({ guest }: GuestWithCreateOptions, { kind, resource, at }: GuestClaim): readonly Finding[] {
  const { identifiers } = kind
  const item = guest.create[resource === 'pci' ? 'pci' : 'usb']?.[Number(at.path.at(-1))] ?? {}
  if (identifiers === undefined || identifiers.filter((key) => Object.hasOwn(item, key)).length === 1) return []
  const help = `set one of ${joinWithOr(identifiers)}`
  return [errorFinding('device-not-named', at, 'a device needs exactly one name', help)]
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
    return [warningFinding('device-shared', at, message, removeOne)]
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
