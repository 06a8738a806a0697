/**
 * Decides which commands a dry run may execute. quorate's own queries only read. A command that the lab's author wrote
 * may do anything, so it first runs with --apply.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Group } from '../../../../renderers/renderer.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { belongsToService, listLabAuthoredServices } from '../../bundle/lab-authored-services.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { LabFacts } from './facts.ts'

/** `owner` is the ID of the service, part or group that the command belongs to. */
export type CommandFilter = (host: string, owner: string, command: readonly string[]) => boolean

interface FilteredRun {
  readonly target: LabRendering
  readonly apply: boolean
  readonly progress: { readonly checks: { addUnchecked(note: string): void } }
}

/** Accepts every command with --apply. A dry run lists each command that it skips under "not checked yet". */
export async function createCommandFilter(run: FilteredRun, facts: LabFacts): Promise<CommandFilter> {
  if (run.apply) return () => true
  return await createDryRunFilter(run.target, facts, run.progress.checks.addUnchecked)
}

/** Accepts the commands of built-in services, and the queries that the host's manifest already has. */
export async function createDryRunFilter(
  target: LabRendering,
  facts: LabFacts,
  onSkip: (note: string) => void = () => {},
): Promise<CommandFilter> {
  const services = await listLabAuthoredServices(target)
  return (host, owner, command) => {
    if (!belongsToService(owner, services) && parseApplicationPartId(owner) === null) return true

    const manifest = facts.get(host)?.manifest
    const deployed = manifest == null ? [] : listQueries(manifest)
    if (deployed.some((query) => isDeepStrictEqual(query, command))) return true

    // A host that the run skips is not probed anyway.
    if (facts.has(host))
      onSkip(`the state of ${owner}, because a dry run skips your own commands until they are deployed`)
    return false
  }
}

function listQueries({ host, parts, groups }: HostConfigBundle): readonly (readonly string[])[] {
  const members = groups.flatMap((group) => group.members).filter((member) => member.host === host)
  const probes = [
    ...parts.flatMap(({ probe }) => probe),
    ...members.flatMap(({ up }) => up),
    ...groups.flatMap(({ agree }) => agree),
  ]
  const statuses = parts.flatMap(({ task }) => (task === undefined ? [] : [task.status]))
  return [...probes.map(({ run }) => run), ...statuses]
}

/** Removes the health checks that `mayRun` rejects. A member without probes counts as up. */
export function filterHealthChecks(target: LabRendering, mayRun: CommandFilter): LabRendering {
  const filterGroup = (group: Group): Group => ({
    ...group,
    agree: group.agree.filter(({ run }) => group.members.every(({ host }) => mayRun(host, group.id, run))),
    members: group.members.map((member) => ({
      ...member,
      up: member.up.filter(({ run }) => mayRun(member.host, group.id, run)),
    })),
  })

  const hosts = mapValues(target.hosts, (bundle, host) => ({
    ...bundle,
    parts: bundle.parts.map((part) => ({ ...part, probe: part.probe.filter(({ run }) => mayRun(host, part.id, run)) })),
    groups: bundle.groups.map(filterGroup),
  }))
  return { ...target, hosts }
}
