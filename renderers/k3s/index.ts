/** k3s: Kubernetes on servers with a quorum, and agents. Its program is not Debian's: a person installs it. */
import {
  hostPlace,
  servicePlace,
  type Activation,
  type Effect,
  type File,
  type Part,
  type Renderer,
  type Rollback,
} from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { configOf, tokenFile, tokenSecret } from './config.ts'
import { flows } from './flows.ts'
import { groups, memberId } from './groups.ts'
import { problems } from './problems.ts'
import { program } from './program.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type K3sSettings } from './settings.ts'
import { transition } from './transition.ts'

export const k3s: Renderer<K3sSettings> = {
  service: 'k3s',
  hasNamedMembers: true,
  version: 1,
  schema,
  problems,
  flows,
  settings,
  parts,
  groups,
  transition,
  rollback,
  program,
  reader: async () => (await import('./read.ts')).reader,
}

/** Stopping k3s leaves its pods running, and they need the kernel variables that it has set. */
function rollback({ before }: Activation<K3sSettings>): Rollback {
  const left = 'the containers, interfaces, iptables rules and kernel variables of a new k3s node'
  return { irreversible: before === null ? [left] : [] }
}

function parts(host: string, mine: K3sSettings): readonly Part[] {
  const { role } = mine
  const unit = role === 'server' ? 'k3s.service' : 'k3s-agent.service'
  const interrupts = [memberId(role, host)]
  const onChange: Effect = {
    acts: [
      { unit, do: 'enable' },
      { unit, do: 'restart' },
    ],
    interrupts,
    maxSeconds: 90,
  }
  const from = [servicePlace('k3s'), hostPlace({ name: host, kind: mine.kind }, 'addresses', mine.network)]
  const file = { mode: '0600', owner: 'root:root', store: 'disk', from, onChange } as const
  const files: readonly File[] = [
    { ...file, path: '/etc/rancher/k3s/config.yaml', text: [configOf(mine)] },
    { ...file, path: tokenFile, text: [{ secret: tokenSecret, kind: 'text', half: 'whole' }, '\n'] },
  ]
  return [
    {
      id: `k3s.${role}`,
      // Like all that guests do for guests, it is lost with the VPN that carries it (layer 4), and names and routers are there for it.
      layer: 3,
      reach: 'host',
      files,
      onRemove: { acts: unitGone(unit), interrupts, maxSeconds: 90 },
      needs: {
        packages: role === 'agent' ? { curl: '/usr/bin/curl' } : {},
        directories: [],
        byHand: { '/usr/local/bin/k3s': install(role) },
      },
      check: [],
      probe: [unitActive(unit, 90)],
    },
  ]
}

/** docs.k3s.io/installation/configuration: the program and its unit, not started. */
function install(role: K3sSettings['role']): string {
  return `on the host: curl -sfL https://get.k3s.io | INSTALL_K3S_SKIP_ENABLE=true INSTALL_K3S_SKIP_START=true sh -s - ${role}`
}
