/**
 * The intended differences from an earlier commit, each with its reason. `where` must match the heading above a
 * difference, and `lines` each changed line. An entry must name its lines, because a wider pattern also hides faults:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

/** After a release, set this to its commit and empty the lists. */
export const lastRelease = 'cebd34c1'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = [
  /,\s*"watch": \{\s*"importedGuests": \[[\d\s]*\]\s*\}/g,
  /,\s*\{\s*"key": "ssh-[^{}]*\}/g,
  /(?<="base": "dc=[^"]*"),\s*"verify": \w+/g,
]

/** These files of test/settings exist only for such keys, so they are removed too. */
export const newLabFiles: readonly string[] = []

/** These services render other files for every lab now, so they are left out of all labs. Their own tests cover them. */
export const rewrittenFiles: readonly string[] = ['services/firewall.yaml']

/** The cases that exist to show a rule or a key that the release lacks. Their own tests have the expected output. */
export const newCases: readonly RegExp[] = [
  // "survives" overrules "watch: false".
  /^mistakes\/proxmox-guests\/no-effect-2$/,
  // Their labs mix real addresses with documentation names.
  /^mistakes\/acme\//,
  // The fix is "backup: false".
  /^mistakes\/proxmox-guests\/backup-into-itself-2\/fix-1$/,
]

/** The headlines and effects of these first deployments now name all access, so their plans are not compared. */
export const labsWithNewPlans: readonly string[] = ['docs/examples/benchmark', 'docs/examples/demo']

/** Each version's histories use its own lab, so the release's lab gets the changes that ours has had since. */
export const historyLabEdits: readonly (readonly [old: string, now: string])[] = []

/** The definitions in lab.schema.json that are new or have a new form. They are left out on both sides. */
export const changedSchemaPaths: readonly string[] = [
  'firewall',
  'guest.properties.backup',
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
  /\{"id":"keep-backups:[^{}]*\},|,\{"id":"(?:end-kept-backups|record-return):[^{}]*\}/g,
  /"backupJobs":\[\{"id":"quorate-leaving-\d+","disables":true\}\]/g,
  // The record of a destruction has the retention of the guest's jobs.
  /,"pruning":\[[^\]]*\]/g,
  // A final backup ignores the storage's retention, is written to the disk, and is tested.
  / \| --prune-backups \| keep-all=1/g,
  /^task \S+\n {2}fence .*\n {2}run .*(?:&& sync "\$file"|; zstd -t -q "\$file").*\n/gm,
]

/** quorate's own programs that this version replaces in the histories' lab, after the release has deployed it. */
export const replacedPrograms: readonly string[] = []

/** Whether the first run records new manifests although no file changes. */
export const hasNewManifests: boolean = false

const manifests = /: (?:render --json: stdout|out\/[^/]+\/manifest\.json)$/
const printedPlans = /: plan(?: --json)?(?: --base HEAD)?: stdout$/
const calls = /: run \d+: calls to \w+$/
const inDestructions = (label: RegExp) =>
  new RegExp(`^histories/(?:a guest is destroyed|an older commit would destroy).*: (?:${label.source})$`)

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [
    {
      reason: 'The host script has changed.',
      where: calls,
      lines: /^[-+] {2}(?:sum \| host\.sh \| \w{64}|script \| IyEvYmluL3No[\w+/=]+)$/,
    },
    {
      reason: 'The digest of a plan covers the guests that leave the lab.',
      where:
        /^histories\/an administrator edits a file and a guest, .*(?:run 4: outcome|\/var\/lib\/quorate\/(?:copy\/)?deployed)$/,
      lines: /^[-+] {2}"rollout": "\w{64}",?$/,
    },
    {
      reason: 'So does that of a plan that destroys a guest.',
      where: inDestructions(/run \d+: outcome|\w+:\/var\/lib\/quorate\/(?:copy\/)?deployed/),
      lines: /^[-+] {2}"rollout": "\w{64}",?$/,
    },
    {
      reason: 'A destruction is reported as done.',
      where: inDestructions(/run \d+: outcome/),
      lines: /^(?:- {6}"outcome": "nothing-to-do"|\+ {6}"outcome": "done"),$/,
    },
    {
      reason: "A destroyed guest's configuration is not reported as left in place.",
      where: inDestructions(/run \d+: outcome/),
      lines:
        /^-(?: {2}"left": \[| {2}\],| {4}[{}]| {6}"host": "pve\d",| {6}"path": "\/etc\/pve\/nodes\/.*\/\d+\.conf")$/,
    },
    {
      reason: 'The title of a return and the note about a postponed destruction are reworded.',
      where: inDestructions(/run \d+: outcome/),
      lines: /^[-+] +"(?:title": "record that it (?:exists again|is back in the lab)"|wiki is not destroyed yet, )/,
    },
    {
      reason: 'The job quorate-leaving-VMID is added, disabled and removed, and a return has a second record.',
      where: inDestructions(/run \d+: calls to pve\d/),
      lines:
        /^\+(?:jobs|recovery| {2}fence \| \d+ \| <token>| {2}config \| \w{64} \| [\w+/=]+| {2}destruction \| \d+ \| \{"state":"returned",.*)$|^[-+] {2}file \| 0 \| \w+ \| \/etc\/pve\/jobs\.cfg \| 0640 \| root:www-data \| /,
    },
    {
      reason: 'If that job was the last one, an empty line stays in jobs.cfg.',
      where: inDestructions(/cluster:\/etc\/pve\/jobs\.cfg/),
      lines: /^\+$/,
    },
    {
      reason: 'Two tasks check the final backup, so the later ones have higher numbers.',
      where: inDestructions(/run \d+: calls to pve\d/),
      lines: /^[-+]task \d+-\d+$/,
    },
    {
      reason: "The watchdog's risk says how far back its probe looks.",
      where: manifests,
      lines: /^\+ +"periodDays": 14,$/,
    },
    {
      reason: 'The plan names the data that no backup has.',
      where: /^settings\/guests\..*: plan --base HEAD: stdout$/,
      lines: /^\+ {2}- No backup of \w+ has the .*\.$/,
    },
    {
      reason: 'So does the effect of a guest whose backups start.',
      where: /^settings\/.*: plan --json --base HEAD: stdout$/,
      lines:
        /^- +"detail": "\w+ is backed up (?:daily|weekly)\.",$|^\+ +"detail": "\w+ is backed up (?:daily|weekly)\. (?:No backup has the |\\"quorate status\\" names any disks)/,
    },
    {
      reason: 'The advice to turn backups off is "backup: false".',
      where: /: (?:stderr|check(?: --json)?: stdout)$/,
      lines:
        /^[-+] +"?help"?: "?(?:add {2}all: true {2}or remove \\?"exclude|write {2}backup: (?:null|false) {2}in guests\/)/,
    },
    {
      reason: 'A storage under "backups" is enough to get backups.',
      where: /: check: stdout$/,
      lines: /^[-+] +help: name a storage under "backups" in services\/proxmox\.yaml(?:, and add {2}backup: daily)?$/,
    },
    {
      reason: 'The description of "backups" names the default.',
      where: /^help: lab\.schema\.json$/,
      lines: /^[-+] +"description": "Backup storage, schedule and retention[. ]/,
    },
    {
      reason: '--at also deploys another branch.',
      where: /^help: deploy --help: stdout$/,
      lines: /^[-+] +(?:--at <rev> .*|back|or that of another branch than the main one)$/,
    },
    {
      reason: 'A guest is backed up without "backup" in its file.',
      where: /^help: (?:upkeep|restore-test) --help: stdout$/,
      lines:
        /^[-+] +(?:--backup-first .*|file before updating it|back it up once more|guest +the guests to test .*|their file\)|up\))$/,
    },
    {
      reason: 'A former ZeroTier gateway leaves the network, and the settings say what each device can reach.',
      where: manifests,
      lines:
        /^\+ +(?:[[\]{}],?|"(?:run|visitors)": \[|"(?:sh|-c)",|"rm -f .*zerotier-one.*|"(?:device|user)": "\w+",?|"reach": \{\}?,?|"[\w ]+": \[|"(?:tcp|udp) [\d–-]+",?)$/,
    },
    {
      reason: 'A file of SSH keys stays only if its host leaves the lab.',
      where: manifests,
      lines: /^(?:- +"stays": true|\+ +"stays": "if-host-leaves"),$/,
    },
    {
      reason: 'The descriptions of acceptable errors, of a mode, and of two keys of k3s are new.',
      where: /^help: lab\.schema\.json$/,
      lines:
        /^[-+] +"description": "(?:Warnings that you|The name that check|The file mode|Whether agents get|The interface for traffic)/,
    },
    {
      reason: 'The review names the hosts behind a target or a path.',
      where: printedPlans,
      lines: /^[-+] +(?:! |"detail": ")(?:laptop can reach|\S+@pve\S* (?:gets|loses)) /,
    },
    {
      reason: 'announce has no --held.',
      where: /^help: announce --help: stdout$/,
      lines: /^- +--held <state> /,
    },
    { reason: 'The version is new.', where: /^help: --version: stdout$/, lines: /^(?:-0\.3\.0|\+0\.4\.0)$/ },
  ],
}
