/** Builds small renderings from only the details that a test cares about. */
import type { HostEffect, Group, Json, RolloutLayer, GroupMember } from '../../renderers/renderer.ts'
import type { HostConfigBundle, FileManifest, PartManifest, LabRendering } from '../../scripts/lib/bundle/rendering.ts'

export interface PartSketch {
  readonly host: string
  readonly part: string
  readonly layer?: RolloutLayer
  readonly reach?: 'host' | 'cluster'
  readonly store?: 'disk' | 'pmxcfs'
  /** Content by path. A plain string is the content of /etc/<part>. */
  readonly files?: Readonly<Record<string, string>> | string
  readonly effect?: Partial<HostEffect>
  readonly onRemove?: Partial<HostEffect>
  readonly version?: number
  /** Marks the part's files as found on the host. */
  readonly asFound?: true
  /**
   * The service's settings on the host. If they are equal before and after, a missing part counts as left unfinished.
   */
  readonly settings?: Json
}

export interface GroupSketch {
  readonly id: string
  readonly kind?: Group['kind']
  readonly minimum: number
  readonly agree?: Group['agree']
  readonly offers?: NonNullable<Group['offers']>
  readonly members: readonly (Partial<GroupMember> & { readonly id: string })[]
}

const quiet: HostEffect = { acts: [], interrupts: [], maxSeconds: 0 }

export function sketchRendering(parts: readonly PartSketch[], groups: readonly GroupSketch[] = []): LabRendering {
  const fullGroups = groups.map(buildGroup)
  const hosts = new Set([
    ...parts.map(({ host }) => host),
    ...fullGroups.flatMap((group) => group.members.map(memberHost)),
  ])
  const bundles = [...hosts].map((host) => [host, sketchBundle(host, parts, fullGroups)] as const)
  return { format: 1, lab: 'test', hosts: Object.fromEntries(bundles), contents: {}, secrets: {} }
}

/** Makes every host whose name does not start with "pve" a guest, and gives all hosts an address for SSH. */
export function withGuests(rendering: LabRendering, more: Partial<LabRendering> = {}): LabRendering {
  const bundles = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const kind = host.startsWith('pve') ? 'node' : 'guest'
    return [host, { ...bundle, kind, way: { ...bundle.way, addresses: [`${host}.example`] } }] as const
  })
  return { ...rendering, ...more, hosts: Object.fromEntries(bundles) }
}

function memberHost(member: { readonly host: string }): string {
  return member.host
}

function buildGroup(sketch: GroupSketch): Group {
  const members = sketch.members.map((member): GroupMember => ({
    host: member.id.split('@')[1] ?? '',
    votes: 1,
    needs: [],
    provides: [],
    up: [],
    ...member,
  }))
  return { kind: 'pool', soakSeconds: 0, agree: [], ...sketch, members }
}

function sketchBundle(host: string, parts: readonly PartSketch[], groups: readonly Group[]): HostConfigBundle {
  const hostParts = parts.filter((part) => part.host === host)
  const services = hostParts.map(({ part, version, settings }) => [
    part.split('.')[0],
    { version: version ?? 1, settings: settings ?? {} },
  ])
  return {
    format: 1,
    lab: 'test',
    host,
    kind: 'node',
    platform: 'debian',
    way: { addresses: [], port: 22, user: 'root', via: [] },
    services: Object.fromEntries(services) as HostConfigBundle['services'],
    parts: hostParts.map(buildPart),
    groups: groups.filter((group) => group.members.some((member) => member.host === host)),
  }
}

function buildPart(sketch: PartSketch): PartManifest {
  const given = sketch.files ?? 'text'
  const files = typeof given === 'string' ? { [`/etc/${sketch.part}`]: given } : given
  return {
    id: sketch.part,
    service: sketch.part.split('.')[0] ?? '',
    layer: sketch.layer ?? 3,
    reach: sketch.reach ?? 'host',
    onRemove: { ...quiet, ...sketch.onRemove },
    needs: { packages: {}, directories: [] },
    check: [],
    probe: [],
    files: Object.entries(files).map(([path, text]): FileManifest => {
      const store = sketch.store ?? 'disk'
      const onChange = { ...quiet, ...sketch.effect }
      return {
        path,
        mode: '0644',
        owner: 'root:root',
        store,
        from: [],
        content: text,
        secrets: {},
        renderHash: text,
        onChange,
        ...(sketch.asFound === undefined ? {} : { asFound: sketch.asFound }),
      }
    }),
  }
}
