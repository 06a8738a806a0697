/** Advice for a user's file that has left the lab, but is still in effect on a host. */
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'

/** Files that a host has from its installation, and cannot do without. */
const systemFilePatterns = [
  /^\/etc\/(?:fstab|crypttab|hostname|hosts|resolv\.conf|nsswitch\.conf|modules|login\.defs|securetty|shells)$/,
  /^\/etc\/(?:passwd|shadow|group|gshadow|sudoers|network\/interfaces|default\/grub|kernel\/[^/]+)$/,
  /^\/etc\/ssh\/(?:sshd?_config|moduli|ssh_host_.*)$/,
  /^\/etc\/pam\.d\/(?:common-.*|sshd|login|su|su-l|sudo|sudo-i|passwd|cron|other)$/,
  /^\/etc\/(?:security|lvm|mdadm|initramfs-tools|NetworkManager)\/[^/]+$/,
  /^\/etc\/grub\.d\/(?:00_header|10_linux)$/,
  /^\/root\/\.ssh\/authorized_keys$/,
  /^\/boot\//,
]

/** What has to run after such a file is removed, because a daemon or a generated file still has its content. */
const followUpCommands: readonly (readonly [RegExp, string])[] = [
  // A restart keeps existing sessions, and unlike a reload also works with ssh.socket.
  [/^\/etc\/ssh\/sshd_config/, 'sshd -t && systemctl try-restart ssh.service'],
  [/^\/etc\/(?:default\/grub|grub\.d\/)/, 'update-grub'],
  [/^\/etc\/kernel\/cmdline$/, 'proxmox-boot-tool refresh'],
  [/^\/etc\/nftables\.conf$/, 'systemctl disable nftables.service'],
  [
    /^\/etc\/(?:modprobe\.d\/|initramfs-tools\/|udev\/rules\.d\/|systemd\/network\/.*\.link$|crypttab$|mdadm\/|lvm\/)/,
    'if command -v update-initramfs; then update-initramfs -u -k all; fi',
  ],
]

/** The shell command that removes the file. For a system file, it restores the version that quorate replaced. */
export function leftoverFileCommand(path: string): string {
  const file = quoteShellWord(path)
  const first = isSystemFile(path)
    ? `cd /var/lib/quorate/adopted && cp "$(awk -v path=${file} '$2 == path { print $1; exit }' list)" ${file}`
    : `rm ${file}`
  const followUps = followUpCommands.filter(([pattern]) => pattern.test(path)).map(([, command]) => command)
  return [first, ...followUps].join(' && ')
}

/** A sentence that ends with the command. */
export function leftoverFileAdvice(path: string): string {
  const lead = isSystemFile(path)
    ? 'The host needs this file, so edit it. If quorate replaced an earlier version, this restores it'
    : 'To remove it, run'
  return `${lead}: ${leftoverFileCommand(path)}`
}

/** Says that the file is still in effect, on `hosts` if given, and how to remove it. */
export function describeLeftoverFile(path: string, hosts?: string): string {
  return `${path} is no longer in the lab, but is still in effect${hosts === undefined ? '' : ` on ${hosts}`}. ${leftoverFileAdvice(path)}`
}

function isSystemFile(path: string): boolean {
  return systemFilePatterns.some((pattern) => pattern.test(path))
}
