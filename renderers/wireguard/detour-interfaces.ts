/**
 * Shell commands that distinguish interfaces created by quorate from others with similar names. They need no file, and
 * follow the same rules as sync.sh.
 */
import type { Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { WireguardPeer, WireguardVpnConfigForOneHost } from './settings.ts'

/** The name of the interface that reroutes traffic through one peer. */
export function wireguardRerouteInterfaceName(main: string, { id }: Pick<WireguardPeer, 'id'>): string {
  return `${main}-${id}`
}

/**
 * Defines the shell function `is_detour NAME`. It contains no single quote, percent sign, backslash or "${", so it can
 * be embedded in a unit file.
 */
function defineIsDetour(main: string): string {
  const isMarked = 'ip link show dev $1 | grep -qx " *alias quorate-detour"'
  const keys = `wg show ${main} public-key; wg pubkey </etc/wireguard/${main}.d/key`
  const hasOurKey = `{ ${keys}; } | grep -qxF -e "$(wg show $1 public-key)"`
  const carriesBabel = 'wg show $1 allowed-ips | grep -qF ff02::1:6/128'
  return `is_detour() { ${isMarked} || { ${hasOurKey} && ${carriesBabel}; } 2>/dev/null; }`
}

/**
 * Removes the tunnel and its detour (rerouting) interfaces. "wg-quick down" is not used, because it needs the
 * configuration file, which may already be deleted. If the unit failed to start, wg-quick has already removed its own
 * interface. Any remaining interface with the tunnel's name then does not belong to quorate.
 */
export function removeWireguardTunnelCommand({ interface: main }: WireguardVpnConfigForOneHost): string {
  const remove = 'ip link del dev $name'
  const detours = `${main}-[0-9] | ${main}-[0-9][0-9]) ! is_detour $name || ${remove}`
  const tunnel = `${main}) [ "$SERVICE_RESULT" = exit-code ] || ${remove}`
  const forEach = (branch: string) => `for name in $(wg show interfaces); do case $name in ${branch};; esac; done`
  // The tunnel is removed last, because its key is needed to recognize detour interfaces that carry no marker.
  return [defineIsDetour(main), forEach(detours), forEach(tunnel)].join('; ')
}

/** Checks that no other interface on the host has a name that the detour interfaces need. */
export function rerouteInterfaceNamesUnusedProbe({ interface: main, peers }: WireguardVpnConfigForOneHost): Probe {
  const names = peers.map((peer) => wireguardRerouteInterfaceName(main, peer))
  const fail = 'echo "quorate did not create $name: rename that interface, or remove \\"detours\\"" >&2; exit 1'
  const checkName = `! ip link show dev $name >/dev/null 2>&1 || is_detour $name || { ${fail}; }`
  return defineProbe({
    title: `no other interface has the name of a detour of ${main}`,
    run: ['sh', '-c', `${defineIsDetour(main)}; for name; do ${checkName}; done`, 'sh', ...names],
  })
}
