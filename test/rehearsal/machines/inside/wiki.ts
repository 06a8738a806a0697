/**
 * A program for `runTwinProgram`. Starts the demo lab on a twin, cached in the folder that QUORATE_TEST_BASES names. If
 * the cache already had the lab, a change adds a wiki: the first deployment is killed midway, the second completes it,
 * and the third has nothing to do. Prints the observations as JSON.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DeployEvent } from '../../../../scripts/lib/hosts/event.ts'
import type { DeployerProcess } from '../../../../scripts/lib/rehearsal/deployer-process.ts'
import { classifyHostFilesAsOldOrNew } from '../../../../scripts/lib/rehearsal/machines/file-states.ts'
import {
  deployRehearsalBaseline,
  type RehearsalContext,
  bootCachedBase,
} from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { openTestTwin } from './test-twin.ts'

interface BaseStartResult {
  readonly wasKept: boolean
  /** The exit code and the number of steps of a repeated deployment of the base. */
  readonly again: readonly [exit: number | null, steps: number | null]
  /** For each host, whether it has the base or the changed configuration. */
  readonly held: Readonly<Record<string, string>>
  /** The total votes that each node counts. */
  readonly votes: readonly string[]
}

/** Starts the base lab, either on fresh machines or from the disks that an earlier run saved. */
async function startBase(context: RehearsalContext): Promise<BaseStartResult> {
  const { twin, revisions, nodes } = context
  await twin.startNodes(nodes)
  await (context.hasCachedBase ? bootCachedBase(context) : deployRehearsalBaseline(context))
  const options = { previous: revisions.before.rendering, adopt: false, without: [] }
  const outcome = await context.deploy(revisions.before, options, context.reportEvent).outcome
  const votes = nodes.map(async (node) => {
    const { stdout } = await twin.machine(node).exec(['corosync-quorumtool', '-s'])
    return /^Total votes: +(\d+)$/m.exec(stdout)?.[1] ?? 'none'
  })
  return {
    wasKept: context.hasCachedBase,
    again: [outcome?.exit ?? null, outcome?.steps.length ?? null],
    held: await classifyHostFilesAsOldOrNew(twin, revisions),
    votes: await Promise.all(votes),
  }
}

export interface WikiScenarioResult {
  readonly base: BaseStartResult
  readonly wiki: WikiDeployment | null
}

interface WikiDeployment {
  /** The exit codes of the killed deployment, the next one and its repeat. */
  readonly exits: readonly (number | null)[]
  readonly why: readonly (string | null)[]
  /** The number of steps in the last deployment. */
  readonly left: number
  /** The deployer's messages about the guest. */
  readonly guest: readonly string[]
  /**
   * Queried from another guest: the address that the name resolves to, the page served there over TLS, and the
   * certificate's subject.
   */
  readonly name: string
  readonly page: string
  readonly certificate: string
}

const { context } = await openTestTwin({ baseCacheFolder: process.env['QUORATE_TEST_BASES'] ?? '' })
const { twin, revisions } = context
const sh = async (host: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(host).exec(['/bin/sh', '-c', `cd /; ${script}`])
  process.stderr.write(`${host}: ${script}: ${exit} ${stdout}${stderr}\n`)
  return stdout.trim()
}
/** The wiki's machine runs from the start, but must not answer at its address before its container is created. */
const setWikiLink = (state: 'down' | 'up') => sh('pve1', `ip link set veth110i0 ${state}`)
const guestEvents: string[] = []
const deploy = (shouldKill: (event: DeployEvent) => boolean = () => false) => {
  const options = { previous: revisions.before.rendering, adopt: true, without: [] }
  const run: DeployerProcess = context.deploy(revisions.after, options, (event) => {
    context.reportEvent(event)
    if (event.kind === 'guest') guestEvents.push(event.detail)
    if (event.kind === 'guest' && event.detail.startsWith('creating container')) void setWikiLink('up')
    if (shouldKill(event)) run.kill()
  })
  return run.outcome
}

async function addWiki(): Promise<WikiDeployment> {
  await setWikiLink('down')
  const killed = await deploy(
    (event) => event.kind === 'phase' && event.phase === 'activated' && event.hosts.includes('wiki'),
  )
  // The killed deployment's lock lasts for 30 s, and its step is rolled back in the meantime.
  await sleep(60_000)
  const outcomes = [killed, await deploy(), await deploy()]
  const page = 'https://docs.example.lab/'
  const fetchPage = `address=$(dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab); curl -kvsS --max-time 5 --resolve docs.example.lab:443:$address ${page}`
  return {
    exits: outcomes.map((outcome) => outcome?.exit ?? null),
    why: outcomes.map((outcome) => outcome?.failure?.what ?? null),
    left: outcomes.at(-1)?.steps.length ?? -1,
    guest: guestEvents,
    name: await sh('dns2', 'dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab'),
    page: await sh('dns2', `${fetchPage} 2>/dev/null`),
    certificate: await sh('dns2', `{ ${fetchPage}; } 2>&1 | sed -n 's/^.*subject: *//p'`),
  }
}

const result: WikiScenarioResult = {
  base: await startBase(context),
  wiki: context.hasCachedBase ? await addWiki() : null,
}
await twin.close()
process.stdout.write(JSON.stringify(result), () => process.exit(0))
