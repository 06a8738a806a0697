/**
 * Runs enclosed, as a program: the demo lab on its machines, and then a pull request that adds a wiki. Its deployment is killed on the way, one more ends it, and
 * one more has nothing to do. Prints a JSON document with what was seen.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Rendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { Event } from '../../../../scripts/lib/deployment/event.ts'
import type { Outcome } from '../../../../scripts/lib/deployment/outcome.ts'
import type { DeployerRun } from '../../../../scripts/lib/twin/deployer.ts'
import { noFullSoaks } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import { ownStage } from './own-stage.ts'
import { withoutWiki } from '../../wiki-edits.ts'

export interface Found {
  /** How the deployments ended: the lab without the wiki, its nodes first; the one that was killed; the next one; the same again. */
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

const { context, base, changed, sideOf } = await ownStage()
const { twin, nodes, guests } = context
const sh = async (host: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(host).exec(['/bin/sh', '-c', `cd /; ${script}`])
  process.stderr.write(`${host}: ${script}: ${exit} ${stdout}${stderr}\n`)
  return stdout.trim()
}
const before = await changed(withoutWiki)
const said: string[] = []
const deploy = (target: Rendering, without: readonly string[] = [], isEnd: (event: Event) => boolean = () => false) => {
  const soaks = target === before ? { fullSoaksFrom: noFullSoaks } : {}
  const run: DeployerRun = context.deploy(
    sideOf(target),
    { former: before, adopt: true, without, ...soaks },
    (event) => {
      context.event(event)
      if (event.kind === 'guest') said.push(event.detail)
      if (isEnd(event)) run.kill()
    },
  )
  return run.outcome
}

await twin.startNodes(nodes)
const old = guests.filter((guest) => Object.hasOwn(before.hosts, guest))
const outcomes: (Outcome | null)[] = [await deploy(before, old)]
await twin.startGuests()
outcomes.push(await deploy(before))
const isThere = (event: Event) => event.kind === 'phase' && event.phase === 'activated' && event.hosts.includes('wiki')
outcomes.push(await deploy(base, [], isThere))
// The lock of the one that was killed lasts for 30 s, and its step takes itself back meanwhile.
await sleep(60_000)
outcomes.push(await deploy(base))
const last = await deploy(base)
const page = 'https://docs.example.lab/'
const asked = `address=$(dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab); curl -kvsS --max-time 5 --resolve docs.example.lab:443:$address ${page}`
const found: Found = {
  exits: [...outcomes, last].map((outcome) => outcome?.exit ?? null),
  why: [...outcomes, last].map((outcome) => outcome?.failure?.what ?? null),
  left: last?.steps.length ?? -1,
  guest: said,
  name: await sh('dns2', 'dig +short +time=2 +tries=2 @10.0.1.53 docs.example.lab'),
  page: await sh('dns2', `${asked} 2>/dev/null`),
  certificate: await sh('dns2', `{ ${asked}; } 2>&1 | sed -n 's/^.*subject: *//p'`),
}
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))
