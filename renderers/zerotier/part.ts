/** The ZeroTier daemon's files, and the nftables rules that restrict its visitors. */
import { createHash } from 'node:crypto'
import {
  hostLabPath,
  serviceLabPath,
  type HostAction,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
} from '../renderer.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import { definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { zerotierInterfaceName } from './naming.ts'
import type { ZerotierSettings } from './settings.ts'
import unitFile from './unit.njk'
import visitors from './visitors.njk'

export const zerotierSystemdUnitName = 'zerotier-one.service'
const homeDirectory = '/var/lib/zerotier-one'
const rulesPath = '/etc/quorate/visitors.nft'
const enableUnit: HostAction = { unit: zerotierSystemdUnitName, do: 'enable' }
/** A reload disconnects only visitors who have lost access. */
const reloadRules: HostEffect = {
  acts: [
    systemdDaemonReloadAction,
    enableUnit,
    { unit: zerotierSystemdUnitName, do: 'start' },
    { unit: zerotierSystemdUnitName, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 0,
}

export function renderZerotierServicePart(host: string, settings: ZerotierSettings): Part {
  const { id, accepts } = settings
  const fingerprint = createHash('sha256').update(accepts.join('\n')).digest('hex').slice(0, 16)
  return definePart({
    id: 'zerotier',
    layer: layers.access,
    files: renderFiles(host, settings, fingerprint),
    onRemove: {
      acts: stopAndDisableUnitActions(zerotierSystemdUnitName),
      interrupts: [zerotierGatewayPoolMemberId(host)],
      maxSeconds: 30,
    },
    needs: {
      packages: { nftables: '/usr/sbin/nft' },
      directories: [],
      byHand: {
        '/usr/sbin/zerotier-one': 'on the host: curl -s https://install.zerotier.com | bash',
        ...(settings.container === null
          ? {}
          : { '/dev/net/tun': `on its node: pct set ${settings.container} --dev0 /dev/net/tun, and restart it` }),
      },
    },
    check: [defineProbe({ title: `nftables accepts ${rulesPath}`, run: ['nft', '-c', '-f', rulesPath] })],
    probe: [
      systemdUnitActiveProbe(zerotierSystemdUnitName, 30),
      defineProbe({
        title: `the table that is loaded lets in ${fingerprint}`,
        run: ['nft', 'list', 'table', 'inet', 'quorate_visitors'],
        stdout: `comment "lets in ${fingerprint}"`,
        quote: 'comment "lets in .*"',
      }),
      zerotierJoinedProbe(id),
    ],
  })
}

function renderFiles(host: string, settings: ZerotierSettings, fingerprint: string): readonly ManagedFile[] {
  const { id, subnets, avoided, accepts } = settings
  const from = [serviceLabPath('zerotier'), hostLabPath({ name: host, kind: settings.kind }, 'addresses')]
  const fileDefaults = {
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    from,
    onChange: zerotierRestartActions(host, []),
  } as const
  // The daemon changes the owner of everything in its directory to its own user.
  const daemonOwned = { ...fileDefaults, owner: 'zerotier-one:zerotier-one' } as const
  const values = { interface: zerotierInterfaceName(id), fingerprint, foreign: spoofedSourceMatches(subnets), accepts }
  return [
    { ...fileDefaults, path: rulesPath, text: template(visitors, values), onChange: reloadRules },
    {
      ...fileDefaults,
      path: `/etc/systemd/system/${zerotierSystemdUnitName}.d/quorate.conf`,
      text: template(unitFile, { rules: rulesPath, membership: zerotierNetworkStateFilePath(id) }),
    },
    {
      ...fileDefaults,
      path: '/etc/systemd/system/nftables.service.d/quorate-visitors.conf',
      text: template(flushed, { rules: rulesPath }),
      onChange: { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 },
    },
    { ...daemonOwned, path: `${homeDirectory}/local.conf`, text: [localConf(avoided)] },
    {
      ...daemonOwned,
      path: `${homeDirectory}/networks.d/${id}.local.conf`,
      // allowManaged makes this host ignore ZeroTier's routes to the lab's networks. External users need those routes,
      // but here they would divert the host's own traffic. The file format does not support comments.
      text: [`allowManaged=${subnets.join(',')}\nallowGlobal=0\nallowDefault=0\nallowDNS=0\n`],
    },
  ]
}

/** Plain JSON without comments, because the daemon exits on anything else. */
function localConf({ subnets, interfaces }: ZerotierSettings['avoided']): string {
  const physical = Object.fromEntries(subnets.map((subnet) => [subnet, { blacklist: true }]))
  return `${JSON.stringify({ physical, settings: { interfacePrefixBlacklist: interfaces } }, null, 2)}\n`
}

/** Matches packets whose source address is outside the ZeroTier subnets and must therefore be spoofed. */
function spoofedSourceMatches(subnets: readonly string[]): readonly string[] {
  return (['ip', 'ip6'] as const).map((family) => {
    const familySubnets = subnets.filter((subnet) => subnet.includes(':') === (family === 'ip6')).toSorted()
    if (familySubnets.length > 0) return `${family} saddr != { ${familySubnets.join(', ')} }`
    return `meta nfproto ${family === 'ip' ? 'ipv4' : 'ipv6'}`
  })
}

/**
 * The file in which the daemon stores a network's state. The daemon is a member of every network that has such a file.
 */
export function zerotierNetworkStateFilePath(id: string): string {
  return `${homeDirectory}/networks.d/${id}.conf`
}

/**
 * Checks only that the daemon has joined the network. Authorization on the controller is a manual step, and rollouts do
 * not wait for it.
 */
export function zerotierJoinedProbe(id: string): Probe {
  return defineProbe({
    title: `it has joined ${id}`,
    run: ['zerotier-cli', 'listnetworks'],
    stdout: `^200 listnetworks ${id} `,
    withinSeconds: 30,
  })
}

export function zerotierGatewayPoolMemberId(host: string): string {
  return `zerotier@${host}`
}

/** The `whileStopped` actions run between stopping and starting the daemon. */
export function zerotierRestartActions(host: string, whileStopped: readonly HostAction[]): HostEffect {
  const stopped: readonly HostAction[] =
    whileStopped.length > 0 ? [{ unit: zerotierSystemdUnitName, do: 'stop' }, ...whileStopped] : []
  return {
    acts: [systemdDaemonReloadAction, ...stopped, enableUnit, { unit: zerotierSystemdUnitName, do: 'restart' }],
    interrupts: [zerotierGatewayPoolMemberId(host)],
    maxSeconds: 30,
  }
}
