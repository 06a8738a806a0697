/** The intended differences in the plans of changes to guests and their storages. */
import type { IntendedDifference } from '../differences.ts'

const plans = /^settings\/(?:guests|proxmox)\..*: plan (?:--json )?--base HEAD: stdout$/

export const guestDifferences: readonly IntendedDifference[] = [
  {
    reason: 'The plan predicts that a change to a storage in use, or to a missing boot disk, is refused.',
    where: /^settings\/(?:guests\.create\.bootDisk|proxmox\.storage\.NAME\.(?:lvm|rbd)).*: plan .*stdout$/,
    beside: /^\+.*The deployment will be refused unless /,
    lines: [
      /^\+(?:headline: Cannot change the (?:storage|replication of|disks of) |headline: The deployment will be refused\.$)/,
      /^\+(?: {2}! |effect refused-[\w-]+: .*"detail":")The deployment will be refused unless /,
      /^\+will be refused: hosts that are at the base /,
      // What the release promised instead.
      /^-(?:safe: no group falls below its minimum\.|proxmox is shared by all its hosts, |A rollback of step 2 cannot undo )/,
      /^-headline: (?:(?:Adds|Removes) the storage|(?:Starts|Stops) replication of|Ignores a change to|Changes the hardware of|Reboots) /,
      /^- {2}! The storage \w+ is removed\. /,
      /^-(?: {2}- |effect guest-hardware-changed: .*"detail":")desk gets cache=none /,
      /^-(?:desk will reboot, because the changes to cache | {2}restart\.$)/,
    ],
  },
  {
    reason: 'The step of a guest that leaves the lab says so, instead of naming a file that stays.',
    where: /^settings\/guests\.create\.\S+ taken out, as a change: plan .*stdout$/,
    beside: /^-.*files marked \\?"stays/,
    lines: [
      /^-(?:.*files marked \\?"stays| {2}for booting, networking or logins\.$| +\],$)/,
      /^[-+](?: +"because": \[|rollout \w{8} | +"digest": "\w{64}",$| step +host +changes )/,
      /^- 1 +n1 +pve\/nodes\/n1\/qemu-server\/\d+\.conf stays |^\+ 1 +n1 +guest \d+ leaves the lab /,
    ],
  },
  {
    reason: 'The plan names the data of a mount that no backup has, and the folder that a bind mount needs.',
    where: plans,
    lines:
      /^\+(?:effect (?:data-not-backed-up|folder-mounted): | {2}- The bind mount of \w+ needs \S+ on n1, which the lab does not create\.$)/,
  },
  {
    reason: "A running container's backups follow a mount's setting only after its next start.",
    where: /^settings\/guests\.create\.mounts\..*: plan .*stdout$/,
    beside: /^\+.* A running container applies that at its next start\./,
    lines: /^[-+].*(?:\/srv in wiki is no longer backed up|Backups of wiki include \/srv)\./,
  },
  {
    reason: "The predicted refusal has the advice for a mount's storage.",
    where: /^settings\/guests\.create\.mounts.*: plan .*stdout$/,
    beside: /^\+.*May be unable to change the disks of/,
    lines: /^- {2}! The disk \/srv of wiki is not moved\. |^\+headline: Changes the settings of wiki\.$/,
  },
  {
    reason: 'A guest on which no file changes is not said to be changed.',
    where: /^settings\/guests\.(?:survives|create\.restart) .*: plan --json .*stdout$/,
    lines: /^(?:-edit: \{"action":"Changes the settings of|\+edit: \{"action":"Records new settings for)"/,
  },
  {
    reason: 'The sentences about a version, a backup account or key, and an existing guest need no headline.',
    where: plans,
    lines: [
      /^[-+]effect (?:proxmox-version-changed|backup-key-added): /,
      /^[-+] {2}! (?:Existing|The backup account of safe changes, but its existing) backups (?:on safe )?are owned by /,
      /^[-+] {2}! (?:With "existing: true", )?old stays as it is, and is never created again\.$/,
    ],
  },
]
