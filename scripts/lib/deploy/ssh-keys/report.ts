/** Says which of the lab's SSH keys do not work, and which revoked ones still do. Pure. */
import { getOwn } from '../../../../renderers/shared/collections.ts'
import { describeSshKey, hasSshKey } from '../../../../renderers/shared/ssh-keys.ts'
import { readListedSshKeys } from '../../bundle/listed-ssh-keys.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { formatUnrevokedAccess } from '../../hosts/state/unrevoked-access.ts'
import type { StoppedGuestWithChanges } from '../../proxmox/guests/pending-changes.ts'
import { assessSshKeys, type ListedKeys, type TrackedLogin } from './assess.ts'

type StoppedGuests = ReadonlyMap<string, StoppedGuestWithChanges>

interface HostProblem {
  readonly host: string
  readonly problem: string
}

/** For `status`. A host that has not answered is reported under one that has, if possible under its node. */
export function listSshKeyProblems(
  target: LabRendering,
  facts: LabFacts,
  stopped: StoppedGuests,
): readonly HostProblem[] {
  const logins = assessSshKeys({ target, facts, deployed: [], isWholeLab: true })?.logins ?? []
  const nodes = [...facts.keys()].filter((host) => target.hosts[host]?.kind === 'node')
  // With --host, the facts may lack the nodes that know about the other hosts.
  const hasWholeRecord = nodes.some((node) => facts.get(node)?.sshKeys?.record !== undefined)
  const known = logins.filter(({ host }) => hasWholeRecord || facts.has(host))
  const problems = describeRemainingCopies(known, listDeployedKeys(facts, stopped)).map(({ host, problem }) => {
    const candidates = [host, target.guests?.[host]?.node ?? '', ...nodes]
    return { host: candidates.find((each) => facts.has(each)) ?? host, problem }
  })
  return [...problems, ...listMissingAccounts(facts)]
}

/** The keys in the deployed settings of the hosts that have answered, and of the stopped guests. */
export function listDeployedKeys(facts: LabFacts, stopped: StoppedGuests = new Map()): ListedKeys {
  return [
    ...[...facts.values()].map(({ host, manifest }) => [host, readListedSshKeys(manifest)] as const),
    ...[...stopped].map(([host, { deployed }]) => [host, readListedSshKeys(deployed)] as const),
  ]
}

/**
 * Names the revoked keys whose copies are still to be removed. A key that the host's deployed settings list is a pending
 * change like any other, which unrevoked-access.ts reports. `errors` says why a host could not be changed.
 */
export function describeRemainingCopies(
  logins: readonly TrackedLogin[],
  deployed: ListedKeys,
  errors: ReadonlyMap<string, string> = new Map(),
): readonly HostProblem[] {
  const problems: HostProblem[] = []
  for (const { host, user, key, state, isRemoved, isInherited } of logins) {
    if (state !== 'revoked' || isRemoved) continue
    if (deployed.some(([name, keys]) => name === host && hasSshKey(getOwn(keys, user), key))) continue
    const condition = isInherited ? ', if it has inherited that key' : ''
    const login = `${user} can still log in with the key ${describeSshKey(key)}${condition}`
    const reason = errors.has(host) ? ` (${errors.get(host)})` : ''
    problems.push({ host, problem: `${formatUnrevokedAccess(host, login)}${reason}; deploy while ${host} runs` })
  }
  return problems
}

export function listMissingAccounts(facts: LabFacts): readonly HostProblem[] {
  return [...facts.values()].flatMap(({ host, sshKeys }) =>
    (sshKeys?.missingAccounts ?? []).map((user) => {
      const next = `create it with "adduser --disabled-password ${user}", or give the keys other "hosts"`
      return { host, problem: `the account ${user} does not exist, so its SSH keys do not work; ${next}` }
    }),
  )
}
