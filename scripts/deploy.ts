/** `quorate deploy`: brings the hosts to the definition, or says how it would. */
import { fstatSync } from 'node:fs'
import { resolve } from 'node:path'
import type { LabEffect } from '../renderers/renderer.ts'
import { prepareEffects } from './cli/deploy-effects.ts'
import { findRenames, renameHosts } from './lib/bundle/renames.ts'
import { redacting, type RedactingTerminal } from './cli/redacting-terminal.ts'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { deployTarget } from './lib/bundle/revisions/deploy-target.ts'
import { formerHosts } from './lib/bundle/revisions/former-hosts.ts'
import { deployedRef, type Git } from './lib/bundle/revisions/git.ts'
import type { Rendering } from './lib/bundle/rendering.ts'
import { renderIfPossible, renderRevision } from './lib/bundle/revisions/revision.ts'
import { sinceDeployed } from './lib/bundle/revisions/since-deployed.ts'
import type { AccessOptions } from './lib/deployment/trust/access.ts'
import { arrival, type Arrival } from './lib/deployment/run/arrival.ts'
import { holdersIn, withDeparting } from './lib/deployment/state/departing.ts'
import { deploy as rollOut } from './lib/deployment/deploy.ts'
import type { Event } from './lib/deployment/event.ts'
import { fixOf, type Fix } from './lib/deployment/run/after-failure/fix.ts'
import { fewFiles, heldBy, heldOutcome, settle, withHold } from './lib/deployment/run/after-failure/hold.ts'
import { inCells } from './lib/deployment/run/in-cells.ts'
import type { Outcome } from './lib/deployment/outcome.ts'
import { formsOf } from './lib/deployment/secrets/secret-forms.ts'
import { sopsSecrets, type SopsSecrets } from './lib/deployment/secrets/secrets.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { hideInLog } from './lib/review/github/github.ts'
import { deploymentLines, outcomeText } from './lib/review/text/deployment-text.ts'
import { rolloutText } from './lib/review/text/rollout-text.ts'
import { journeyText } from './lib/review/text/since-deployed-text.ts'
import { jumpHosts } from './lib/rollout/planner-options.ts'
import { TamperedError } from './lib/secrets/refusals.ts'
import { hostsBeneath, overSsh, thisRun, type Reach } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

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

/** Prints what happens as it happens, then the outcome. Throws a FailureError where it does not come to asking a host. */
export async function deploy(options: DeployOptions, terminal: Terminal, reach: Reach = overSsh): Promise<Exit> {
  const quiet = redacting(terminal)
  const lab = resolve(options.lab)
  const target = await deployTarget(options, quiet)
  const { rendering: wanted, git, commit, uncommitted, renderers, again } = target
  const [since, unfinished, head] = await Promise.all([
    sinceDeployed(lab, commit, git),
    git?.unfinished() ?? null,
    // What is deployed is what is checked out, unless another commit is named.
    options.at === undefined ? commit : (git?.head() ?? null),
  ])
  quiet.note(journeyText(since, commit, uncommitted))
  // Whoever names a commit has decided what goes out.
  const held =
    git === null || commit === null || options.at !== undefined ? null : await heldBy(git, commit, unfinished, since)
  const isForAll = [options.only, options.cells, options.without].every(({ length }) => length === 0)
  const fix = held === null ? null : await fixFor(wanted, isForAll, { ...options, lab }, reach)
  if (fix?.kind === 'fix')
    quiet.note(
      `this commit changes what failed in the deployment of ${fix.commit.slice(0, 7)}, which was taken back: ${fewFiles(fix.files)}\n`,
    )
  if (held !== null && commit !== null && fix?.kind === 'other') {
    const waits = heldOutcome(wanted.lab, commit, held, fix.why)
    if (options.apply || options.gone !== undefined) return print(waits, options, quiet)
    quiet.note(`with --apply it would not start: ${waits.failure?.what}\n`)
  }
  const deployed = since?.deployed ?? null
  const earlier =
    git === null ? {} : await formerHosts(again, git, { commit: uncommitted ? null : commit, head, deployed })
  const before = renameHosts(earlier, findRenames(earlier, wanted.hosts))
  const whole = withDeparting(wanted, before)
  const other = unfinished === commit ? null : unfinished
  const rendering =
    options.cells.length === 0
      ? whole
      : await inCells(options.cells, { target: whole, renderers, deployed, unfinished: other, again })
  const former = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
  const connect = await reach.connect(waysTo(whole, former), { ...options, lab })
  const secrets = await readableSecrets(lab, rendering, options.apply, quiet)
  if (secrets !== null) await keep(secrets, options, quiet)
  const text = deploymentLines({ now: () => Date.now(), groups: process.env['GITHUB_ACTIONS'] === 'true' })
  const effectsOf = options.apply ? null : await prepareEffects(target, deployed)
  let effects: readonly LabEffect[] = []
  const plan = (event: Event) => {
    if (event.kind !== 'planned' || effectsOf === null) return
    effects = effectsOf(event.rollout)
    if (options.json) return
    const from = deployed?.slice(0, 7) ?? null
    const names = { columns: quiet.columns, from, to: commit?.slice(0, 7) ?? null, lines: () => null, effects }
    quiet.out(rolloutText({ kind: 'rollout', rollout: event.rollout }, names))
  }
  let isMarked = unfinished !== null
  const ended = await rollOut({
    ...options,
    target: rendering,
    renderers,
    secrets,
    commit,
    reviewed: options.reviewed ?? null,
    ...lastHosts(rendering),
    relocatesGuests: true,
    formerWays: former,
    holding: holdersIn(before),
    connect,
    clock: reach.clock,
    ...(isForAll && git !== null
      ? {
          lastDeployed: async () =>
            deployed === null ? {} : (await renderRevision({ ...again, revision: deployed })).rendering.hosts,
        }
      : {}),
    ...(git === null ? {} : { renderCommit: (revision) => renderIfPossible({ ...again, revision }) }),
    // Whoever names a commit may go back on purpose.
    ...(git === null || commit === null || options.at !== undefined
      ? {}
      : { isInHistory: (one) => git.isIn(one, commit) }),
    // Whatever kills this run from here on, another commit does not follow by itself.
    async begins() {
      if (commit === null || git === null) return
      isMarked = true
      await git.setUnfinished(commit)
    },
    report: (event) => {
      quiet.note(text.lines(event))
      plan(event)
    },
    ...thisRun(),
  })
  const outcome = git === null || !options.apply ? ended : withHold(ended)
  quiet.note(text.close())
  print(effects.length === 0 ? outcome : { ...outcome, effects }, options, quiet)
  const only = options.cells.length === 0 ? options.only : Object.keys(rendering.hosts)
  const end = arrival(outcome, { ...options, only }, Object.keys(wanted.hosts))
  quiet.note(await written(git, outcome, end, deployed))
  if (options.apply && git !== null && isMarked)
    quiet.note(await settle(git, outcome, end.kind === 'whole', unfinished))
  return outcome.exit
}

/** Only a run for all hosts is a fix: where the others are would not be known after it. */
function fixFor(target: Rendering, isForAll: boolean, options: AccessOptions, { connect, clock }: Reach): Promise<Fix> {
  if (!isForAll) return Promise.resolve({ kind: 'other', why: 'this run would not go to all hosts' })
  return fixOf(target, () => connect(waysTo(target, {}), options), clock)
}

function print(outcome: Outcome, { json, apply }: DeployOptions, terminal: Terminal): Exit {
  if (json) terminal.out(`${JSON.stringify(sortedKeys(outcome), null, 2)}\n`)
  else if (outcome.failure === null) terminal.out(outcomeText(outcome, apply))
  else terminal.note(outcomeText(outcome, apply))
  return outcome.exit
}

/** Has nothing of what is printed from now on show a secret, and looks for them in what else is written. */
async function keep(
  { known }: SopsSecrets,
  { artifacts, json }: DeployOptions,
  terminal: RedactingTerminal,
): Promise<void> {
  terminal.hide(known)
  terminal.search(artifacts)
  // The runner reads them off standard output; where that goes into a file, as with --json, they would be kept there.
  if (json || process.env['GITHUB_ACTIONS'] !== 'true' || fstatSync(1).isFile()) return
  await hideInLog(known.flatMap(({ value }) => formsOf(value).map((form) => form.text)))
}

/** Moves the ref to the commit that all hosts are at now, and says where it stands. `from`: where it was when the run began. */
async function written(git: Git | null, outcome: Outcome, end: Arrival, from: string | null): Promise<string> {
  const stays = from === null ? `${deployedRef} is not set` : `${deployedRef} stays at ${from.slice(0, 7)}`
  if (end.kind === 'partial') return end.why === null ? '' : `${stays}: ${end.why}\n`
  const { commit } = outcome
  if (git === null || commit === null) return `${stays}: the hosts have files that are in no commit\n`
  if (commit === from) return ''
  if (await git.moveDeployed(commit, from)) {
    return `${deployedRef} is now at ${commit.slice(0, 7)} (to tell others: git push --force origin ${deployedRef})\n`
  }
  return `${deployedRef} was not moved, because somebody else moved it during this run; see "quorate status", and deploy again\n`
}

/** Null where they cannot be read and nothing is to be written: then the hosts' own word on these files has to do. */
async function readableSecrets(lab: string, rendering: Rendering, apply: boolean, terminal: Terminal) {
  try {
    return await sopsSecrets(lab, rendering.secrets)
  } catch (error) {
    if (apply || error instanceof TamperedError || !(error instanceof FailureError)) throw error
    const { what, where } = error.failure
    terminal.note(`${what} (${where}): for files with secrets, the hosts are asked whether anything changed\n`)
    return null
  }
}

/** The nodes that guests are reached through, and the hosts that this runs on or goes out through. */
function lastHosts(rendering: Rendering) {
  const own = hostsBeneath(rendering)
  return { last: [...new Set([...jumpHosts(rendering), ...own])].toSorted(), own }
}
