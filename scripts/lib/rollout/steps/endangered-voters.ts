/**
 * Finds the voters that a custom item may take down without saying so, because its actions can do anything that root can.
 * They do not count as interrupted, but their quorum is locked and checked as if the step changed them.
 */
import type { HostAction, Id } from '../../../../renderers/renderer.ts'
import { listProgramCalls, listSystemctlCalls } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import type { PlannerModel } from '../planner-model.ts'
import type { HostWrite } from '../rollout.ts'

/** Units that carry a host's cluster, network, packet filter or VPN, and those that many other units follow. */
const foundationUnitPatterns = [
  /^(?:corosync|pve-cluster|pve-ha-|watchdog|etcd|k3s|ceph)/,
  /^(?:networking|ifup|systemd-networkd|NetworkManager|openvswitch|ovs|frr|bird)/,
  /^(?:nftables|iptables|netfilter|ufw|firewalld|(?:pve|proxmox)-firewall|systemd-sysctl)/,
  /^(?:wg-quick|tinc|zerotier|tailscale|netbird|nebula|openvpn|strongswan|ipsec)/,
  /^dbus|\.target$/,
]

export function findEndangeredVoters({ before }: PlannerModel, part: string, writes: readonly HostWrite[]): Id[] {
  if (!isCustomPart(part)) return []

  const hosts = new Set(writes.filter(({ acts }) => acts.some(mayAffectWholeHost)).map(({ host }) => host))
  if (hosts.size === 0) return []

  const quorums = [...before.groups.values()].filter(
    ({ kind, external, members }) => kind === 'quorum' && external === undefined && members.length > 1,
  )
  const voters = quorums.flatMap(({ members }) => members)
  return voters.filter(({ id, host }) => hosts.has(host) && before.deployed.has(id)).map(({ id }) => id)
}

/** False only if the action consists of systemctl calls that concern ordinary units, or no running unit. */
function mayAffectWholeHost(action: HostAction): boolean {
  const calls = 'run' in action ? listProgramCalls(action.run).filter(([program]) => program !== '') : []
  if (!calls.every(isPlainSystemctlCall)) return true

  const running = listSystemctlCalls([action]).filter(({ verb }) => /start$|reload$|^(?:stop|kill)$/.test(verb))
  return running.some(({ unit }) => foundationUnitPatterns.some((pattern) => pattern.test(unit)))
}

/** Excludes "systemctl reboot", a pattern such as "pve-*", and a unit in a variable. */
function isPlainSystemctlCall([program, ...args]: readonly string[]): boolean {
  const [verb, ...units] = args.filter((word) => !['--now', '--quiet', '--no-block'].includes(word))
  if (program !== 'systemctl' || verb === 'isolate') return false
  return units.length === 0 ? verb === 'daemon-reload' : [verb, ...units].every((word) => /^\w[\w@:.\\-]*$/.test(word!))
}
