/**
 * Runs enclosed, as a program: the demo lab on its machines, which is kept in the folder that QUORATE_TEST_BASES names. Where it was found there, a pull
 * request adds a wiki: its deployment is killed on the way, one more ends it, and one more has nothing to do. Prints a JSON document with what was seen.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Event } from '../../../../scripts/lib/deployment/event.ts'
import type { DeployerRun } from '../../../../scripts/lib/twin/deployer.ts'
import { type Base, startBase } from './kept-base.ts'
import { ownStage } from './own-stage.ts'

export interface Found {
  readonly base: Base
  readonly wiki: Wiki | null
}

interface Wiki {
  /** How the deployments ended: the one that was killed; the next one; the same again. */
  readonly exits: readonly (number | null)[]
  readonly why: readonly (string | null)[]
  /** Steps of the last one. */
  readonly left: number
  /** What was said of the guest. */
  readonly guest: readonly string[]
  /** Asked by another guest: the address behind the name, what answers there over TLS, and whose name the certificate has. */
  readonly name: string
  readonly page: string
  readonly certificate: string
}

const { context } = await ownStage({ bases: process.env['QUORATE_TEST_BASES'] ?? '' })
const { twin, sides } = context
const sh = async (host: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(host).exec(['/bin/sh', '-c', `cd /; ${script}`])
  process.stderr.write(`${host}: ${script}: ${exit} ${stdout}${stderr}\n`)
  return stdout.trim()
}
const said: string[] = []
const deploy = (isEnd: (event: Event) => boolean = () => false) => {
  const how = { former: sides.before.rendering, adopt: true, without: [] }
  const run: DeployerRun = context.deploy(sides.after, how, (event) => {
    context.event(event)
    if (event.kind === 'guest') said.push(event.detail)
    if (isEnd(event)) run.kill()
  })
  return run.outcome
}

async function addWiki(): Promise<Wiki> {
  const killed = await deploy(
    (event) => event.kind === 'phase' && event.phase === 'activated' && event.hosts.includes('wiki'),
  )
  // The lock of the one that was killed lasts for 30 s, and its step takes itself back meanwhile.
  await sleep(60_000)
  const outcomes = [killed, await deploy(), await deploy()]
  const page = 'https://docs.example.lab/'
  const asked = `address=$(dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab); curl -kvsS --max-time 5 --resolve docs.example.lab:443:$address ${page}`
  return {
    exits: outcomes.map((outcome) => outcome?.exit ?? null),
    why: outcomes.map((outcome) => outcome?.failure?.what ?? null),
    left: outcomes.at(-1)?.steps.length ?? -1,
    guest: said,
    name: await sh('dns2', 'dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab'),
    page: await sh('dns2', `${asked} 2>/dev/null`),
    certificate: await sh('dns2', `{ ${asked}; } 2>&1 | sed -n 's/^.*subject: *//p'`),
  }
}

const found: Found = { base: await startBase(context), wiki: context.hasBase ? await addWiki() : null }
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))
