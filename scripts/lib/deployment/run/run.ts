/** A run over the hosts: what it was asked, by what it reaches them, and what has come of it so far. */
import type { Rollout } from '../../rollout/rollout.ts'

import { openSession } from '../host/session.ts'
import type { Outcome } from '../outcome.ts'
import type { Installed } from '../packages/install.ts'
import type { DeployRequest } from '../request.ts'
import { waysTo } from '../ssh/addresses.ts'
import type { Adopted } from '../state/adopted.ts'
import type { Edit } from '../state/edits.ts'
import type { Facts } from '../state/facts.ts'
import type { StepEnd } from '../step/step-end.ts'
import type { Tools } from '../step/tools.ts'

export interface Run extends DeployRequest, Tools {
  readonly progress: Progress
}

/** A run that holds the lease, and may write. */
export interface Begun extends Run {
  /** What the hosts said once nobody else could be at work. */
  readonly facts: ReadonlyMap<string, Facts>
  /** What they say now. Throws a FailureError where the run may not go on. */
  look(): Promise<ReadonlyMap<string, Facts>>
  /** Makes the lease last again; throws exit 5 where another run has it. */
  keepLease(): Promise<void>
  release(): Promise<void>
  /** Makes a host that has come to the lab meanwhile this run's own. */
  raiseFence(host: string): Promise<void>
}

/** What has happened so far. */
export interface Progress {
  facts: ReadonlyMap<string, Facts>
  rollout: Rollout | null
  /** What was on the hosts before us, and stays as it is. */
  adopted?: readonly Adopted[]
  /** What stands in the way on the hosts, and is not ours to overwrite. */
  edits?: readonly Edit[]
  /** What the firewall checks have found. */
  notices?: Pick<Outcome, 'warnings' | 'snippets'>
  /** By guest, how it was moved or renamed; in a run that only looks, how it would be. */
  relocated?: Readonly<Record<string, string>>
  /** Packages that this run has installed. */
  readonly installed: Installed[]
  /** By step: how it ended. */
  readonly ends: Map<number, StepEnd>
  /** By step that was confirmed: how taking it back ended. */
  readonly back: Map<number, 'reverted' | 'unknown'>
  /** Hosts on which something was only written down. */
  readonly recorded: Set<string>
}

/** No host is contacted before it is asked something. Its session has to be closed. */
export function openRun(request: DeployRequest): Run {
  const { connect, target, formerWays = {}, token, clock } = request
  return {
    ...request,
    session: openSession(connect, waysTo(target, formerWays), token, clock),
    progress: { facts: new Map(), rollout: null, ends: new Map(), back: new Map(), recorded: new Set(), installed: [] },
  }
}
