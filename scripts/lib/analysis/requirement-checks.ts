/** The built-in checks that a lab's requirements can use, as described in base.schema.json. */
import { selectHosts, listNodes, type RequirementVerdict } from '../../../renderers/renderer.ts'
import { isPrivateAddress } from '../../../renderers/shared/network/subnet.ts'
import { formatNamesWithHasOrHave } from '../../../renderers/shared/words.ts'
import {
  checkRequiredNetworkProperties,
  failRequirementOnUnknownHost,
  type RequiredNetworkProperties,
} from './network-requirement.ts'
import { matchesGroupIdOrServiceName, type LabRequirementCheckContext } from './requirement-context.ts'

/** The argument type of each check. */
interface CheckArguments {
  readonly nodes: number | { readonly atLeast: number }
  readonly hosted: 'external'
  readonly network: RequiredNetworkProperties
  readonly quorum: readonly string[]
  readonly survives: 'any-one-node'
  readonly replicated: string
  readonly tagged: string
  readonly manual: { readonly by: string; readonly on: string }
}

export const builtinRequirementChecks: {
  readonly [Name in keyof CheckArguments]: (
    argument: CheckArguments[Name],
    context: LabRequirementCheckContext,
  ) => RequirementVerdict
} = {
  nodes: checkNodeCount,
  hosted: checkHosted,
  network: checkRequiredNetworkProperties,
  quorum: checkQuorum,
  survives: checkSurvivesNodeFailure,
  replicated: checkReplicated,
  tagged: checkTagged,
  manual: ({ by, on }) => ({ holds: true, found: `checked by ${by} on ${on}`, help: '' }),
}

function checkNodeCount(argument: CheckArguments['nodes'], { lab }: LabRequirementCheckContext): RequirementVerdict {
  const count = listNodes(lab).length
  const isMet = typeof argument === 'number' ? count === argument : count >= argument.atLeast
  const wanted = typeof argument === 'number' ? String(argument) : `${argument.atLeast} or more`
  const found = `the lab has ${count} ${count === 1 ? 'node' : 'nodes'}`
  return { holds: isMet, found, help: `add or remove nodes so that the lab has ${wanted}, or change the requirement` }
}

function checkHosted(_: CheckArguments['hosted'], { lab }: LabRequirementCheckContext): RequirementVerdict {
  const { network } = lab.management
  const privateAddresses = listNodes(lab).flatMap(({ name, addresses }) =>
    (addresses[network]?.addresses ?? []).filter(({ ip }) => isPrivateAddress(ip)).map(({ ip }) => ({ name, ip })),
  )
  const [first] = privateAddresses
  if (first === undefined)
    return { holds: true, found: `the nodes have only public addresses in "${network}"`, help: '' }
  const found = `${first.name} has the private address ${first.ip} in "${network}"`
  return { holds: false, found, help: 'give the node a public address, or use a manual check (manual:)' }
}

function checkQuorum(
  argument: CheckArguments['quorum'],
  { lab, groups }: LabRequirementCheckContext,
): RequirementVerdict {
  const unknown = failRequirementOnUnknownHost(lab, argument)
  if (unknown !== null) return unknown
  const wanted = selectHosts(lab, argument).map(({ name }) => name)
  const all = [...groups.values()].filter(({ kind }) => kind === 'quorum')
  const candidates = all.map(({ id, members }) => {
    const voters = new Set(members.filter(({ votes }) => votes > 0).map(({ host }) => host))
    return { id, without: wanted.filter((name) => !voters.has(name)) }
  })
  const best = candidates.toSorted((a, b) => a.without.length - b.without.length)[0]
  if (best === undefined) {
    return {
      holds: false,
      found: 'no service in this lab has a quorum',
      help: 'add one, such as services/corosync.yaml',
    }
  }
  if (best.without.length === 0) return { holds: true, found: `${wanted.join(', ')} vote in ${best.id}`, help: '' }
  const help = `add ${best.without.join(', ')} to ${best.id}`
  return { holds: false, found: `${formatNamesWithHasOrHave(best.without)} no vote in ${best.id}`, help }
}

function checkSurvivesNodeFailure(
  _: CheckArguments['survives'],
  { lab, hostFailures }: LabRequirementCheckContext,
): RequirementVerdict {
  const all = listNodes(lab)
  if (all.length < 2)
    return { holds: false, found: 'the lab has no second node', help: 'add a file for another node in nodes/' }
  const outages = hostFailures().filter(({ kind, outcome }) => kind === 'node' && outcome === 'outage')
  const [first] = outages
  const [groupFix] = first?.fixes ?? []
  if (first === undefined || groupFix === undefined) {
    return { holds: true, found: `the lab survives the failure of any one of its ${all.length} nodes`, help: '' }
  }
  const fix = first.restarts.find(({ runs }) => runs === 'no')?.fix ?? groupFix
  const failed = first.groups.filter(({ margin }) => margin < 0).map(({ group }) => group)
  const found = `a failure of ${first.hosts.join(', ')} would stop ${failed.join(', ')}, because ${fix.message}`
  return { holds: false, found, help: `${fix.help} (${fix.at.file}); run "quorate failures" for details` }
}

function checkReplicated(
  argument: CheckArguments['replicated'],
  { hostFailures }: LabRequirementCheckContext,
): RequirementVerdict {
  const affected = hostFailures().flatMap(({ hosts, groups }) =>
    groups
      .filter(({ group }) => matchesGroupIdOrServiceName(group, argument))
      .map((capacity) => ({ ...capacity, host: hosts.join(', ') })),
  )
  if (affected.length === 0) {
    return {
      holds: false,
      found: `the lab does not run a service "${argument}"`,
      help: 'name a service that the lab runs',
    }
  }
  const failed = affected.find(({ margin }) => margin < 0)
  if (failed === undefined) return { holds: true, found: `${argument} keeps running if any one host fails`, help: '' }
  const found = `a failure of ${failed.host} would stop ${failed.group}`
  return { holds: false, found, help: 'run the service on another node as well; run "quorate failures" for details' }
}

function checkTagged(argument: CheckArguments['tagged'], { lab }: LabRequirementCheckContext): RequirementVerdict {
  const names = Object.values(lab.hosts).flatMap(({ name, tags }) => (tags.includes(argument) ? [name] : []))
  const found =
    names.length === 0 ? `no host has the tag "${argument}"` : `the tag "${argument}" is on ${names.join(', ')}`
  return { holds: names.length > 0, found, help: `give a host the tag "${argument}"` }
}
