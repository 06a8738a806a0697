/** A small lab for the traffic checks, and helpers to run those checks against hosts with scripted responses. */
import { renderers } from '../../../renderers/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { emptyLabDesiredState } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { TabSeparatedFields, HostScriptResponse } from '../../../scripts/lib/hosts/script-call.ts'
import type { Session } from '../../../scripts/lib/hosts/session.ts'
import { defaultDeployOptions, type DeployRequest } from '../../../scripts/lib/engine/request.ts'
import type { RolloutState } from '../../../scripts/lib/engine/step/rollout-state.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { completeReply, fakeSession } from '../../deployment/raw-calls.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

export type TrafficLabFiles = Readonly<Record<string, string>>

const trafficLabNodes = ['pve1', 'pve2', 'pve3']

/** Three nodes and the guest "app" on pve1, in one network with IPv4, IPv6 and a virtual router. */
export function renderTrafficLab(files: TrafficLabFiles): LabRendering {
  const nodeFiles = trafficLabNodes.map((name, index) => {
    const address = `[192.0.2.1${index + 1}/24, '2001:db8::1${index + 1}/64']`
    return [`nodes/${name}.yaml`, `id: ${index + 1}\naddresses:\n  lan: { port: eno1, address: ${address} }\n`] as const
  })
  return renderLabFiles({
    'lab.yaml': 'name: home\nplatform: proxmox\nmanagement: { network: lan }\n',
    'networks.yaml': `lan: { carrier: physical, bridge: vmbr0, subnets: [192.0.2.0/24, '2001:db8::/64'], router: [192.0.2.1] }\n`,
    'guests/app.yaml': 'type: lxc\nvmid: 101\nnode: pve1\naddresses: { lan: 192.0.2.101 }\n',
    ...Object.fromEntries(nodeFiles),
    ...files,
  })
}

export function firewallServiceFile(flows = '', more = ''): TrafficLabFiles {
  return { 'services/firewall.yaml': `hosts: [nodes]\n${more}${flows === '' ? '' : `flows:\n  ${flows}\n`}` }
}

/** Returns the record that host-script/traffic.sh prints for a command. */
export function commandOutputRecord(name: string, text: string, exit = 0): TabSeparatedFields {
  return ['output', name, String(exit), Buffer.from(text).toString('base64') || '-', '-']
}

/** Returns the output of `ip -o addr show` on a node. Each entry of `more` is "interface address/prefix". */
export function ipAddressRecord(node: string, more: readonly string[] = []): TabSeparatedFields {
  const id = node.slice(3)
  const all = ['lo 127.0.0.1/8', `vmbr0 192.0.2.1${id}/24`, `vmbr0 2001:db8::1${id}/64`, ...more]
  const lines = all.map(
    (entry, index) =>
      `${index + 1}: ${entry.replace(' ', entry.includes(':') ? '    inet6 ' : '    inet ')} scope global\n`,
  )
  return commandOutputRecord('addresses', lines.join(''))
}

export interface TrafficScenario {
  /** Null if nothing has been deployed yet. */
  readonly before: LabRendering | null
  readonly after: LabRendering
  answer(host: string, verb: string): readonly TabSeparatedFields[]
  readonly request?: Partial<DeployRequest>
  readonly hasPveFirewall?: boolean
}

/** Builds the arguments of a traffic check, with only the fields that the check reads. */
export function trafficCheckArguments(
  scenario: TrafficScenario,
): readonly [DeployRequest & { readonly session: Session }, RolloutState] {
  const { after: target, hasPveFirewall = false } = scenario
  const before = scenario.before ?? emptyLabDesiredState(target.lab)
  const planned = planRollout(before, target, listRenderedFileChanges(before, target), renderers, {
    last: [],
    acceptOutage: ['keepalived.lan'],
  })
  if (planned.kind !== 'rollout') throw new Error(planned.refusals.map(({ why }) => why).join('\n'))
  const respond = (host: string, verb: string): Promise<HostScriptResponse> =>
    Promise.resolve({ records: completeReply(verb, scenario.answer(host, verb)), refused: null })
  const request = { ...defaultDeployOptions, target, renderers, session: fakeSession(respond), ...scenario.request }
  const facts = new Map(
    trafficLabNodes.map((host) => [host, { host, hasPveFirewall, deployed: { commit: 'a'.repeat(40) } }]),
  )
  const state = { rollout: planned.rollout, before: before.hosts, assumed: before.hosts, target, facts }
  return [request as unknown as DeployRequest & { readonly session: Session }, state as unknown as RolloutState]
}
