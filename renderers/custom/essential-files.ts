/** Identifies custom files without which a host might fail to boot, become unreachable or refuse logins. */
import type { ManagedFile } from '../renderer.ts'

/** Files for booting, networking and user accounts. The host has no usable fallback for them. */
const alwaysKeptPatterns = [
  /^\/etc\/(?:fstab|crypttab|hostname|hosts|resolv\.conf|nsswitch\.conf|modules|login\.defs|securetty|shells)$/,
  /^\/etc\/(?:passwd|shadow|group|gshadow)$/,
  /^\/etc\/(?:network|netplan|NetworkManager|wireguard|wpa_supplicant|pam\.d|security|ssh)\//,
  /^\/etc\/(?:systemd\/network|udev\/rules\.d|modprobe\.d|modules-load\.d)\//,
  /^\/etc\/(?:default\/grub|grub\.d\/|kernel\/|initramfs-tools\/|lvm\/|zfs\/|mdadm\/)/,
  /^\/boot\//,
]

/** Files that grant access or allow traffic. A user who removes one from the lab wants it deleted from the host. */
const accessPatterns = [
  /\/\.ssh\/authorized_keys2?$/,
  /^\/etc\/ssh\/authorized_keys\//,
  /^\/etc\/sudoers(?:\.d\/|$)/,
  /^\/etc\/nftables(?:\.conf$|\.d\/)/,
  /^\/etc\/sysctl(?:\.conf$|\.d\/)/,
]

/**
 * Returns the `stays` setting for a path. It decides whether the file remains on a host after its entry in
 * services/custom.yaml is removed.
 */
export function customFileRemovalPolicy(path: string): Pick<ManagedFile, 'stays'> {
  if (accessPatterns.some((pattern) => pattern.test(path))) return { stays: 'unless-taken-out' }
  return alwaysKeptPatterns.some((pattern) => pattern.test(path)) ? { stays: true } : {}
}
