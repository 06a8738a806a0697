/** The net work of a rollout on each host: the files it writes and the unit actions it runs. Pure. */
import type { LabRendering } from '../bundle/rendering.ts'
import { groupByKey } from '../rollout/group-by-key.ts'
import type { Rollout } from '../rollout/rollout.ts'

export interface HostFileWritesAndUnitActions {
  readonly host: string
  readonly files: readonly { readonly path: string; readonly mode: string; readonly text: string }[]
  /** Each unit is listed once, even if several steps act on it. */
  readonly units: readonly { readonly unit: string; readonly action: string }[]
}

/**
 * Returns the workload of every host that the rollout writes to. Secrets are replaced with dummy text of a typical
 * length.
 */
export function listRolloutWorkPerHost(
  { waves }: Pick<Rollout, 'waves'>,
  { hosts, contents }: LabRendering,
): readonly HostFileWritesAndUnitActions[] {
  const writes = waves.flat().flatMap((step) => step.writes)
  return [...new Set(writes.map(({ host }) => host))].map((host) => {
    const hostWrites = writes.filter((write) => write.host === host)
    const manifests = new Map(hosts[host]?.parts.flatMap(({ files }) => files.map((file) => [file.path, file])))
    const changed = new Set(hostWrites.flatMap(({ changes }) => changes.map(({ path }) => path)))
    const unitActions = hostWrites.flatMap(({ acts }) =>
      acts.flatMap((act) => ('unit' in act ? [[act.unit, act.do] as const] : [])),
    )
    return {
      host,
      files: [...changed].flatMap((path) => {
        const file = manifests.get(path)
        if (file === undefined) return []
        const pieces = contents[file.content] ?? []
        return [{ path, mode: file.mode, text: pieces.map((piece) => pieceText(piece)).join('') }]
      }),
      units: [...new Map(unitActions)].map(([unit, action]) => ({ unit, action })),
    }
  })
}

function pieceText(piece: LabRendering['contents'][string][number]): string {
  return typeof piece === 'string' ? piece : 'made-up-'.repeat(4)
}

/** One host that represents all hosts with a similar workload. */
export interface RepresentativeBenchmarkHost {
  readonly workload: HostFileWritesAndUnitActions
  /** The total workload of the represented hosts, as a multiple of this host's. */
  readonly weight: number
}

/** Groups hosts by workload size and picks the median of each group, so that not every host has to be measured. */
export function pickRepresentativeBenchmarkHosts(
  workloads: readonly HostFileWritesAndUnitActions[],
): readonly RepresentativeBenchmarkHost[] {
  const bySize = groupByKey(workloads, (workload) => Math.round(Math.log2(workloadSize(workload))))
  return [...bySize.values()].flatMap((group) => {
    const workload = group.toSorted((a, b) => workloadSize(a) - workloadSize(b))[Math.floor(group.length / 2)]
    if (workload === undefined) return []
    return [{ workload, weight: group.reduce((sum, other) => sum + workloadSize(other), 0) / workloadSize(workload) }]
  })
}

/** Files and units count equally, because Ansible takes about the same time for each. */
function workloadSize({ files, units }: HostFileWritesAndUnitActions): number {
  return Math.max(1, files.length + units.length)
}
