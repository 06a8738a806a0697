/**
 * Renderer for k3s, a Kubernetes cluster with a quorum of servers, and agents. Debian does not package k3s, so an
 * administrator installs it.
 */
import {
  hostLabPath,
  serviceLabPath,
  type PartActivation,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Renderer,
  type RollbackScope,
} from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { definePart } from '../shared/model/defaults.ts'
import { renderK3sConfig, k3sAgentTokenPath, k3sAgentTokenSecretId, k3sTokenPath, k3sTokenSecretId } from './config.ts'
import { k3sNetworkFlows } from './flows.ts'
import { k3sAvailabilityGroups, k3sGroupMemberId } from './groups.ts'
import { k3sPrerequisites } from './prerequisites.ts'
import { validateK3sService } from './problems.ts'
import { k3sBinaryUpgradeSpec } from './upgrade.ts'
import schema from './schema.json' with { type: 'json' }
import { k3sSettingsByHost, type K3sSettings } from './settings.ts'
import { k3sStartHookParts } from './start-hooks.ts'
import { k3sRolloutStrategy } from './transition.ts'

export const k3s: Renderer<K3sSettings> = {
  service: 'k3s',
  hasNamedMembers: true,
  version: 1,
  schema,
  problems: validateK3sService,
  flows: k3sNetworkFlows,
  settings: k3sSettingsByHost,
  parts,
  groups: k3sAvailabilityGroups,
  transition: k3sRolloutStrategy,
  rollback,
  program: k3sBinaryUpgradeSpec,
  reader: async () => (await import('./read.ts')).k3sImportReader,
}

/**
 * The first start of k3s cannot be rolled back. Stopping k3s leaves its pods running, and the pods need the kernel
 * variables that k3s has set.
 */
function rollback({ before, acts }: PartActivation<K3sSettings>): RollbackScope {
  const leftovers = 'the containers, interfaces, iptables rules and kernel variables of a new k3s node'
  return { irreversible: before === null && acts.some((act) => 'unit' in act) ? [leftovers] : [] }
}

function parts(host: string, settings: K3sSettings): readonly Part[] {
  const { role } = settings
  const unit = role === 'server' ? 'k3s.service' : 'k3s-agent.service'
  const interrupts = [k3sGroupMemberId(role, host)]
  const onChange: HostEffect = {
    acts: [
      { unit, do: 'enable' },
      { unit, do: 'restart' },
    ],
    interrupts,
    maxSeconds: 90,
  }
  const from = [serviceLabPath('k3s'), hostLabPath({ name: host, kind: settings.kind }, 'addresses', settings.network)]
  const fileDefaults = { mode: '0600', owner: 'root:root', store: 'disk', from, onChange } as const
  const files: readonly ManagedFile[] = [
    { ...fileDefaults, path: '/etc/rancher/k3s/config.yaml', text: [renderK3sConfig(settings)] },
    ...Object.entries(tokenSecretsByPath(settings)).map(([path, secret]): ManagedFile => ({
      ...fileDefaults,
      path,
      text: [{ secret, kind: 'text', half: 'whole' }, '\n'],
    })),
  ]
  return [
    definePart({
      id: `k3s.${role}`,
      // Like other services between guests, k3s fails if its VPN (layer 4) fails, and it expects DNS and the routers to
      // be up. Servers must accept an agent token before the agents use it, so they come one layer earlier.
      layer: role === 'server' && settings.cluster.agentToken === true ? 2 : 3,
      files,
      onRemove: { acts: stopAndDisableUnitActions(unit), interrupts, maxSeconds: 90 },
      needs: k3sPrerequisites(settings),
      probe: [systemdUnitActiveProbe(unit, 90)],
    }),
    ...k3sStartHookParts(settings),
  ]
}

/** The server token gives full access to the cluster, and the agent token can only add agents (docs.k3s.io/cli/token). */
function tokenSecretsByPath({ role, cluster }: K3sSettings): Readonly<Record<string, string>> {
  if (cluster.agentToken !== true) return { [k3sTokenPath]: k3sTokenSecretId }
  if (role === 'agent') return { [k3sTokenPath]: k3sAgentTokenSecretId }
  return { [k3sTokenPath]: k3sTokenSecretId, [k3sAgentTokenPath]: k3sAgentTokenSecretId }
}
