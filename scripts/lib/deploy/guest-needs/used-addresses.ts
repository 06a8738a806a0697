/** Finds the guests and other machines that already have an address which the run gives to a guest. */
import { mapConcurrently } from '../../map-concurrently.ts'
import { formatGuestLabel, kindOf } from '../../proxmox/guest-kinds.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { findAnsweringAddresses, type AnsweringAddress } from '../../proxmox/guests/needs/addresses.ts'
import type { GuestNeeds } from '../../proxmox/guests/needs/list-needs.ts'
import type { GuestView } from '../../proxmox/storage-users.ts'
import type { NeedFinding, NeedsSurvey } from './survey.ts'
import {
  adviseOnSuccessor,
  givesUpAddress,
  type NicAddress,
  listNicAddresses,
} from '../../proxmox/guests/needs/nic-addresses.ts'

interface AddressClaim extends NicAddress {
  readonly guest: GuestNeeds
}

/** The query of the storages runs meanwhile, and takes about as long. */
const pingSeconds = 1

export async function findUsedAddresses(survey: NeedsSurvey): Promise<readonly NeedFinding[]> {
  const all = survey.needs.flatMap((guest) => guest.addresses.map((address) => ({ ...address, guest })))
  const claims = all.filter((claim) => !isGivenUp(survey, claim))
  const byNode = Map.groupBy(claims, ({ guest }) => guest.node)
  return (await mapConcurrently([...byNode], ([node, own]) => checkClaimsOnNode(survey, node, own))).flat()
}

/** Whether the same run takes the address away from a guest of the lab. */
function isGivenUp({ state, changing }: NeedsSurvey, { ip }: AddressClaim): boolean {
  return changing.some((guest) => givesUpAddress(guest, state.target.guests?.[guest.name], ip))
}

async function checkClaimsOnNode(survey: NeedsSurvey, node: string, claims: readonly AddressClaim[]) {
  const { outlook } = survey
  // An existing guest may answer itself, because it has the address by DHCP or from its own configuration.
  const pinged = claims.filter(({ guest }) => guest.creation !== undefined).map(({ ip }) => ip)
  const [guests, answers] = await Promise.all([
    outlook.listGuests(node),
    findAnsweringAddresses(outlook.commands, node, pinged, pingSeconds),
  ])
  const configured = guests
    .filter(({ isTemplate }) => !isTemplate)
    .flatMap((owner) => listNicAddresses(owner.view).map((address) => ({ ...address, owner })))

  const findings: NeedFinding[] = []
  for (const claim of claims) {
    const found: NeedFinding[] = []
    for (const { nic, ip, owner } of configured)
      if (nic === claim.nic && ip === claim.ip && owner.vmid !== claim.guest.vmid)
        found.push(await describeOwner(survey, claim, owner))

    const answer = answers.find(({ ip }) => ip === claim.ip)
    if (answer !== undefined && found.every(({ verdict }) => verdict === 'warning'))
      found.push(await describeAnswer(survey, claim, answer))
    findings.push(...found)
  }
  return findings
}

async function describeOwner(survey: NeedsSurvey, claim: AddressClaim, owner: GuestView): Promise<NeedFinding> {
  const { state, outlook } = survey
  const { guest, ip, bridge } = claim
  const isOff = outlook.isInRun(owner.node) && isStopped(await queryGuestPower(outlook.commands, owner))
  // Nothing says that a bridge outside the lab connects the nodes.
  const mayBeApart = owner.node !== guest.node && (state.target.guestBridges ?? []).some(({ name }) => name === bridge)
  const isCertain = outlook.isInRun(owner.node) && !isOff && !mayBeApart

  const name = owner.view.get(kindOf(owner).nameKey)
  const label = `${formatGuestLabel(owner)}${name === undefined ? '' : ` (${name})`}`
  const [doomed] = Object.entries(state.target.guestsToDestroy ?? {}).find(([, { vmid }]) => vmid === owner.vmid) ?? []
  const readdress = `write another address in guests/${guest.name}.yaml, or change that of ${label}`
  return {
    guest: guest.name,
    verdict: isCertain ? 'address-in-use' : 'warning',
    what: `${guest.name} would get ${ip} on ${bridge}, but ${isOff ? 'the stopped ' : ''}${label} on ${owner.node} has that address`,
    next: doomed === undefined ? readdress : adviseOnSuccessor(guest.name, doomed),
  }
}

async function describeAnswer(
  survey: NeedsSurvey,
  claim: AddressClaim,
  answer: AnsweringAddress,
): Promise<NeedFinding> {
  const { name, node } = claim.guest
  const { ip, isRouted } = answer
  const holder = await findChangingHolder(survey, ip)

  return {
    guest: name,
    verdict: isRouted || holder !== undefined ? 'warning' : 'address-in-use',
    what: `${name} would get ${ip}, but ${holder ?? 'another machine'} already answers ${node} at that address${isRouted ? ', through a router' : ''}`,
    next: `write another address in guests/${name}.yaml, or take the address away from that machine`,
  }
}

/** A host whose steps may take the address away, as when a virtual IP becomes a guest's own. */
async function findChangingHolder({ state, outlook }: NeedsSurvey, ip: string): Promise<string | undefined> {
  const writes = state.rollout.waves.flat().flatMap((step) => step.writes)
  for (const { host, acts } of writes) {
    if (acts.length === 0 || state.before[host] === undefined || state.facts.get(host)?.isUncreated === true) continue
    const { stdout } = await outlook.commands.query(host, ['ip', '-o', 'addr', 'show', 'to', ip])
    if (stdout.trim() !== '') return host
  }
  return undefined
}
