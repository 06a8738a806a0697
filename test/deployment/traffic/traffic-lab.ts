/** A small lab for the traffic checks, and those checks on hosts that only answer what a test has written down. */
import { renderers } from '../../../renderers/index.ts'
import { compare } from '../../../scripts/lib/bundle/compare.ts'
import { emptyRendering, renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import { define } from '../../../scripts/lib/definition/definition.ts'
import type { Fields, HostAnswer } from '../../../scripts/lib/deployment/host/host-side.ts'
import type { Session } from '../../../scripts/lib/deployment/host/session.ts'
import { noExceptions, type DeployRequest } from '../../../scripts/lib/deployment/request.ts'
import type { Course } from '../../../scripts/lib/deployment/step/course.ts'
import { plan } from '../../../scripts/lib/rollout/plan.ts'
import { completeReply, fakeSession } from '../raw-calls.ts'

export type Files = Readonly<Record<string, string>>

export const nodes = ['pve1', 'pve2', 'pve3']

/** Three nodes and the guest "app" on pve1, in one network with IPv4, IPv6 and a virtual router. */
export function render(files: Files): Rendering {
  const nodeFiles = nodes.map((name, index) => {
    const address = `[192.0.2.1${index + 1}/24, '2001:db8::1${index + 1}/64']`
    return [`nodes/${name}.yaml`, `id: ${index + 1}\naddresses:\n  lan: { port: eno1, address: ${address} }\n`] as const
  })
  const sources: Files = {
    'lab.yaml': 'name: home\nplatform: proxmox\nmanagement: { network: lan }\n',
    'networks.yaml': `lan: { carrier: physical, bridge: vmbr0, subnets: [192.0.2.0/24, '2001:db8::/64'], router: [192.0.2.1] }\n`,
    'guests/app.yaml': 'type: lxc\nvmid: 101\nnode: pve1\naddresses: { lan: 192.0.2.101 }\n',
    ...Object.fromEntries(nodeFiles),
    ...files,
  }
  const { lab, problems, secrets } = define(
    Object.entries(sources).map(([path, text]) => ({ path, text })),
    'lab',
    renderers,
  )
  if (lab === null) throw new Error(problems.map(({ message }) => message).join('\n'))
  return renderLab(lab, renderers, secrets.fingerprints).rendering
}

export function firewall(flows = '', more = ''): Files {
  return { 'services/firewall.yaml': `hosts: [nodes]\n${more}${flows === '' ? '' : `flows:\n  ${flows}\n`}` }
}

/** The record of a command in host-script/traffic.sh. */
export function output(name: string, text: string, exit = 0): Fields {
  return ['output', name, String(exit), Buffer.from(text).toString('base64') || '-', '-']
}

/** What `ip -o addr show` prints on a node. `more`: "interface address/prefix". */
export function addressesOf(node: string, more: readonly string[] = []): Fields {
  const id = node.slice(3)
  const all = ['lo 127.0.0.1/8', `vmbr0 192.0.2.1${id}/24`, `vmbr0 2001:db8::1${id}/64`, ...more]
  const lines = all.map(
    (each, index) =>
      `${index + 1}: ${each.replace(' ', each.includes(':') ? '    inet6 ' : '    inet ')} scope global\n`,
  )
  return output('addresses', lines.join(''))
}

export interface Scene {
  /** Null: nothing was deployed yet. */
  readonly before: Rendering | null
  readonly after: Rendering
  answer(host: string, verb: string): readonly Fields[]
  readonly request?: Partial<DeployRequest>
  readonly hasPveFirewall?: boolean
}

/** The arguments of a traffic check, as far as it reads them. */
export function checkArguments(scene: Scene): readonly [DeployRequest & { readonly session: Session }, Course] {
  const { after: target, hasPveFirewall = false } = scene
  const before = scene.before ?? emptyRendering(target.lab)
  const planned = plan(before, target, compare(before, target), renderers, {
    last: [],
    acceptOutage: ['keepalived.lan'],
  })
  if (planned.kind !== 'rollout') throw new Error(planned.refusals.map(({ why }) => why).join('\n'))
  const ask = (host: string, verb: string): Promise<HostAnswer> =>
    Promise.resolve({ records: completeReply(verb, scene.answer(host, verb)), refused: null })
  const request = { ...noExceptions, target, renderers, session: fakeSession(ask), ...scene.request }
  const facts = new Map(nodes.map((host) => [host, { host, hasPveFirewall, deployed: { commit: 'a'.repeat(40) } }]))
  const course = { rollout: planned.rollout, before: before.hosts, assumed: before.hosts, target, facts }
  return [request as unknown as DeployRequest & { readonly session: Session }, course as unknown as Course]
}
