/** Inspects hosts, and uses what the nodes have recorded about guests that were stopped during earlier deployments. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { intersectOrSubtractSshEndpoints, listSshRouteEndpoints } from '../../bundle/ssh-endpoint.ts'
import type { Session } from '../session.ts'
import { applyGuestRenamesToFacts } from './guest-edits.ts'
import { collectGuestFilesHeaders, listGuestsWithRecordedFiles, listGuestVmids, readGuestFiles } from './guest-files.ts'
import type { HostInspectionResults } from './survey.ts'
import type { LabFacts } from './facts.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'

/**
 * Calls `inspect` for `hosts`. Calls it again for the guests that have lost their last file in the lab but still have
 * files, if `isIncluded` accepts them, and for those that may still have an earlier SSH port or user.
 */
export async function inspectLabHosts(
  session: Session,
  target: LabRendering,
  hosts: readonly string[],
  inspect: (hosts: readonly string[]) => Promise<HostInspectionResults>,
  isIncluded: (guest: string) => boolean = () => false,
): Promise<HostInspectionResults> {
  let results = await inspect(hosts)
  const inspectMore = async (guests: readonly string[]) => {
    if (guests.length > 0) results = mergeResults(results, await inspect(guests), target)
  }
  const inspected = new Set(hosts)
  const withFiles = hostsToInspect(target, listGuestsWithRecordedFiles(results.facts, target))
  await inspectMore(withFiles.filter((host) => !inspected.has(host) && isIncluded(host)))
  await inspectMore(await preferRecordedEndpoints(session, target, results))
  return { ...results, facts: addMissedDeployments(results.facts, target) }
}

/** Returns the unreachable guests that were last deployed with other endpoints, which the session then tries first. */
async function preferRecordedEndpoints(
  session: Session,
  target: LabRendering,
  { facts, unreachable }: HostInspectionResults,
): Promise<readonly string[]> {
  const records = await readGuestFiles(session, target, facts, [...unreachable.keys()])
  return [...records].flatMap(([guest, { endpoints }]) => {
    const current = listSshRouteEndpoints(target.hosts[guest]!.way)
    // Its node may have given it a new address meanwhile.
    const logins = endpoints.flatMap((old) => current.map(({ address }) => ({ ...old, address })))
    const candidates = [...intersectOrSubtractSshEndpoints(logins, 'subtract', endpoints), ...endpoints]
    const untried = intersectOrSubtractSshEndpoints(candidates, 'subtract', current).filter(
      ({ port, user }) => !current.some((endpoint) => endpoint.port === port && endpoint.user === user),
    )
    if (untried.length === 0) return []
    session.reconnect(guest, untried)
    return [guest]
  })
}

function mergeResults(
  first: HostInspectionResults,
  second: HostInspectionResults,
  target: LabRendering,
): HostInspectionResults {
  const merge = <T>(one: ReadonlyMap<string, T>, other: ReadonlyMap<string, T>) =>
    new Map([...one, ...other].filter(([host]) => !second.facts.has(host)))
  const facts = new Map([...first.facts, ...second.facts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
  return {
    facts: applyGuestRenamesToFacts(facts, target),
    unreachable: merge(first.unreachable, second.unreachable),
    reachableErrors: merge(first.reachableErrors, second.reachableErrors),
  }
}

function addMissedDeployments(facts: LabFacts, target: LabRendering): LabFacts {
  const [headers, vmids] = [collectGuestFilesHeaders(facts), listGuestVmids(target)]
  return new Map(
    [...facts].map(([host, fact]) => {
      const missed = headers.get(vmids.get(host) ?? 0)?.missed
      // A run that failed later may have updated the guest, but not its record.
      return [host, missed !== undefined && missed.at > (fact.deployed?.at ?? '') ? { ...fact, missed } : fact]
    }),
  )
}
