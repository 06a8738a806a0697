/**
 * Says for every effect of a review how it is known to be true. An effect that a scenario produces needs no row, because
 * each of its sentences needs a claim. Any other is named here by its kind, or by "KIND: ACTION".
 */

/** These say nothing about lost data, an outage or access. */
// prettier-ignore
const unrelated: readonly string[] = [
  'application-renamed', 'backup-default-applied', 'ceph-described', 'ceph-unmanaged', 'certificate-not-renewed',
  'certificate-ordered', 'command-not-run', 'disk-grown', 'edit-ignored: Ignores a change to', 'folder-created',
  'folder-mounted', 'folder-needed', 'guest-created: Creates', 'guest-gateway-changed', 'guest-hardware-changed',
  'guest-listed', 'guest-readdressed', 'guest-renamed: Renames', 'guest-resized', 'guest-system-changed',
  'guest-tags-changed', 'network-recorded', 'next-boot', 'node-joins', 'peer-profiles-changed', 'policy-changed',
  'program-installed', 'program-needed', 'proxmox-version-changed', 'realm-sync-changed', 'release-recorded',
  'repository-changed', 'secrets-reencrypted', 'settings-recorded', 'storage-added', 'storage-options-changed',
  'ups-source-changed',
]

/** These predict that a deployment changes nothing, and have tests of their own. */
const refusalPattern =
  /^refus|^address-still-used|^guest-device-in-use|^lab-renamed|^guest-\w+: (?:Cannot|May be unable)/

export function isUnrelated(kind: string, action: string): boolean {
  const name = `${kind}: ${action}`
  return unrelated.includes(kind) || unrelated.includes(name) || refusalPattern.test(name)
}

export const unrelatedEffects = unrelated

type TestReference = readonly [file: string, partOfTitle: string]

/** The tests that deploy the change on simulated hosts, for the effects that need more than a scenario has. */
// prettier-ignore
export const testedElsewhere: Readonly<Record<string, TestReference>> = {
  'application-handed-over': ['deployment/application-takeover', 'its revert never stop the database'],
  'application-taken-over': ['deployment/application-takeover', 'its revert never stop the database'],
  'application-relocated': ['deploy/apps/left-data', 'are refused with the keys that keep the data'],
  'backup-key-added': ['proxmox-api/cluster/backup-keys', 'a restore names the key that a backup needs'],
  'backup-key-dropped': ['proxmox-api/cluster/backup-keys', 'the key stays on the nodes'],
  'backup-key-replaced': ['proxmox-api/cluster/backup-keys', 'is replaced only if the loss is accepted'],
  'file-left': ['engine/custom-access', 'an adopted file that leaves the lab stays on the host'],
  'file-removed': ['engine/custom-access', 'a file that quorate created is archived and removed'],
  'guest-login-started': ['proxmox-api/guests/other-guests', 'and back, and keeps its files meanwhile'],
  'last-key-removed': ['deploy/ssh-keys/lockout', 'last key is revoked only if the lab accepts that'],
  'mount-hides-files': ['proxmox-api/guests/guest-dependencies', 'only a mount over files gets a warning'],
  'unit-left': ['deploy/unused-units', 'the unit stays, and the warning turns it off'],
}

/** What no test double does, and the test with the real programs, if there is one. */
type Gap = readonly [missing: string, realTest?: TestReference]

// prettier-ignore
export const unsimulatedEffects: Readonly<Record<string, Gap>> = {
  'backup-owner-changed': ['owners of backups', ['proxmox/backup-server', 'once it owns the backups as the plan says']],
  'backups-moved: Changes the location of': ['several places under one storage ID'],
  'guest-option-risky': ["QEMU's caches, snapshots and links"],
  'lease-outdated': ['the lifetime of leases, and their options'],
  'port-opened: Has no firewall on': ['traffic from the internet'],
  'realm-sync-removes': ['the sync of a realm with its directory'],
  'vlan-mode-changed': ['tagged traffic'],
}

/** The same for single sentences of the effects that scenarios produce. */
// prettier-ignore
export const unsimulatedSentences: readonly (readonly [sentence: RegExp, ...Gap])[] = [
  [/^That node reboots if it loses quorum/, 'the watchdog'],
  [/^Their API tokens and open sessions keep/, 'sessions'],
]

/** Sentences that give advice, or speak of a later change. */
export const advice: readonly RegExp[] = [
  /^(?:To remove it, log in|Remove it from|Also remove it from|For an existing VM, list it)/,
  /^(?:Otherwise the deployment is refused|If it exists, it stays|Another image or template|Removing it there later)/,
]
