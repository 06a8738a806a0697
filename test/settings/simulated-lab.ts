/** Simulated hosts that a lab is deployed to, commit by commit. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Json, PerHost } from '../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { listSshRouteEndpoints } from '../../scripts/lib/bundle/ssh-route.ts'
import type { HostConfigBundle, PartManifest, LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { listHostsWithManagedFiles, addRemovedNodes } from '../../scripts/lib/hosts/state/removals.ts'
import { releaseHosts, type ReleaseOutcome } from '../../scripts/lib/procedures/release.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { mergeSshRoutes } from '../../scripts/lib/ssh/routes.ts'
import { listJumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { stripChecksDemoCannotSimulate } from '../../scripts/cli/demo/unsimulated-services.ts'
import { simulateHa } from '../deployment/labs/ha-lab.ts'
import { runShellAsRoot } from '../deployment/run-shell-as-root.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { fakeCheckout } from '../tools/fake-checkout.ts'
import { getLabValue, type LabValues } from './lab-files.ts'
import { renderLabValues } from './state.ts'

export interface SettingsTestLab {
  readonly bench: TestBench
  /** Deploys this lab on top of the last deployed one. */
  deploy(to: LabValues, more?: Partial<DeployRequest>): Promise<DeployOutcome>
  /** The "host:path" of each file that remained, unmanaged, when its service was removed from the lab. */
  readonly left: ReadonlySet<string>
  /** Runs a shell command as root on a host. */
  type(host: string, line: string): Promise<void>
  /** Runs `quorate release --apply`. */
  release(hosts: readonly string[], lab: LabValues): Promise<ReleaseOutcome>
}

/**
 * Starts hosts that were configured by hand to match `first`. They also have the programs, cabling and addresses that
 * the other labs need.
 */
export async function startSettingsTestLab(first: LabValues, others: readonly LabValues[]): Promise<SettingsTestLab> {
  const start = stripChecksDemoCannotSimulate(renderLabValues(first))
  const rest = others.map((files) => renderLabValues(files).hosts)
  const hosts = Object.entries(start.hosts).map(
    ([host, bundle]) => [host, withExtraRequirements(bundle, rest)] as const,
  )
  const extraEndpoints = Object.fromEntries(
    hosts.map(([host]) => [
      host,
      rest.flatMap(({ [host]: bundle }) => (bundle ? listSshRouteEndpoints(bundle.way) : [])),
    ]),
  )
  const bench = await startTestBench({ ...start, hosts: Object.fromEntries(hosts) }, 10, renderers, {
    configured: true,
    extraEndpoints,
  })
  const { lab } = bench
  await connectNetworks(lab, [first, ...others])
  const nodes = hosts.flatMap(([host, { kind, platform }]) => (kind === 'node' && platform === 'proxmox' ? [host] : []))
  const ha = nodes.length === 0 ? null : simulateHa(join(lab.folder(nodes[0]!), '../.lab'), nodes)
  const connectOptions = {
    knownHosts: parseKnownHosts(lab.knownHosts),
    identity: { privateKey: lab.privateKey },
    dial: lab.dial,
  }
  let before: PerHost<HostConfigBundle> = start.hosts
  let knownNames: readonly string[] = []
  /** The first line for a name wins. Earlier lines are kept, because a running corosync may still use them. */
  const updateEtcHosts = (to: LabValues) => {
    knownNames = [...new Set([...corosyncHostsLines(to), ...knownNames])]
    if (knownNames.length === 0) return
    for (const node of nodes) writeFileSync(join(lab.folder(node), 'etc/hosts'), knownNames.join(''))
  }
  updateEtcHosts(first)
  const left = new Set<string>()
  return {
    bench,
    left,
    async deploy(to, more = {}) {
      // Armed HA would put a time limit on every step, which has its own tests.
      ha?.set('disarmed')
      updateEtcHosts(to)
      const target = addRemovedNodes(stripChecksDemoCannotSimulate(renderLabValues(to)), before)
      const previousRoutes = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
      const connect = createSshConnector({ ...connectOptions, routes: mergeSshRoutes(target, previousRoutes) })
      const previous = { previousRoutes, hostsWithManagedFiles: listHostsWithManagedFiles(before) }
      const outcome = await bench.deploy(target, { ...previous, connect, deployLast: listJumpHosts(target), ...more })
      if (outcome.exit === 0) {
        for (const { host, path, stays } of listRenderedFileChanges({ hosts: before }, target))
          if (stays) left.add(`${host}:${path}`)
        before = renderLabValues(to).hosts
      }
      return outcome
    },
    type(host, line) {
      const ways = Object.fromEntries(Object.values(before).map((bundle) => [bundle.host, bundle.way]))
      const connect = createSshConnector({ ...connectOptions, routes: ways })
      return runShellAsRoot({ lab, connect }, host, line, ways[host]!)
    },
    release(names, files) {
      const rendering = renderLabValues(files)
      const connect = createSshConnector({ ...connectOptions, routes: mergeSshRoutes(rendering, {}) })
      return releaseHosts({
        rendering,
        hosts: names,
        apply: true,
        connect,
        checkout: fakeCheckout(),
        owner: 'test',
        run: 'by hand',
        token: 'release',
      })
    },
  }
}

/**
 * Connects the nodes' ports in each physical network, and the bridges on them. Every NIC of a guest gets all its
 * addresses, because the lab does not say which NIC has which.
 */
async function connectNetworks({ folder, node }: TestBench['lab'], all: readonly LabValues[]): Promise<void> {
  const devices = all.flatMap((files) =>
    Object.entries(files['networks.yaml'] as unknown as Readonly<Record<string, Network>>).flatMap(
      ([name, { carrier, bridge }]) => {
        const ports = Object.values(files).map(
          (file) => (getLabValue(file, ['addresses', name, 'port']) ?? '') as string,
        )
        return carrier === 'physical' ? [...ports, bridge ?? ''] : []
      },
    ),
  )
  const text = [...new Set(devices)].filter((device) => device !== '').join('\n')
  const routers = all.flatMap((files) =>
    Object.values(getLabValue(files, ['services/keepalived.yaml', 'routers']) ?? {}),
  )
  // The units behind a virtual IP are installed by the user, not by quorate.
  const vipUnits = new Set(
    routers.flatMap((router: Json) => (getLabValue(router, ['unit']) ?? []) as readonly string[]),
  )
  for (const path of Object.keys(all[0] ?? {})) {
    const [, kind, name = ''] = /^(nodes|guests)\/(.*)\.yaml$/.exec(path) ?? []
    if (kind === undefined) continue
    const sim = (file: string) => join(folder(name), 'run/sim', file)
    // Debian's sshd package creates this folder.
    mkdirSync(join(folder(name), 'etc/ssh/sshd_config.d'), { recursive: true })
    if (kind === 'nodes') {
      writeFileSync(sim('cabled'), `${text}\n`)
      const outside = all.flatMap(
        (files) => (getLabValue(files, [path, 'reachedAt']) ?? []) as string | readonly string[],
      )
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
      for (const unit of vipUnits) writeFileSync(sim(`units/${unit}`), 'ActiveState=active\n')
    }
  }
}

/**
 * Returns /etc/hosts lines for the names that corosync's links use as addresses. An administrator would add these
 * before deploying.
 */
function corosyncHostsLines(files: LabValues): readonly string[] {
  const links = (getLabValue(files, ['services/corosync.yaml', 'links']) ?? []) as readonly Json[]
  return links.flatMap((link) =>
    Object.entries(getLabValue(link, ['names']) ?? {}).flatMap(([node, name]) => {
      const at = getLabValue(files, [`nodes/${node}.yaml`, 'addresses', getLabValue(link, ['network']) as string])
      const address = (getLabValue(at, ['address']) ?? at) as string | undefined
      return address === undefined ? [] : [`${address} ${name as string}\n`]
    }),
  )
}

interface Network {
  readonly carrier: string
  readonly bridge?: string
}

/** Adds the packages, folders and units that the host needs in the other labs, but none of their files. */
export function withExtraRequirements(
  bundle: HostConfigBundle,
  others: readonly LabRendering['hosts'][],
): HostConfigBundle {
  const more = others.flatMap(({ [bundle.host]: other }) => other?.parts ?? []).map(requirementsOnly)
  return { ...bundle, parts: [...bundle.parts, ...more] }
}

function requirementsOnly(part: PartManifest): PartManifest {
  const fileNames = new Set(part.files.map(({ path }) => path.split('/').at(-1)))
  const acts = part.files.flatMap(({ onChange }) => onChange.acts)
  const externalUnitActs = acts.filter((act) => 'unit' in act && !fileNames.has(act.unit))
  return { ...part, files: [], onRemove: { ...part.onRemove, acts: externalUnitActs } }
}
