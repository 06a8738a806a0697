/**
 * What is left out of the comparison with the last release, and the intended differences in the rest. Those are listed
 * by subject in intended/, each with its reason. `where` must match the heading above a difference, and `lines` each
 * changed line. An entry must name its lines, because a wider pattern also hides faults:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'
import { accessDifferences } from './intended/access.ts'
import { fileDifferences } from './intended/files.ts'
import { findingDifferences } from './intended/findings.ts'
import { guestDifferences } from './intended/guests.ts'
import { helpDifferences } from './intended/help.ts'
import { historyDifferences } from './intended/histories.ts'
import { planDifferences } from './intended/plans.ts'

/** After a release, set this to its commit, and empty the lists here and in intended/. */
export const lastRelease = 'cebd34c1'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = [
  /,\s*"watch": \{\s*"importedGuests": \[[\d\s]*\]\s*\}/g,
  /,\s*\{\s*"key": "ssh-[^{}]*\}/g,
  /,\n "verify": \w+/g,
  /,\s*\{[^{}]*"path": "\/var\/(?:other-)?pages"[^{}]*\}/g,
]

/** These files of test/settings exist only for such keys, so they are removed too. */
export const newLabFiles: readonly string[] = []

/** These services render other files for every lab now, so they are left out of all labs. Their own tests cover them. */
export const rewrittenFiles: readonly string[] = ['services/firewall.yaml']

/** Takes the names of rules by the table in test/renderers/mistakes. The patterns match no fix. */
function listMistakeCases(rules: Readonly<Record<string, string>>): readonly RegExp[] {
  return Object.entries(rules).map(
    ([table, names]) => new RegExp(`^mistakes/${table}/(?:${names.replaceAll(' ', '|')})(?:-\\d+)?$`),
  )
}

/** The cases that exist to show a rule or a key that the release lacks. Their own tests have the expected output. */
export const newCases: readonly RegExp[] = [
  // The service "apps" is new.
  /^(?:labs\/test\/labs\/apps$|mistakes\/apps\/|settings\/apps\.)/,
  // These warnings have become errors that a lab can accept. The labs with their fixes are still compared.
  ...listMistakeCases({
    acme: 'dns-api-unencrypted name-not-public',
    certainty:
      'command-without-shell device-shared guest-without-gateway key-without-value notify-plain-token password-in-clear secret-in-url storage-twice value-retyped',
    corosync: 'ping-timeout-too-long',
    custom:
      'command-needs-removed-file command-not-template command-without-shell file-not-read merge-conflict script-not-executable secret-in-file template-without-extension unknown-interruption',
    definition: 'loopback-interface',
    dnsmasq: 'upstream-is-self',
    etcd: 'port-in-use',
    haproxy: 'port-in-use',
    interfaces: 'mtu-too-large port-taken unknown-host vlan-port',
    k3s: 'k3s-agents-have-server-token',
    keepalived: 'virtual-address-unserved',
    notify: 'secret-in-url',
    prometheus: 'alert-without-source secret-in-url',
    proxmox: 'realm-needs-ldaps storage-twice token-permission-ignored',
    'proxmox-guests':
      'backup-into-itself backup-storage-not-on-node ha-with-two-node option-rejected storage-cycle value-retyped',
    tinc: 'port-in-use',
    zerotier: 'zerotier-tun-mode',
  }),
  /^mistakes\/certainty\/(?:name-not-public|unexpected-file|windows-line-endings)$/,
  /^errors\/(?:access-file-not-loaded|acme-mistakes|keys-without-value|retyped-values|unexpected-file)$/,
  // These rules are new. Two of the fixes accept them.
  ...listMistakeCases({ 'guest-conflicts': 'os-mismatch settings-conflict', k3s: 'k3s-pods-in-other-network' }),
  /^mistakes\/guest-conflicts\/(?:os-mismatch-9|settings-conflict-40)\/fix-1$/,
  /^errors\/(?:file-syntax|service-exposed)$/,
  // Their labs mix real addresses with addresses for documentation, which is a new error too.
  /^mistakes\/(?:certainty\/password-in-clear|wireguard\/private-endpoint-2)\/fix-1$/,
  /^mistakes\/wireguard\/nodes-apart(?:\/fix-1)?$/,
  // An SSH key can be a map, and "cloudInit" can be text.
  /^mistakes\/sshd\/(?:broken-key-3|key-outside-service(?:\/fix-1)?|unknown-host-2)$/,
  /^settings\/sshd\.keys\.NAME\.(?:key|hosts) /,
  /^mistakes\/proxmox-guests\/cloud-init-syntax$/,
  // The plan says that the deployment will be refused, in place of the effects.
  /^settings\/(?:lab\.name changed|nodes\.id taken out), as a change$/,
  // A changed "onChange" gets a step. The release had none to compare it with.
  /^settings\/custom\.NAME\.onChange.*, as a change$/,
  // These changes delete services/proxmox.yaml, whose users and realms are now removed in a step of their own.
  /^settings\/proxmox\.(?:version|roles|realms(?:\.NAME\.(?:servers|baseDn|userAttribute))?) taken out, as a change$/,
  /^settings\/proxmox\.storage(?:\.NAME\.(?:content|nfs(?:\.server|\.export)?))? taken out, as a change$/,
  // The agent already has the interface that this change names, so it gets no step.
  /^settings\/k3s\.podInterface set, as a change$/,
  // "survives" overrules "watch: false".
  /^mistakes\/proxmox-guests\/no-effect-2$/,
  // The fix is "backup: false".
  /^mistakes\/proxmox-guests\/backup-into-itself-2\/fix-1$/,
]

/** The headlines and effects of these first deployments now name all access, so their plans are not compared. */
export const labsWithNewPlans: readonly string[] = ['docs/examples/benchmark', 'docs/examples/demo']

/** Each version's histories use its own lab, so the release's lab gets the changes that ours has had since. */
export const historyLabEdits: readonly (readonly [old: string, now: string])[] = []

/** The definitions in lab.schema.json that are new or have a new form. They are left out on both sides. */
export const changedSchemaPaths: readonly string[] = [
  'apps',
  'custom.additionalProperties.properties.directories',
  'custom.additionalProperties.properties.files.items.anyOf.1.properties.owner',
  'firewall',
  'guest.properties.backup',
  'guest.properties.create.properties.cloudInit',
  'proxmox.properties.watch',
  'slapd.properties.verify',
  'sshd.properties.keys',
]

/** The release's own harness runs its histories, and lacks these commands. */
export const newHistoryCommands: readonly string[] = []

/** What this version adds to the outcomes, calls and records of a history. The comparison leaves it out. */
export const newHistoryTexts: readonly RegExp[] = [
  // A finished operation has a result, and names the hosts that it has changed.
  /"result":"[^"]*",|"hosts":\["\w+"\],(?="id":)/g,
  // An outcome names the destroyed guests.
  /"destroyed":\{"\w+":\{(?:"backup":"[^"]+",)?"vmid":\d+\}\},/g,
  // A guest has a backup job of its own until it is destroyed, and its return is recorded in two stages.
  /\{"id":"keep-backups:[^{}]*\},|,\{"id":"(?:end-kept-backups:|record-return:wiki)[^{}]*\}/g,
  /"backupJobs":\[\{"id":"quorate-leaving-\d+","disables":true\}\]/g,
  // The record of a destruction has the retention of the guest's jobs.
  /,"pruning":\[[^\]]*\]/g,
  // A final backup ignores the storage's retention, is written to the disk, and is tested.
  / \| --prune-backups \| keep-all=1/g,
  /^task \S+\n {2}fence .*\n {2}run .*(?:&& sync "\$file"|; zstd -t -q "\$file").*\n/gm,
]

/**
 * quorate's own programs that this version replaces on the release's hosts: their paths there, with their sources. After
 * the takeovers the release gets these sources too, because a new checksum would differ in every manifest and digest.
 */
export const replacedPrograms: ReadonlyMap<string, string> = new Map([
  // Its advice for a disk mentions the guest's protection.
  ['/etc/quorate/health.py', 'renderers/shared/health/health.py'],
  // It tries again to restart the timer during a calibration.
  ['/etc/nut/quorate-handle-event', 'renderers/ups/handle-event.sh'],
])

/** Whether the first run records new manifests although no file changes. */
export const hasNewManifests: boolean = false

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [
    ...helpDifferences,
    ...findingDifferences,
    ...fileDifferences,
    ...planDifferences,
    ...guestDifferences,
    ...accessDifferences,
    ...historyDifferences,
  ],
}
