/** `quorate status`: what each host is at, what is pending there, and who holds the lease. */
import { resolve } from 'node:path'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { openGit } from './lib/bundle/revisions/git.ts'
import { requireRendering } from './lib/bundle/lab-rendering.ts'
import { sinceDeployed, type SinceDeployed } from './lib/bundle/revisions/since-deployed.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { access } from './lib/deployment/trust/access.ts'
import { stateOfLab, type LabState } from './lib/deployment/drift.ts'
import { newerOf, newerText } from './lib/deployment/run/refusals/refuse-newer.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import type { Exit } from './lib/failure.ts'
import { statusText } from './lib/review/text/lab-state-text.ts'
import { deployedText, unfinishedText } from './lib/review/text/since-deployed-text.ts'
import { repoRootOf } from './lib/roots.ts'
import { openHistory } from './cli/history.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

export interface StatusOptions extends HostOptions {
  /** These hosts only; empty: all. */
  readonly host: readonly string[]
}

/** 0: every host answered; 4: one did not. */
export async function status(options: StatusOptions, terminal: Terminal): Promise<Exit> {
  const state = await labState(options, terminal)
  const git = await openGit(repoRootOf(options.lab))
  const head = (await git?.head()) ?? null
  const since = await sinceDeployed(options.lab, head)
  const unfinished = (await git?.unfinished()) ?? null
  const document = statusDocument(state, since, unfinished)
  if (options.json) terminal.out(`${JSON.stringify(sortedKeys(document), null, 2)}\n`)
  else {
    const isAnyBehind = Object.values(state.hosts).some(({ behind }) => behind !== undefined)
    terminal.out(
      `${statusText(state, Date.now())}${isAnyBehind ? '' : deployedText(since)}${unfinishedText(unfinished)}`,
    )
    if (git !== null && head !== null) terminal.out(await newerLine(state, (commit) => git.isIn(commit, head)))
  }
  return Object.values(state.hosts).every(({ reachable }) => reachable) ? 0 : 4
}

/** Empty where every host is at a commit that is known here. */
async function newerLine({ hosts }: LabState, isInHistory: (commit: string) => Promise<boolean>): Promise<string> {
  const all = Object.entries(hosts).map(([host, { commit }]) => ({ host, commit }))
  const newer = await newerOf(all, isInHistory)
  return newer.length === 0 ? '' : `${newerText(newer)}: "git pull" brings it, if somebody has pushed it\n`
}

/** What --json prints. */
export function statusDocument(state: LabState, since: SinceDeployed | null, unfinished: string | null) {
  return { ...state, deployed: since?.deployed ?? null, undeployed: since?.ahead ?? [], unfinished }
}

/** Asks the hosts of the lab in a folder. Throws a FailureError where it does not come to that. */
export async function labState(options: StatusOptions, terminal: Terminal): Promise<LabState> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const renderers = await loadRenderers(repoRoot)
  const [history, rendering] = await Promise.all([
    openHistory(lab, renderers),
    requireRendering(lab, repoRoot, renderers, report),
  ])
  refuseUnknownHosts(rendering, options.host, '--host')
  const connect = await access(waysTo(rendering, {}), { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  return stateOfLab(rendering, options.host, connect, history)
}
