/** Shell commands that tell the interfaces that quorate created from others with similar names. They need no file, and follow the same rules as sync.sh. */
import type { Probe } from '../renderer.ts'
import type { Peer, Vpn } from './settings.ts'

/** The interface for detours over one peer. */
export function detourName(main: string, { id }: Pick<Peer, 'id'>): string {
  return `${main}-${id}`
}

/** Defines `is_detour NAME`. It has no single quote, percent sign, backslash or "${", so a unit file can hold it. */
function defineIsDetour(main: string): string {
  const isMarked = 'ip link show dev $1 | grep -qx " *alias quorate-detour"'
  const keys = `wg show ${main} public-key; wg pubkey </etc/wireguard/${main}.d/key`
  const hasOurKey = `{ ${keys}; } | grep -qxF -e "$(wg show $1 public-key)"`
  const carriesBabel = 'wg show $1 allowed-ips | grep -qF ff02::1:6/128'
  return `is_detour() { ${isMarked} || { ${hasOurKey} && ${carriesBabel}; } 2>/dev/null; }`
}

/**
 * Removes the tunnel and its detours. "wg-quick down" needs the file, which may be gone by then. If the start of the unit failed, wg-quick has removed
 * what it created, so an interface with the tunnel's name is not ours.
 */
export function takeDown({ interface: main }: Vpn): string {
  const remove = 'ip link del dev $name'
  const detours = `${main}-[0-9] | ${main}-[0-9][0-9]) ! is_detour $name || ${remove}`
  const tunnel = `${main}) [ "$SERVICE_RESULT" = exit-code ] || ${remove}`
  const forEach = (branch: string) => `for name in $(wg show interfaces); do case $name in ${branch};; esac; done`
  // The tunnel goes last, because unmarked detours are recognized by its key.
  return [defineIsDetour(main), forEach(detours), forEach(tunnel)].join('; ')
}

/** No other interface on the host has a name that the detours need. */
export function detourNamesAreFree({ interface: main, peers }: Vpn): Probe {
  const names = peers.map((peer) => detourName(main, peer))
  const complain = 'echo "quorate did not create $name: rename that interface, or remove \\"detours\\"" >&2; exit 1'
  const each = `! ip link show dev $name >/dev/null 2>&1 || is_detour $name || { ${complain}; }`
  return {
    title: `no other interface has the name of a detour of ${main}`,
    run: ['sh', '-c', `${defineIsDetour(main)}; for name; do ${each}; done`, 'sh', ...names],
    exit: [0],
    withinSeconds: 0,
  }
}
