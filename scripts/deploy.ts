/** `quorate deploy`: brings the hosts to the definition, or says how it would. */
import { resolve } from 'node:path'
import { redacting } from './cli/redacting-terminal.ts'
import { deployTarget } from './lib/bundle/revisions/deploy-target.ts'
import type { Rendering } from './lib/bundle/rendering.ts'
import { arrival } from './lib/deployment/run/arrival.ts'
import { deploy as rollOut } from './lib/deployment/deploy.ts'
import { fixOf } from './lib/deployment/run/after-failure/fix.ts'
import { fewFiles, withHold } from './lib/deployment/run/after-failure/hold.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import type { Exit } from './lib/failure.ts'
import { journeyText } from './lib/review/text/since-deployed-text.ts'
import { jumpHosts } from './lib/rollout/planner-options.ts'
import { hostsBeneath, overSsh, thisRun, type Reach } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'
import {
  readDeploymentRefs,
  decideHold,
  createRefUpdater,
  historyCallbacks,
  type HoldDecision,
} from './lib/deployment/run/git-refs.ts'
import { printOutcome, createDeployPrinter } from './cli/deploy-output.ts'
import { selectHosts } from './lib/deployment/run/select-hosts.ts'
import { loadDeploySecrets } from './cli/deploy-secrets.ts'

export interface DeployOptions extends HostOptions {
  readonly apply: boolean
  /** Deploy this revision instead of what is in the working tree. */
  readonly at?: string
  readonly only: readonly string[]
  /** Only the cells of these hosts; empty: the whole lab. */
  readonly cells: readonly string[]
  readonly without: readonly string[]
  readonly adopt: boolean
  readonly override: readonly string[]
  readonly acceptOutage: readonly string[]
  readonly acceptLoss?: readonly string[]
  readonly acceptKey: readonly string[]
  /** No guest is started anew now. Absent: as the plan says. */
  readonly postponeRestarts?: boolean
  readonly backupFirst?: boolean
  readonly keep: boolean
  readonly reviewed?: string
  /** A node that the others count on until right before this is carried out (quorate replace); only for a run that looks. */
  readonly gone?: string
  /** Files and folders that others get to see, to be searched for secrets when the run is over. */
  readonly artifacts: readonly string[]
}

/** Prints the progress, then the outcome. Throws a FailureError if it fails before it contacts a host. */
export async function deploy(given: DeployOptions, output: Terminal, reach: Reach = overSsh): Promise<Exit> {
  const terminal = redacting(output)
  const options = { ...given, lab: resolve(given.lab) }
  const target = await deployTarget(given, terminal)
  const refs = await readDeploymentRefs(options.lab, target, options.at)
  terminal.note(journeyText(refs.since, target.commit, target.uncommitted))

  const isForAllHosts = [options.only, options.cells, options.without].every(({ length }) => length === 0)
  const findFix = () => fixOf(target.rendering, () => reach.connect(waysTo(target.rendering, {}), options), reach.clock)
  const hold = await decideHold(refs, { isForAllHosts, findFix })
  if (hold.kind === 'held' && (options.apply || options.gone !== undefined)) {
    printOutcome(hold.outcome, options, terminal)
    return hold.outcome.exit
  }
  terminal.note(describeHold(hold))

  const { wholeLab, ...hosts } = await selectHosts(refs, options.cells)
  const connect = await reach.connect(waysTo(wholeLab, hosts.formerWays), options)
  const secrets = await loadDeploySecrets(hosts.target, options, terminal)
  const printer = await createDeployPrinter(refs, options, terminal)
  const refUpdater = createRefUpdater(refs, options)
  const result = await rollOut({
    ...options,
    ...hosts,
    ...lastHosts(hosts.target),
    ...historyCallbacks(refs, { isForAllHosts }),
    ...thisRun(),
    renderers: target.renderers,
    commit: target.commit,
    reviewed: options.reviewed ?? null,
    relocatesGuests: true,
    secrets,
    connect,
    clock: reach.clock,
    begins: refUpdater.markUnfinished,
    report: printer.report,
  })

  const outcome = target.git !== null && options.apply ? withHold(result) : result
  printer.finish(outcome)
  const only = options.cells.length === 0 ? options.only : Object.keys(hosts.target.hosts)
  terminal.note(
    await refUpdater.finish(outcome, arrival(outcome, { ...options, only }, Object.keys(target.rendering.hosts))),
  )
  return outcome.exit
}

function describeHold(hold: HoldDecision): string {
  if (hold.kind === 'free') return ''
  if (hold.kind === 'held') return `with --apply it would not start: ${hold.outcome.failure?.what}\n`
  return `this commit changes what failed in the deployment of ${hold.commit.slice(0, 7)}, which was taken back: ${fewFiles(hold.files)}\n`
}

/** The nodes that guests are reached through, and the hosts that this runs on or goes out through. */
function lastHosts(rendering: Rendering) {
  const own = hostsBeneath(rendering)
  return { last: [...new Set([...jumpHosts(rendering), ...own])].toSorted(), own }
}
