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
import { renderK3sConfig, k3sTokenPath, k3sTokenSecretId } from './config.ts'
import { k3sNetworkFlows } from './flows.ts'
import { k3sAvailabilityGroups, k3sGroupMemberId } from './groups.ts'
import { validateK3sService } from './problems.ts'
import { k3sBinaryUpgradeSpec } from './upgrade.ts'
import schema from './schema.json' with { type: 'json' }
import { k3sSettingsByHost, type K3sSettings } from './settings.ts'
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
function rollback({ before }: PartActivation<K3sSettings>): RollbackScope {
  const leftovers = 'the containers, interfaces, iptables rules and kernel variables of a new k3s node'
  return { irreversible: before === null ? [leftovers] : [] }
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
    { ...fileDefaults, path: k3sTokenPath, text: [{ secret: k3sTokenSecretId, kind: 'text', half: 'whole' }, '\n'] },
  ]
  return [
    {
      id: `k3s.${role}`,
      // Like other services between guests, k3s fails if its VPN (layer 4) fails, and it expects DNS and the routers to
      // be up.
      layer: 3,
      reach: 'host',
      files,
      onRemove: { acts: stopAndDisableUnitActions(unit), interrupts, maxSeconds: 90 },
      needs: {
        packages: role === 'agent' ? { curl: '/usr/bin/curl' } : {},
        directories: [],
        byHand: { '/usr/local/bin/k3s': installInstructions(role) },
      },
      check: [],
      probe: [systemdUnitActiveProbe(unit, 90)],
    },
  ]
}

/** Installs the binary and its unit without starting it (docs.k3s.io/installation/configuration). */
function installInstructions(role: K3sSettings['role']): string {
  return `on the host: curl -sfL https://get.k3s.io | INSTALL_K3S_SKIP_ENABLE=true INSTALL_K3S_SKIP_START=true sh -s - ${role}`
}
