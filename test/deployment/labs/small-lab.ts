/** A small lab for deployment tests: hosts with one web service, of which two must be up at all times. */
import type { Lab, Renderer, Json, Probe } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { tinc } from '../../../renderers/tinc/index.ts'
import { sampleAttachment, sampleHost, sampleLab } from '../../bundle/sample.ts'

export interface WebServiceSettings {
  /** The content of web.conf. */
  readonly body: string
  /** The unit that the probe checks. A unit that does not exist makes the probe fail. */
  readonly asks?: string
  /** Adds a second file, and a third one with a secret. */
  readonly more?: boolean
  /** The last unit action after a file has changed. The default is "reload". */
  readonly tells?: 'reload' | 'restart'
}

export const webRenderer: Renderer = {
  service: 'web',
  version: 1,
  schema: { type: 'object' },
  problems: () => [],
  settings: (lab) => {
    const { byHost, ...all } = lab.services['web'] as unknown as WebServiceSettings & {
      byHost?: Record<string, WebServiceSettings>
    }
    return Object.fromEntries(Object.keys(lab.hosts).map((host) => [host, { ...all, ...byHost?.[host] }]))
  },
  parts: (host, settings) => {
    const { body, asks = 'web.service', more = false, tells = 'reload' } = settings as unknown as WebServiceSettings
    const onChange = {
      acts: [
        { unit: 'web.service', do: 'enable' },
        { unit: 'web.service', do: 'start' },
        { unit: 'web.service', do: tells },
      ],
      interrupts: [`web@${host}`],
      maxSeconds: 2,
    } as const
    const file = { mode: '0644', owner: 'root:root', store: 'disk', from: [], onChange } as const
    const extra = [
      { ...file, path: '/etc/web/sites/new/extra.conf', text: ['extra\n'] },
      {
        ...file,
        mode: '0600',
        path: '/etc/web/key.priv',
        text: [{ secret: `web.${host}`, kind: 'text', half: 'whole' }, '\n'],
      },
    ] as const
    return [
      {
        id: 'web',
        layer: 1,
        reach: 'host',
        files: [{ ...file, path: '/etc/web/web.conf', text: [`${body}\n`] }, ...(more ? extra : [])],
        onRemove: {
          acts: [
            { unit: 'web.service', do: 'stop' },
            { unit: 'web.service', do: 'disable' },
          ],
          interrupts: [`web@${host}`],
          maxSeconds: 2,
        },
        needs: { packages: { web: '/usr/sbin/web' }, directories: ['/etc/web'] },
        check: [
          { title: 'web accepts its file', run: ['nft', '-c', '-f', '/etc/web/web.conf'], exit: [0], withinSeconds: 0 },
        ],
        probe: [{ title: 'web is active', run: ['systemctl', 'is-active', asks], exit: [0], withinSeconds: 2 }],
      },
    ]
  },
  groups: (all) => [
    {
      id: 'web',
      kind: 'pool',
      minimum: 2,
      soakSeconds: 3,
      members: Object.keys(all).map((host) => ({
        id: `web@${host}`,
        host,
        votes: 1,
        needs: [],
        provides: [],
        up: [
          { title: `web@${host} serves`, run: ['systemctl', 'is-active', 'web.service'], exit: [0], withinSeconds: 3 },
        ],
      })),
      agree: [],
    },
  ],
  transition: () => ({ kind: 'rolling' }),
}

/** `byHost` overrides settings on single hosts. */
export function renderSmallLab(
  settings: WebServiceSettings,
  byHost: Readonly<Record<string, Partial<WebServiceSettings>>> = {},
  hosts = ['n1', 'n2', 'n3'],
  user = 'root',
): LabRendering {
  return renderLab({ ...buildBareLab(hosts, user), services: { web: { ...settings, byHost } } }, [webRenderer], {})
    .rendering
}

/** Returns the small lab's hosts, without any service. */
export function buildBareLab(hosts: readonly string[], user = 'root'): Lab {
  const nodes = hosts.map((name, index) => {
    const attachment = { ...sampleAttachment('public', `192.0.2.${11 + index}`), port: 'eno1' }
    return sampleHost(name, { id: index + 1, addresses: { public: attachment } })
  })
  const unset = { subnets: [], interface: null, bridge: null, mtu: null, router: [] }
  return sampleLab(nodes, {
    name: 'small',
    management: { user, port: 22, network: 'public' },
    networks: { public: { name: 'public', title: 'Public', carrier: 'physical', ...unset } },
    services: {},
  })
}

/** Replaces the probes of every part with one that never passes. */
export function withUnhealthyProbes(rendering: LabRendering): LabRendering {
  const probe = { title: 'it is as it should be', run: ['test', '-e', '/nowhere'], exit: [0], withinSeconds: 2 }
  const bundles = Object.entries(rendering.hosts).map(([host, bundle]) => {
    return [host, { ...bundle, parts: bundle.parts.map((part) => ({ ...part, probe: [probe] })) }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(bundles) }
}

/**
 * The small lab with a tinc VPN between its hosts. `fingerprints` is keyed by secret. `network` has the VPN's settings
 * in lab/services/tinc.yaml, other than its port.
 */
export function renderMeshLab(
  hosts: readonly string[],
  fingerprints: Readonly<Record<string, string>>,
  network: Readonly<Record<string, Json>> = {},
): LabRendering {
  const plain = buildBareLab(hosts)
  const meshAddress = (index: number) => `10.9.0.${index + 1}`
  const entries = Object.values(plain.hosts).map((host, index) => {
    const mesh = { addresses: [{ ip: meshAddress(index), prefix: 24, family: 4 as const }] }
    return [host.name, { ...host, addresses: { ...host.addresses, mesh } }] as const
  })
  const [physical] = Object.values(plain.networks)
  if (physical === undefined) throw new Error('the small lab has no network')
  const lab = {
    ...plain,
    networks: {
      ...plain.networks,
      mesh: { ...physical, name: 'mesh', carrier: 'tinc', interface: 'mesh', bridge: null, subnets: ['10.9.0.0/24'] },
    },
    hosts: Object.fromEntries(entries),
    services: { tinc: { over: 'public', networks: { mesh: { port: 655, ...network } } } },
  } as unknown as Lab
  return renderLab(lab, [tinc], fingerprints).rendering
}

const failingProbe: Probe = { title: 'a probe that always fails', run: ['false'], exit: [0], withinSeconds: 0 }

/** Makes the steps of a service, or of a single part, fail after activation. */
export function withFailingProbe(rendering: LabRendering, name: string, withinSeconds = 0): LabRendering {
  const probe = { ...failingProbe, withinSeconds }
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) =>
      part.service === name || part.id === name ? { ...part, probe: [...part.probe, probe] } : part,
    )
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}
