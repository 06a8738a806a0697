/**
 * Three hosts with one virtual router that uses one of two passwords. The daemons log their starts and stops, and the
 * password they use.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { keepalived } from '../../../renderers/keepalived/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { Clock } from '../../../scripts/lib/clock.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { buildBareLab } from './small-lab.ts'

/** The master is first. */
export const routerLabHosts = ['n1', 'n2', 'n3'] as const

export const routerPasswords = { old: 'first', young: 'second' }
export type RouterLabVersion = keyof typeof routerPasswords

export interface RouterLab {
  readonly bench: TestBench
  readonly clock: Clock
  readonly sides: Readonly<Record<RouterLabVersion, LabRendering>>
  deploy(side: RouterLabVersion, more?: Partial<DeployRequest>): Promise<DeployOutcome>
  /** The options to deploy that version with, other than its rendering. */
  request(side: RouterLabVersion): Partial<DeployRequest>
  /** The version in the host's configuration file, or null if it is neither. */
  versionOf(host: string): RouterLabVersion | null
  /** The version that the running daemon has loaded, or null if no daemon runs. */
  loadedVersionOf(host: string): RouterLabVersion | null
  /** The log in chronological order: lines such as "n1 start young" and "n2 stop", and those added by `note`. */
  daemonLog(): readonly string[]
  note(line: string): void
}

/** All hosts start with the old password. */
export async function startRouterLab(pace: number): Promise<RouterLab> {
  const sides = { old: renderRouterLab('old'), young: renderRouterLab('young') }
  const bench = await startTestBench(sides.old, pace, [keepalived], { keepaliveMs: 150 })
  const { lab } = bench
  // A slow deployer's clock, as in watched-lab.ts. It allows twice the usual time for this machine's own work.
  const clock: Clock = {
    ...lab.clock,
    sleep: (ms) => lab.clock.sleep(ms + 10_000),
    after: () => () => {},
    pace: pace * 2,
  }
  const units = join(dirname(lab.folder('n1')), '.lab/bin/units')
  const log = join(units, '../../told')
  const daemon = join(units, 'keepalived.service')
  writeFileSync(daemon, readFileSync(daemon, 'utf8').replace(/^case \$1 in$/m, `${logCommands}\n$&`))
  writeFileSync(log, '')
  const request = (side: RouterLabVersion): Partial<DeployRequest> => ({
    secrets: { value: () => routerPasswords[side], usedValues: () => Object.values(routerPasswords) },
    clock,
    leaseSeconds: 45,
  })
  const deploy = (side: RouterLabVersion, more: Partial<DeployRequest> = {}) =>
    bench.deploy(sides[side], { ...request(side), ...more })
  const detectVersion = (path: string) => {
    const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
    return (['old', 'young'] as const).find((side) => text.includes(routerPasswords[side])) ?? null
  }
  const { exit, failure } = await deploy('old')
  if (exit !== 0) {
    await bench.close()
    throw new Error(`the lab cannot be deployed to: ${failure?.what}`)
  }
  return {
    bench,
    clock,
    sides,
    request,
    deploy,
    versionOf: (host) => detectVersion(join(lab.folder(host), 'etc/keepalived/keepalived.conf')),
    loadedVersionOf: (host) => detectVersion(join(lab.folder(host), 'run/sim/loaded/vrrp')),
    daemonLog: () => readFileSync(log, 'utf8').split('\n').slice(0, -1),
    note: (line) => appendFileSync(log, `${line}\n`),
  }
}

/** Shell code with which the daemon logs each action before performing it. */
const logCommands = `first_line "$SIM/host"
diary=$line
while read -r word password; do [ "$word" != auth_pass ] || diary="$diary $1 $password"; done <"$FILE"
printf '%s\n' "$diary" >>"$LAB/.lab/told"`

function renderRouterLab(fingerprint: string): LabRendering {
  const plain = buildBareLab(routerLabHosts)
  const network = plain.networks['public']
  if (network === undefined) throw new Error('the small lab has another network now')
  const router = { network: 'public', id: 10, password: true, priorities: { n1: 250, n2: 230, n3: 210 } }
  const lab: Lab = {
    ...plain,
    // A host without an interfaces file comes with an interface of this name.
    networks: { public: { ...network, interface: 'eth0', subnets: ['192.0.2.0/24'], router: ['192.0.2.1'] } },
    services: { keepalived: { routers: { main: router } } },
  }
  return renderLab(lab, [keepalived], { 'keepalived.main.password': fingerprint }).rendering
}
