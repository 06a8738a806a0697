/** Stops a run that would take over or remove a Proxmox VE user or API token that the lab did not create. */
import { isAccountEntryName } from '../../bundle/entries/accounts.ts'
import { fillEntrySecrets } from '../../bundle/entries/format.ts'
import { pveTokenCfgFormat } from '../../bundle/entries/pve-formats.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import {
  findPveAccountProblems,
  listPveAccountWarnings,
  type PveAccountChange,
} from '../../proxmox/cluster/config/review-accounts.ts'
import { hasValuesForAllFileSecrets } from '../../hosts/state/assess.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import {
  liveCoManagedFile,
  isCoManagedFile,
  listKeptEntryNames,
  mergeCoManagedFile,
} from '../../hosts/state/shared-entries.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'

const userCfg = '/etc/pve/user.cfg'
const tokenCfg = '/etc/pve/priv/token.cfg'

/** Throws a FailureError (exit 4). --adopt does not override it, because an adopted user could later be removed. */
export async function refusePveAccountConflicts(run: DeploymentRun, comparison: HostComparison): Promise<void> {
  const { facts, target, before } = comparison
  const hasFile = (host: string, { hosts } = target) => findSharedFile(hosts[host], userCfg) !== null
  const withFile = [...facts.values()].filter(({ host }) => hasFile(host) || hasFile(host, before))
  // One node is enough for each cluster. The last one wins, so those that keep the file come last.
  const ordered = withFile.toSorted((a, b) => Number(hasFile(a.host)) - Number(hasFile(b.host)))
  for (const node of new Map(ordered.map((fact) => [pmxcfsInstanceId(fact), fact.host])).values()) {
    const change = await planAccountChange(run, comparison, node)
    if (change === null) continue
    // The disposable hosts of a rehearsal accept every loss, and have none of the real cluster's hand-made accounts.
    const problems = run.acceptLoss === 'all' ? [] : findPveAccountProblems(change)
    if (problems.length > 0) {
      const what = problems.map((problem) => problem.what).join('; ')
      const next = `${problems.map(({ fix }) => fix).join('; ')}; then deploy again`
      throw refused('account-conflict', `${node}:${userCfg}`, { what, next })
    }
    reportWarningsOnce(run, listPveAccountWarnings(change))
  }
}

function findSharedFile(bundle: HostConfigBundle | undefined, path: string) {
  const file = bundle === undefined ? null : findBundleFile(bundle, path)
  return file !== null && isCoManagedFile(file) ? file : null
}

async function planAccountChange(
  run: DeploymentRun,
  comparison: HostComparison,
  node: string,
): Promise<PveAccountChange | null> {
  const { facts, target, before, allChanges } = comparison
  const wanted = findSharedFile(target.hosts[node], userCfg)
  const file = wanted ?? findSharedFile(before.hosts[node], userCfg)
  if (file === null) return null
  const live = liveCoManagedFile(facts, node, file)
  const created = [...live.names].filter((name) => isAccountEntryName(name) && live.keptNames?.has(name) !== true)
  const isRemoved = allChanges.some(({ host, path, stays }) => host === node && path === userCfg && stays !== true)
  if (wanted === null && (![...live.names].some(isAccountEntryName) || !isRemoved)) return null
  const text =
    facts.get(node)?.texts[userCfg] ??
    (wanted === null ? (await inspectFilesOnHost(node, run.session, [], [userCfg])).texts[userCfg] : undefined)
  if (text === undefined) return null
  return {
    before: text,
    after: mergeCoManagedFile(file, { ...live, text }, wanted === null ? 'remove' : null).toString('latin1'),
    labEntries: new Map(Object.entries(wanted?.entries ?? {})),
    existing: new Set(wanted === null ? [] : listKeptEntryNames(wanted)),
    previouslyExisting: [...(live.keptNames ?? [])],
    created: new Set([...created, ...listTokensWithLabValue(run, comparison, node)]),
  }
}

/** A token that has the value of the lab's secret belongs to the lab, even if the nodes have lost their manifests. */
function listTokensWithLabValue({ secrets }: DeploymentRun, { facts, target }: HostComparison, node: string): string[] {
  const file = findSharedFile(target.hosts[node], tokenCfg)
  if (file === null || secrets === null || !hasValuesForAllFileSecrets(file, secrets)) return []
  const lines = (facts.get(node)?.texts[tokenCfg] ?? '').split('\n')
  return [...fillEntrySecrets(pveTokenCfgFormat, target.contents[file.content] ?? [], secrets)]
    .filter(([, line]) => lines.includes(line.trimEnd()))
    .map(([id]) => `token ${id}`)
}
