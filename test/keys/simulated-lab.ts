/** Simulated hosts that a lab is deployed to, commit by commit. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Json, PerHost } from '../../renderers/renderer.ts'
import { compare } from '../../scripts/lib/bundle/compare.ts'
import { entriesOf } from '../../scripts/lib/bundle/entry.ts'
import type { Bundle, PartManifest, Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { holdersIn, withDeparting } from '../../scripts/lib/deployment/state/departing.ts'
import { releaseHosts, type ReleaseOutcome } from '../../scripts/lib/deployment/release.ts'
import { parseKnownHosts } from '../../scripts/lib/deployment/ssh/known-hosts.ts'
import type { Outcome } from '../../scripts/lib/deployment/outcome.ts'
import type { DeployRequest } from '../../scripts/lib/deployment/request.ts'
import { waysTo } from '../../scripts/lib/deployment/ssh/addresses.ts'
import { jumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { startBench, type Bench } from '../deployment/bench.ts'
import { forSimulatedHosts } from '../../scripts/demo/for-simulated-hosts.ts'
import { simulateHa, type Ha } from '../deployment/labs/ha-lab.ts'
import { typedOn } from '../deployment/typed-on.ts'
import { valueAt, type LabFiles } from './lab-files.ts'
import { renderingOf } from './state.ts'
import { connector } from '../../scripts/lib/deployment/ssh/connector.ts'

export interface SimulatedLab {
  readonly bench: Bench
  /** Brings the hosts from what was deployed last to this. */
  deploy(to: LabFiles, more?: Partial<DeployRequest>): Promise<Outcome>
  /** "host:path" of what stayed there, and became nobody's, when a service was taken out of the lab. */
  readonly left: ReadonlySet<string>
  /** What is typed as root of a host. */
  type(host: string, line: string): Promise<void>
  /** `quorate release --apply`. */
  release(hosts: readonly string[], lab: LabFiles): Promise<ReleaseOutcome>
}

/** Hosts that were set up by hand as `first` says, and that can become what the other labs say: with all programs, cables and addresses. */
export async function startSimulatedLab(first: LabFiles, others: readonly LabFiles[]): Promise<SimulatedLab> {
  const start = forSimulatedHosts(renderingOf(first))
  const rest = others.map((files) => renderingOf(files).hosts)
  const hosts = Object.entries(start.hosts).map(([host, bundle]) => [host, furnished(bundle, rest)] as const)
  const besides = Object.fromEntries(
    hosts.map(([host]) => [host, rest.flatMap(({ [host]: bundle }) => (bundle ? entriesOf(bundle.way) : []))]),
  )
  const bench = await startBench({ ...start, hosts: Object.fromEntries(hosts) }, 10, renderers, {
    configured: true,
    besides,
  })
  const { lab } = bench
  await cable(lab, [first, ...others])
  const nodes = hosts.flatMap(([host, { kind, platform }]) => (kind === 'node' && platform === 'proxmox' ? [host] : []))
  const ha = nodes.length === 0 ? null : haOf(lab, nodes)
  const known = {
    knownHosts: parseKnownHosts(lab.knownHosts),
    identity: { privateKey: lab.privateKey },
    dial: lab.dial,
  }
  let before: PerHost<Bundle> = start.hosts
  let knownNames: readonly string[] = []
  /** The first line with a name counts. Those of before stay: a running corosync may have them. */
  const introduce = (to: LabFiles) => {
    knownNames = [...new Set([...namesIn(to), ...knownNames])]
    if (knownNames.length === 0) return
    for (const node of nodes) writeFileSync(join(lab.folder(node), 'etc/hosts'), knownNames.join(''))
  }
  introduce(first)
  const left = new Set<string>()
  return {
    bench,
    left,
    async deploy(to, more = {}) {
      // Armed, it would have every step in a hurry: that has tests of its own.
      ha?.set('disarmed')
      introduce(to)
      const target = withDeparting(forSimulatedHosts(renderingOf(to)), before)
      const formerWays = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
      const connect = connector({ ...known, ways: waysTo(target, formerWays) })
      const former = { formerWays, holding: holdersIn(before) }
      const outcome = await bench.deploy(target, { ...former, connect, last: jumpHosts(target), ...more })
      if (outcome.exit === 0) {
        for (const { host, path, stays } of compare({ hosts: before }, target)) if (stays) left.add(`${host}:${path}`)
        before = renderingOf(to).hosts
      }
      return outcome
    },
    type(host, line) {
      const ways = Object.fromEntries(Object.values(before).map((bundle) => [bundle.host, bundle.way]))
      const connect = connector({ ...known, ways })
      return typedOn({ lab, connect }, host, line, ways[host]!)
    },
    release(names, files) {
      const rendering = renderingOf(files)
      const connect = connector({ ...known, ways: waysTo(rendering, {}) })
      return releaseHosts({
        rendering,
        hosts: names,
        apply: true,
        connect,
        owner: 'test',
        run: 'by hand',
        token: 'release',
      })
    },
  }
}

function haOf({ folder }: Bench['lab'], nodes: readonly string[]): Ha {
  const shared = join(folder(nodes[0]!), '../.lab')
  return simulateHa(
    join(shared, 'bin'),
    Object.fromEntries(nodes.map((node) => [node, folder(node)])),
    join(shared, 'ha'),
  )
}

/** Connects the nodes' ports in each physical network, and the bridges on them. Which device of a guest has which address nobody knows: each has all. */
async function cable({ folder, node }: Bench['lab'], all: readonly LabFiles[]): Promise<void> {
  const devices = all.flatMap((files) =>
    Object.entries(files['networks.yaml'] as unknown as Readonly<Record<string, Network>>).flatMap(
      ([name, { carrier, bridge }]) => {
        const ports = Object.values(files).map((file) => (valueAt(file, ['addresses', name, 'port']) ?? '') as string)
        return carrier === 'physical' ? [...ports, bridge ?? ''] : []
      },
    ),
  )
  const text = [...new Set(devices)].filter((device) => device !== '').join('\n')
  const routers = all.flatMap((files) => Object.values(valueAt(files, ['services/keepalived.yaml', 'routers']) ?? {}))
  // What runs behind an address that moves is their owner's, too.
  const theirs = new Set(routers.flatMap((router: Json) => (valueAt(router, ['unit']) ?? []) as readonly string[]))
  for (const path of Object.keys(all[0] ?? {})) {
    const [, kind, name = ''] = /^(nodes|guests)\/(.*)\.yaml$/.exec(path) ?? []
    if (kind === undefined) continue
    const sim = (file: string) => join(folder(name), 'run/sim', file)
    // Debian's sshd comes with it.
    mkdirSync(join(folder(name), 'etc/ssh/sshd_config.d'), { recursive: true })
    if (kind === 'nodes') {
      writeFileSync(sim('cabled'), `${text}\n`)
      const outside = all.flatMap((files) => (valueAt(files, [path, 'reachedAt']) ?? []) as string | readonly string[])
      if (outside.length === 0) continue
      writeFileSync(sim('forwarded'), `${outside.join('\n')}\n`)
      await node(name).kill()
      await node(name).boot()
    }
    if (kind === 'guests') {
      const addresses = readFileSync(sim('public'), 'utf8')
      const more = ['ens18', 'ens19'].map((device) => addresses.replaceAll(/^\S+/gm, device))
      writeFileSync(sim('public'), [addresses, ...more].join(''))
      await node(name).kill()
      await node(name).boot()
      for (const unit of theirs) writeFileSync(sim(`units/${unit}`), 'ActiveState=active\n')
    }
  }
}

/** The names that corosync's links have for addresses, as lines of /etc/hosts: a person writes them there, before a file has them. */
function namesIn(files: LabFiles): readonly string[] {
  const links = (valueAt(files, ['services/corosync.yaml', 'links']) ?? []) as readonly Json[]
  return links.flatMap((link) =>
    Object.entries(valueAt(link, ['names']) ?? {}).flatMap(([node, name]) => {
      const at = valueAt(files, [`nodes/${node}.yaml`, 'addresses', valueAt(link, ['network']) as string])
      const address = (valueAt(at, ['address']) ?? at) as string | undefined
      return address === undefined ? [] : [`${address} ${name as string}\n`]
    }),
  )
}

interface Network {
  readonly carrier: string
  readonly bridge?: string
}

/** With the packages, folders and units that the host needs under other definitions; it holds no files of theirs. */
function furnished(bundle: Bundle, others: readonly Rendering['hosts'][]): Bundle {
  const more = others.flatMap(({ [bundle.host]: other }) => other?.parts ?? []).map(bare)
  return { ...bundle, parts: [...bundle.parts, ...more] }
}

function bare(part: PartManifest): PartManifest {
  const brought = new Set(part.files.map(({ path }) => path.split('/').at(-1)))
  const acts = part.files.flatMap(({ onChange }) => onChange.acts)
  const told = acts.filter((act) => 'unit' in act && !brought.has(act.unit))
  return { ...part, files: [], onRemove: { ...part.onRemove, acts: told } }
}
