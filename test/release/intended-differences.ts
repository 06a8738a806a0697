/**
 * The intended differences from an earlier commit, each with its reason. `where` must match the heading above a
 * difference, and `lines` each changed line. Keep the patterns narrow, because they also hide faults. For example:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

/** After a release, set this to its commit and empty the lists. */
export const lastRelease = '1726e8c3'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = [/(?<="keep": \{\n) *"all": \w+,\n/]

/** The release's own harness runs its histories, and lacks these commands. */
export const newHistoryCommands: readonly string[] = ['editDiskByHand']

/** quorate's own programs that this version replaces in the histories' lab, after the release has deployed it. */
export const replacedPrograms: readonly string[] = ['/etc/quorate/health.py']

/** Lines that belong to any finding, such as its excerpt, and the totals. Its rule and message must be listed. */
const findingFrame =
  /^[-+](?:$| +\d+ │| +\^+$|\d+ (?:error|warning)s?\b|lab \w+: .*; no (?:problems|errors)$|To accept a warning|acceptWarnings:| +(?:- rule|subject|reason): | +"(?:baseWarnings|problems|severity|file|line|column|length|excerpt)": | +[{}\]],?$)/

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [
    {
      reason: 'The host script ends rollbacks. Its calls and their effects are still compared.',
      where: /:\/var\/lib\/quorate\/.*\.sh$/,
      lines: /^/,
    },
    {
      reason: "The nodes record the volumes of each guest's disks.",
      where: /:\/etc\/pve\/quorate\/volumes\/\d+$/,
      lines: /^\+|^-\(absent\)$/,
    },
    { reason: 'A run writes those records.', where: /: calls to \w+$/, lines: /^\+ +volumes \| \d+ \| / },
    {
      reason: 'import keeps a guest whose address the lab cannot hold.',
      where: /^histories\/.*: (?:import|imported guests\/\w+\.yaml)$/,
      lines:
        /^-\(absent\)$|^\+(?:mode 644|# yaml-language-server.*|(?:type|vmid|node): \w+|os: other|addresses: \{\}|The values that Proxmox VE generates.*)?$|\.conf {2}the (?:guest|address of|"create" section) |(?:a lab of|warning in) \d+ files/,
    },
    {
      reason: "The shutdown program finds a storage's users in the guests' configurations.",
      where: /: out\/[^/]+\/etc\/quorate\/power\/(?:guests|shutdown)\.py$/,
      lines: /^/,
    },
    {
      reason: "The UPS driver's unit gives it access to its device.",
      where: /^(?:labs|mistakes\/power|settings)\//,
      lines:
        /Applies NUT's udev rules|udevadm trigger|Network UPS Tools - driver|\[ups\]\\n {2}driver = nutdrv_qx|nut-driver@ups\.service`? +new, /,
    },
    {
      reason: 'That unit and that program have other digests. Their text is compared beside them.',
      where: /: (?:render --json: stdout|out\/\w+\/manifest\.json)$/,
      lines:
        /^[-+] +"(?:content|renderHash)": "\w{64}",?$|^[-+] +"\w{64}": \[$|^[-+] +\],?$|The cluster's guests, and the order|A node's part in the shutdown/,
    },
    {
      reason: 'So has a plan that installs them.',
      where:
        /^(?:labs\/(?:docs\/examples\/home|test\/labs\/(?:battery|powered))|settings\/(?:ups|power|nodes\.addresses)\b.*): (?:plan|diff)\b.*: stdout$/,
      lines:
        /^[-+] +"(?:before|after|contentBefore|contentAfter|digest)": "\w{64}",?$|"(?:added|removed)": |^[-+]rollout \w{8}|^\+@@ |The cluster's guests, and the order|A node's part in the shutdown/,
    },
    {
      reason: 'A plan says where backups remain, and which key they need.',
      where: /^settings\/proxmox\.storage\..*: plan --base HEAD: stdout$/,
      lines:
        /^\+$|^\+.*(?:New backups are stored in|no longer lists them|still need their key|proxmox\.storage\.\w+\.key)/,
    },
    {
      reason: 'The same effects as JSON, and those about the owner and the key of backups.',
      where: /^settings\/proxmox\.storage\.NAME\.pbs\b.*: plan(?: --json)? --base HEAD: stdout$/,
      lines:
        /^- +"effects": \[\],$|^\+ +(?:"(?:effects|detail|kind|severity|undoable)": |[{}\]],?$)|are owned by|new backups of those|Stops managing the backup key|stay encrypted/,
    },
    { reason: 'The release refuses backups.keep.all.', where: /^settings\/proxmox\.backups\.keep\.all /, lines: /^/ },
    {
      reason: 'The refusal of a shorter retention is reworded.',
      where: /^histories\/.*: outcome$/,
      lines: /"what": "the job \S+ would prune (?:all|the) backups/,
    },
    {
      reason: 'The schema has backups.keep.all, and says what a backup server needs and does.',
      where: /^help: lab\.schema\.json/,
      lines:
        /"description": "(?:The bandwidth limit for each|A (?:datastore on a )?Proxmox Backup Server|A user or API token on the backup|Whether .* encrypt|Backup storage, schedule|The nodes prune nothing)|^\+ +(?:"all": \{|"title": "All",|"type": "boolean"|\},)$/,
    },
    {
      reason: '--accept-loss also takes key@ID.',
      where: /^help: deploy --help/,
      lines: /storage@ID|key@ID|settings@NODE|its users and keys/,
    },
    {
      reason: 'The host script has another checksum.',
      where: /: calls to \w+$/,
      lines: /^[-+] +(?:sum \| host\.sh|script) \| /,
    },
    {
      reason: 'The record of a failed step has no time limits, and the advice does not mention --at.',
      where: /^histories\/.*: run \d+: (?:outcome|calls to \w+)$/,
      lines: /is deployed as usual|^[-+] +failed \| /,
    },
    {
      reason: 'A revert clears the record of the failed step, and records its commit on that host.',
      where:
        /^histories\/.*failing probe and a revert: (?:run 2: (?:outcome|calls to pve1)|status(?: --json)?|pve1:\/var\/lib\/quorate\/(?:failed|(?:copy\/)?deployed))$/,
      lines: /^/,
    },
    {
      reason: 'So does a run that goes back to the deployed settings after a failed call.',
      where:
        /^histories\/a call keeps failing.*: (?:run 2: (?:outcome|calls to pve1)|status(?: --json)?|\w+:\/var\/lib\/quorate\/(?:failed|fence|(?:copy\/)?deployed))$/,
      lines: /^/,
    },
    {
      reason: 'status prints its note about a guest that has left the lab on a line of its own.',
      where: /^histories\/.*one guest replaces another: status$/,
      lines: /is no longer in the lab but keeps running|^\+pve1 .* no drift$/,
    },
    {
      reason: 'render --json has the new key "guestVmids".',
      where: /: render --json: stdout$/,
      lines: /^\+ +(?:"guestVmids": \{|"[\w-]+": \d+,?|\},)$/,
    },
    {
      reason: 'The headline of a whole lab names its services and networks, and wraps elsewhere.',
      where: /: plan(?: --base HEAD)?: stdout$/,
      lines: /Adds the (?:nodes|networks) |Configures \d+ services|effects\.$|^-Records new settings for /,
    },
    {
      reason: "The diff of a whole lab leaves out quorate's own programs.",
      where: /^labs\/.*: diff(?: --format markdown)?: stdout$/,
      lines: /more than 2000 lines differ|^-(?:<\/?details>|@@ )/,
    },
    {
      reason: 'The deployed ref does not say that all hosts have its commit, because a guest may be stopped.',
      where: /^(?:histories|takeover)\//,
      lines: /already at that commit|last commit deployed to all hosts|last deployed commit/,
    },
    {
      reason: 'A step tells the host how to handle each action if it fails.',
      where: /^(?:histories|takeover)\/.*: calls to /,
      lines: /^\+ +(?:essential$|(?:new|optional|replaced) \| act \d)/,
    },
    {
      reason: "The nodes record each guest's files, for the time when it is stopped.",
      where: /^(?:histories|takeover)\/.*: calls to /,
      lines: /^\+(?:guestfiles$| {2}(?:fence \| |write \| \d+ \| |remove \| \d+$))/,
    },
    {
      reason: "The records of the guests' files are new.",
      where: /^(?:histories|takeover)\/.*:\/etc\/pve\/quorate\/files\b/,
      lines: /^[-+]/,
    },
    {
      reason: 'A failed probe says what was expected and what was found.',
      where: /^(?:histories|takeover)\//,
      lines: /^\+.*expected \\".*\\", but |^-.*: .* (?:exited with \d|did not print|reports otherwise)/,
    },
    {
      reason: 'The outcome says which guests were rebooted, and whose change is held back.',
      where: /^(?:histories|takeover)\/.*: outcome$/,
      lines: /^\+ +"(?:rebooted|heldBack)": true|^\+ +"detail": .*(?:rebooted by step|is held back|started again for)/,
    },
    {
      reason: 'That replaces the earlier detail.',
      where: /^histories\/(?:the backup before a restart|an administrator edits).*: outcome$/,
      lines: /^- +"detail": "(?:(?:not )?up to date|step \d confirmed)|^[-+] +"outcome": "unchanged",?$/,
    },
    {
      reason: 'With --json, a failure is also logged as text.',
      where: /(?:--json|--format json).*: stderr$/,
      lines: /^\+/,
    },
    {
      reason: 'announce has --head, and ignores --held.',
      where: /^help: announce --help/,
      lines: /^[-+] +(?:--head|--held|[a-z("])/,
    },
    {
      reason: "A plan's headline names what the user changed.",
      where: /: plan(?: --base HEAD)?: stdout/,
      lines:
        /^[-+](?:.*\. )?(?:Configures|Changes the|Interrupts|Opens|Closes|Sends alerts|Stops sending|Removes|Adds the) .*\.$/,
    },
    {
      reason: 'plan --json has the new keys "edits" and "secondary".',
      where: /: plan --json(?: --base HEAD)?: stdout/,
      lines: /^\+ +(?:"edits": \[|"(?:action|subject|noun|part)": ".*",?|"secondary": true,|[{}\]],?)$/,
    },
    {
      reason: 'diff --json has the new keys "unsetSecrets" and "asFound".',
      where: /: diff --json(?: --base HEAD)?: stdout/,
      lines: /^\+ +(?:"unsetSecrets": \[|"[\w.-]+",?|"asFound": true)$|^[-+] +[}\]],?$/,
    },
    {
      reason: "Diffs and plans only name quorate's own programs.",
      where: /: (?:plan|diff|diff --format markdown)(?: --base HEAD)?: stdout/,
      lines:
        /^\+.*quorate's own programs, \d+ |^[-+].*\/etc\/(?:quorate\/|keepalived\/|rancher\/k3s\/|wireguard\/[^/]+\.d\/|haproxy\/|nut\/)(?::|\S*(?:\.py|\.sh|quorate-handle-event)\b|\S*\/: )/,
    },
    {
      // No pattern tells a program's text from that of another file. In these cases, diff --json compares both.
      reason: "Diffs leave out the text of quorate's own programs.",
      where: /^labs\/.*: diff(?: --format markdown)?: stdout/,
      lines: /^-(?: {2})?\+|^-`{3,}(?:diff)?$|^-@@ -0,0 |^[-+]$/,
    },
    {
      reason: 'The effect of a change to "VLAN aware" is reworded, so that the headline can name it.',
      where: /: plan(?: --json)?(?: --base HEAD)?: stdout/,
      lines: /^-.*(?:Changes \\?"VLAN aware\\?" on|Has \d+ other effects?\.)|^\+.*Changes the VLAN mode of/,
    },
    {
      reason: 'Adding or removing k3s or a host is no change to the k3s version or the timeout factor.',
      where: /: plan(?: --json)?(?: --base HEAD)?: stdout/,
      lines: /^-.*(?:(?:Changes the|Later runs use the new|"subject":) "?(?:k3s version|timeout factor))/,
    },
    {
      reason: 'The other keys of those two effects go with them.',
      where: /^settings\/.*(?:k3s|timeoutFactor).*: plan --json --base HEAD: stdout/,
      lines:
        /^- +(?:"action": "Changes the"|"kind": "policy-changed"|"noun": "setting"|"severity": "info"|"undoable": true|[{}]),?$/,
    },
    {
      // The columns of a table and the line breaks move with them. In these cases, plan --json compares the steps.
      reason: "Plans leave out quorate's own programs, and have longer headlines.",
      where:
        /^(?:labs\/test\/.*: plan|(?:settings\/(?:lab\.notify|keepalived\.(?:additions|routers\.NAME\.address)|networks\.NAME\.(?:carrier|router|virtual)|nodes\.addresses) .*|mistakes\/refusals\/10\/.*): plan --base HEAD): stdout$/,
      lines: /^/,
    },
    {
      reason: 'The same for services with such programs.',
      where: /^settings\/(?:ups\.(?:host|port|server\.user|feeds)|power\.switchOn|acme\.).*: plan --base HEAD: stdout$/,
      lines: /^/,
    },
    {
      reason: "A step's count of further files leaves those programs out.",
      where: /^settings\/wireguard\..*: plan --base HEAD: stdout$/,
      lines: /^[-+] +and \d+ more/,
    },
    {
      reason: 'A longer headline wraps elsewhere.',
      where: /^settings\/.*: plan --base HEAD: stdout$/,
      lines:
        /Interrupts(?: \d+ services| [a-z\d.-]+(?:,| \(up)|(?: \S+)?$)|\(up to \d+(?: s\)\.)?$|^[-+] +(?:to \d+ )?s\)\.$|^-Affects the next boot/,
    },
    {
      reason: "The UPS driver's unit and user depend on its port.",
      where: /^settings\/ups\.(?:port|host set).*: (?:plan|diff) --json --base HEAD: stdout$/,
      lines: /^\+|driver = nutdrv_qx/,
    },
    {
      reason: "The diff for a removal does not have the text of quorate's own programs.",
      where: /^settings\/(?:nodes\.addresses|acme\..*) taken out, as a change: diff --base HEAD: stdout$/,
      lines: /^- {2}-|^[-+]$/,
    },
    {
      reason: 'render --json has the new keys "nodePaths" and "lacksCloudInit".',
      where: /: render --json: stdout$/,
      lines: /^\+ +(?:"(?:nodePaths|lacksCloudInit|key|path|resource|sharedWith)": .*|"n\d",?|[{}],?)$/,
    },
    {
      reason: 'A plan describes every changed line of a guest, and lists the reasons for its reboot in words.',
      where: /^settings\/(?:guests\.|networks\.NAME\.vlan ).*: plan --json --base HEAD: stdout$/,
      lines:
        /^[-+] +(?:"(?:action|detail|digest|effects|irreversible|kind|noun|severity|subject|undoable)": |"\w+ will reboot, because|"the larger disk|[{}\]],?$)/,
    },
    {
      reason: 'The same as text.',
      where: /^settings\/(?:guests\.|networks\.NAME\.vlan ).*: plan --base HEAD: stdout$/,
      lines:
        /^[-+](?:$| +[-!] | {2}\S| {4}\S|\w+ will reboot, because|rollout \w{8}|Ignores a change|Stops managing|Reboots sensor)/,
    },
    {
      reason: 'The schema accepts more paths, tags and names.',
      where: /^help: lab\.schema\.json/,
      lines: /^[-+] +"(?:pattern|examples|maxLength|minProperties)": /,
    },
    {
      reason: "The schema's descriptions are revised, because the manual's reference is generated from them.",
      where: /^help: lab\.schema\.json/,
      lines: /^[-+] +"description": /,
    },
    {
      reason: 'A refusal names the character or limit at fault, or the line to write.',
      where: /^(?:errors|mistakes)\/.*: (?:check|failures|render).*: std(?:out|err)$/,
      lines:
        /is not valid here|cannot store this value|write one line of ASCII|write a value, or remove|A tag also names|Put a tag such as|the number 1\.1|put it in quotes|title: '1\.10'|works only for SCSI|remove \\?"order\\?" or/,
    },
    {
      reason: 'The help never tells a router to use itself as its gateway.',
      where: /^(?:errors\/gateway-is-self|mistakes\/proxmox-guests\/nic-conflict): /,
      lines: /write the router's address|gateway: [\d.]+ \}|with the address of the router/,
    },
    {
      reason: 'These labs show a finding that is new or corrected, so all their findings may differ.',
      where:
        /^(?:errors\/(?:keys-without-value|retyped-values|virtual-address-\w+)|mistakes\/(?:interfaces\/(?:mtu-too-large|no-effect|no-route|port-not-made|port-taken|unknown-bridge|vlan-not-on-bridge|vlan-port)|keepalived\/(?:two-routers-2|unknown-virtual|virtual-address-unheld)|dnsmasq\/range-holds|proxmox\/keep-all|proxmox-guests\/(?:backup-into|device-shared|option-rejected|option-unknown|start-order|value-retyped)).*|labs\/test\/labs\/(?:powered|visited)): (?:check(?: --json)?: stdout|.*: stderr)$/,
      lines: /^/,
    },
    {
      reason: 'The release refuses the fix for some of them.',
      where:
        /^mistakes\/(?:interfaces\/(?:port-not-made-4\/fix-2|unknown-bridge-4\/fix-1)|proxmox\/keep-all-or-counts\/fix-1): /,
      lines: /^/,
    },
    {
      reason: 'Other labs have those findings too: a bridge or a virtual IP that nobody provides, and a start order.',
      where: /^(?:labs|errors|mistakes|settings)\//,
      lines:
        /unknown-bridge|does not define the bridge|these lines give it no ports|^\+ +defines it$|bridge-ports eno2|replace eno2|virtual-address-unheld|no host holds|no router manages|^\+ +(?:k3s|service \w+)$|outside the lab holds it|services\/keepalived\.yaml|\{ network: \w+, .*priorities: |serve the address with a service|start-order|does not start wiki|write {2}boot: true/,
    },
    {
      reason: 'The lines around those findings.',
      where: /: (?:(?:check|diff --json).*: stdout|.*: stderr)$/,
      lines: findingFrame,
    },
    {
      reason: 'comment has options for the separate rehearsal workflow.',
      where: /^help: comment --help/,
      lines: /^[-+]/,
    },
    {
      reason: 'The health check, its alerts and the rescue start from the pools that should exist.',
      where:
        /\/etc\/(?:quorate\/(?:health\.py|rescue\.sh|notify\/(?:maintenance_hold|node|report|troubles)\.py)|systemd\/system\/quorate-(?:hold|rescue)\.service)$/,
      lines: /^/,
    },
    {
      reason: 'The same files inside JSON.',
      where: /: (?:render|diff) --json.*: stdout$/,
      lines:
        /What would keep this node's guests|A node that was dead has|Description=(?:Hold guests' disks|Save the disks)|Combines this node's findings|Holds back the alerts|This node's settings and files|Runs the node's health check/,
    },
    {
      reason: "The hosts' records have the digests of those files.",
      where:
        /^histories\/.*(?::\/var\/lib\/quorate\/(?:copy\/)?(?:deployed|files|sums|manifest\.json)|: calls to \w+)$/,
      lines:
        /^[-+](?: +"(?:rollout|content|renderHash)": "\w{64}",?$|\/etc\/quorate\/health\.py\t|\w{64} {2}manifest\.json$| +sum \| manifest\.json \| )/,
    },
    {
      reason: 'status says how old the health check is, restarts its timer, and rates the backups of each guest.',
      where: /^histories\/.*: status(?: --json)?$/,
      lines: /have not been checked recently|^\+ +(?:"(?:backupState|healthCheck|ageSeconds|findings|state)": |\},$)/,
    },
    {
      reason: "--accept-outage NODE skips the check of the node's pools.",
      where: /^help: (?:upkeep|maintenance end) --help/,
      lines: /or does not answer|its pools are unhealthy|stands for its own services/,
    },
    {
      reason: "The lists of commands are regrouped and reworded. Each command's own help is still compared.",
      where: /^help: (?:maintenance )?--help: stdout$/,
      lines: /^[-+](?:$|\w+:$| {2}[a-z][a-z-]+ {2}| {10,}\S|Commands that change hosts)/,
    },
    {
      reason: 'These commands have clearer summaries.',
      where: /^help: (?:plan|pull|release|keep|restore|upkeep|upgrade|maintenance) --help: stdout$/,
      lines: /^[-+](?:[a-z]|--apply\)$)/,
    },
    {
      reason: '--accept-outage says what a group is, and wraps elsewhere.',
      where: /^help: deploy --help: stdout$/,
      lines: /^[-+](?: {2}--accept-outage <group\.\.\.> | {20,}\S)/,
    },
    {
      reason: 'plan and deploy have --verbose.',
      where: /^help: (?:plan|deploy) --help: stdout$/,
      lines: /^\+(?: {2}--verbose | +.*order$)/,
    },
    {
      reason: 'diff only names the warnings that the base already had. Their text is compared in plans.',
      where: /: diff .*--base HEAD: stderr$/,
      lines: /^-(?:\S+ {2}warning {2}| {2})|^\+\d+ older warning/,
    },
    { reason: 'The version is 0.2.0.', where: /^help: --version/, lines: /^-0\.1\.0$|^\+0\.2\.0$/ },
    {
      reason: 'A page of the manual has moved.',
      where: /^mistakes\/proxmox\/proxmox-versions-mixed: check/,
      lines: /^-.*docs\/major-upgrade\.md|^\+.*docs\/operate\/updates\.md/,
    },
    {
      reason: "status's verdict on a rebuild covers a guest that has left the lab.",
      where: /^histories\/.*one guest replaces another: status/,
      lines: /^\+ +(?:! not in the lab, and backups only inside it: 110 wiki;|"(?:notInLab|name|vmid)": |[{}\]],?$)/,
    },
    {
      reason: "ZeroTier's watch ends once its rules are read back.",
      where:
        /^settings\/(?:guests\.(?:node|tags|addresses(?:\.NAME\.address)?) |zerotier\.access\b).*: plan(?: --json)? --base HEAD: stdout$/,
      lines:
        /reload zerotier-one +– +\d+ s$|^[-+]2 hosts, .* about \d\d s$|^[-+]rollout \w{8} |^[-+] +"(?:seconds|digest)": |^\+ +(?:"(?:reloaded|isKernelOnly|run)": |"(?:nft|list|table|inet|quorate_visitors)",?$|"stdout": "comment |"unit": "zerotier-one|[{}\]],?$)/,
    },
    {
      reason:
        'Plans and diffs have the digests and sizes of the programs for the health check, its alerts and the rescue.',
      where:
        /^(?:labs\/test\/labs\/notified|settings\/(?:guests\.create|lab\.notify|proxmox\.(?:watch|storage\.NAME\.rbd))\b.*): (?:plan|diff)\b.*: stdout$/,
      lines: /^[-+] +"(?:before|after|contentBefore|contentAfter|digest)": "\w{64}",?$|"added": |^[-+]rollout \w{8} /,
    },
    {
      reason: 'render --json has the new key "dhcpNetworks".',
      where: /: render --json: stdout$/,
      lines: /^\+ +(?:"dhcpNetworks": \[|"iot")$/,
    },
    {
      // Nearly every step gets another number. rollout/new-guests tests the order.
      reason: "The example's first deployment sets up the router before it creates guests.",
      where: /^labs\/lab: plan(?: --json| --format mermaid)?: stdout$/,
      lines: /^/,
    },
  ],
}
