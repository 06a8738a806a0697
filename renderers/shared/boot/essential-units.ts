/** The units without which a host is unreachable after a boot. */

/** A host needs one enabled unit from each list. */
export const accessProviderUnits = {
  SSH: ['ssh.service', 'ssh.socket', 'dropbear.service'],
  'the network': ['networking.service', 'systemd-networkd.service', 'NetworkManager.service', 'dhcpcd.service'],
} as const

/** Returns "SSH" or "the network", or null if the unit provides neither. */
export function accessProvidedByUnit(unit: string): string | null {
  return Object.entries<readonly string[]>(accessProviderUnits).find(([, units]) => units.includes(unit))?.[0] ?? null
}

const essentialUnitPatterns = [
  /\.(?:mount|automount|swap)$/,
  /^(?:sysinit|basic|local-fs|network|network-pre|network-online|multi-user|graphical|default)\.target$/,
  /^(?:ifup|systemd-(?:networkd|udev|cryptsetup|modules-load)|NetworkManager|wpa_supplicant|openvswitch|zfs-(?:import|mount))/,
  /^(?:ssh|nftables|tinc|wg-quick|openvpn|zerotier-one|tailscaled|corosync|pve-cluster|pve-firewall)[@.]/,
]

/** Whether the boot, the network, SSH or the cluster depends on the unit. */
export function isEssentialUnit(unit: string): boolean {
  return accessProvidedByUnit(unit) !== null || essentialUnitPatterns.some((pattern) => pattern.test(unit))
}

const accessHelperPatterns = [
  // VPNs, tunnels and uplinks.
  /^(?:openvpn|wireguard|wg-|tailscale|headscale|netbird|netclient|nebula|innernet|newt|cloudflared|strongswan|ipsec|xl2tpd|autossh|teleport|ppp|iwd|hostapd|ModemManager|dhclient)/,
  // Routing, and the lookup of hosts and accounts.
  /^(?:frr|bird6?|keepalived|systemd-resolved|sssd|nslcd|winbind|systemd-logind)[@.-]/,
  // Consoles, and the way to a VM that its node cannot reach.
  /getty|^qemu-guest-agent\./,
  // Proxmox VE, its guests and their storage.
  /^(?:pve|corosync|ceph|lxc|watchdog-mux|open-iscsi|iscsid|multipathd|quorate-)/,
]

/** Whether a host may be unreachable without the unit, or open to others, as it is without its firewall. */
export function canStoppingCostAccess(unit: string): boolean {
  return isEssentialUnit(unit) || canUnitBlockAccess(unit) || accessHelperPatterns.some((pattern) => pattern.test(unit))
}

const accessBlockerPatterns = [
  /^(?:nftables|netfilter-persistent|ip6?tables|ufw|ferm|shorewall6?|(?!quorate-).*firewall.*)\.service$/,
  /^(?:systemd-networkd|NetworkManager|dhcpcd|openvpn(?:-client)?)[@.]/,
  /\.mount$/,
]

/** Whether starting the unit with an untested configuration can cut the host off, or stop its boot. */
export function canUnitBlockAccess(unit: string): boolean {
  return accessBlockerPatterns.some((pattern) => pattern.test(unit))
}
