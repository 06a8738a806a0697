/** Identifies custom files without which a host might fail to boot, become unreachable or refuse logins. */
import type { ManagedFile } from '../renderer.ts'

/** Files for booting, networking and user accounts. The host has no usable fallback for them. */
const alwaysKeptPatterns = [
  /^\/etc\/(?:fstab|crypttab|hostname|hosts|resolv\.conf|nsswitch\.conf|modules|login\.defs|securetty|shells)$/,
  /^\/etc\/(?:passwd|shadow|group|gshadow)$/,
  /^\/etc\/(?:network|netplan|NetworkManager|wireguard|wpa_supplicant|pam\.d|security|ssh)\//,
  /^\/etc\/(?:systemd\/network|udev\/rules\.d|modprobe\.d|modules-load\.d)\//,
  /^\/etc\/(?:default\/grub|grub\.d\/|kernel\/|initramfs-tools\/|lvm\/|zfs\/|mdadm\/)/,
  /^\/etc\/sudoers$/,
  /^\/boot\//,
]

/** Files that grant access or allow traffic. A user who removes one from the lab wants it deleted from the host. */
const accessPatterns = [
  /\/\.ssh\/authorized_keys2?$/,
  /^\/etc\/ssh\/authorized_keys\//,
  /^\/etc\/sudoers\.d\//,
  /^\/etc\/nftables(?:\.conf$|\.d\/)/,
  /^\/etc\/sysctl(?:\.conf$|\.d\/)/,
]

/** Files whose removal the login that confirms a step puts to the test. */
const testedPattern = /^\/etc\/(?:ssh\/(?:sshd_config\.d|authorized_keys)|sudoers\.d)\/|\/\.ssh\/authorized_keys2?$/

/**
 * Returns the settings for a path that decide whether the file remains on a host after its entry in
 * services/custom.yaml is removed.
 */
export function customFileRemovalPolicy(path: string): Pick<ManagedFile, 'stays' | 'removal'> {
  const removal = testedPattern.test(path) ? 'tested' : 'manual'
  if (accessPatterns.some((pattern) => pattern.test(path))) return { stays: 'unless-taken-out', removal }
  return alwaysKeptPatterns.some((pattern) => pattern.test(path)) ? { stays: true, removal } : {}
}
