/**
 * The intended differences from an earlier commit, each with its reason. `where` must match the heading above a
 * difference, and `lines` each changed line. An entry must name its lines, because a wider pattern also hides faults:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

/** After a release, set this to its commit and empty the lists. */
export const lastRelease = '054aba69'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = [
  /,\s*"options": \{\s*"options": "vers=[\d.]+"\s*\}/g,
  /,\s*"router": \{[^{}]*"address": "172\.25\.8\.\d+"[^{}]*\}/g,
]

/** These files of test/settings exist only for such keys, so they are removed too. */
export const newLabFiles: readonly string[] = ['guests/gone.yaml']

/** The cases that exist to show a rule or a key that the release lacks. Their own tests have the expected output. */
export const newCases = [
  /^errors\/(?:destroy-keys|destroy-true|entries-joined|tag-case-differs)$/,
  /^mistakes\/proxmox-guests\/(?:access-to-destroyed-guest|destroy-)/,
  /^mistakes\/custom\/(?:command-|item-empty|script-not-executable|template-without-extension|windows-line-endings)/,
  /^mistakes\/(?:proxmox\/option-|zerotier\/zerotier-|zerotier\/unknown-network-2$)/,
  /^mistakes\/proxmox-guests\/(?:ambiguous-gateway|cloud-init-key-overridden|features-without-nesting)/,
  /^mistakes\/(?:dnsmasq\/upstream-is-self|keepalived\/virtual-address-(?:unserved|untracked))/,
  // The release requires these keys.
  /^settings\/custom\.NAME\.(?:files|layer|title)(?: set, as a change| taken out)|^settings\/custom\.NAME\.files\.(?:path|secrets) taken out/,
]

/** Each version's histories use its own lab, so the release's lab gets the changes that ours has had since. */
export const historyLabEdits: readonly (readonly [old: string, now: string])[] = [
  ["shared: true, content: ['backup']", "shared: true, mountpoint: true, content: ['backup']"],
]

/** The definitions in lab.schema.json that are new or have a new form. They are left out on both sides. */
export const changedSchemaPaths: readonly string[] = [
  'custom.examples',
  'custom.additionalProperties.required',
  'custom.additionalProperties.properties.packages',
  'guest.properties.destroy',
  'guest.properties.finalBackup',
  'proxmox.properties.storage.additionalProperties.properties.options',
  'zerotier.examples',
  'zerotier.properties.router',
]

/** `failures` is not compared for a lab with this file. Its gateways now count as outages, which reorders the report. */
export const fileWithOtherFailures: string | null = 'services/zerotier.yaml'

/** The release's own harness runs its histories, and lacks these commands. */
export const newHistoryCommands: readonly string[] = ['changePool', 'destroyGuest', 'deployOlderDestruction']

/** quorate's own programs that this version replaces in the histories' lab, after the release has deployed it. */
export const replacedPrograms: readonly string[] = []

/** Whether the first run records new manifests although no file changes. They now tolerate a warning of ifupdown2. */
export const hasNewManifests: boolean = true

const manifests = /: (?:render --json: stdout|out\/[^/]+\/manifest\.json)$/
const printedDiffs = /: diff(?: --format markdown)?(?: --base HEAD)?: stdout$/
const addedFileCases = /^(?:labs\/test\/labs\/basics|settings\/hosts\.hosts (?:set|taken out)(?:, as a change)?): /
const printedPlans = /: plan(?: --base HEAD)?: stdout$/

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [
    {
      reason: 'A deployment records which guests have left the lab.',
      where: /: run \d+: outcome$/,
      lines:
        /^\+ +(?:[{}],?|"(?:id|kind)": "release-guests(?::\w+)?",|"outcome": "(?:done|not-started)",|"routine": true,|"subject": "pve\d",|"title": "record which guests have left the lab",|"when": "after-rollout")$/,
    },
    {
      reason: 'That record is written with one more call.',
      where: /: run \d+: calls to pve\d$|: cluster:\/etc\/pve\/quorate\/guests\/\d+$/,
      lines: /^\+(?:seen| {2}fence \| .*| {2}released \| .*|released \w+|mode 600)$|^-(?:made \w+|mode 644)$/,
    },
    {
      reason: "The script that creates a guest also reports the guest's identifiers.",
      where: /: run \d+: calls to pve\d$/,
      lines: /^[-+] {2}script \| [\w+/=]+$/,
    },
    {
      reason: "The descriptions of own items, of HAProxy's needed and of ZeroTier are up to date.",
      where: /^help: lab\.schema\.json$/,
      lines:
        /^[-+] +"description": "(?:Your own files|A set of related|An item: |What the (?:files|item) |The hosts that get th|What would break|Actions to run after the files|Whether HAProxy counts|A remote access VPN)/,
    },
    {
      reason: 'A plan no longer says that packages come first, so its lists of packages and hosts wrap elsewhere.',
      where: /: plan(?: --base HEAD)?: stdout$/,
      lines:
        /^[-+]packages to install(?: first)?, if missing: |^[-+] {2}(?:on )?[\w.-]+(?:(?:,| on) [\w.-]+)*(?:,| on)?$/,
    },
    {
      reason: 'The agent follows keepalived, and the plan says that k3s must be installed by hand.',
      where: /^labs\/test\/labs\/trinity: plan(?: --format mermaid)?: stdout$/,
      lines:
        /k3s|keepalived|^[-+]A rollback of steps 6|^[-+]rollout \w+ +7 hosts, 31 files, 14 steps|^[-+] *(?:subgraph w4.*|w3 --> w4|end)$/,
    },
    {
      reason: "So the JSON has that notice, and the agent's step in a wave of its own.",
      where: /^labs\/test\/labs\/trinity: plan --json: stdout$/,
      lines:
        /k3s|"w1"|manual installation|"(?:program(?:-needed)?|notice|new|enable|restart)"|^[-+] +(?:"(?:id|seconds|maxSeconds|layer|digest|after|contentAfter|undoable)": .*|(?:"\w+": )?(?:[[\]{}]+|null),?)$/,
    },
    {
      reason: "Only a node's HA guests restart elsewhere.",
      where: /: failures: stdout$/,
      lines: /^[-+]If .* fails, its (?:HA )?guests are down for 3 min/,
    },
    {
      reason: "secrets generate creates k3s' agent token.",
      where: /: (?:stderr|check(?: --json)?: stdout)$/,
      lines: /^[-+].*agentToken: true.*quorate secrets (?:set|generate)/,
    },
    {
      reason: 'init has --import.',
      where: /^help: (?:init |import )?--help: stdout$/,
      lines:
        /create the repository of a new lab|a lab (?:folder )?from (?:the configuration of )?existing hosts|^\+ +(?:--import |servers that are already in use|them\. --server must)/,
    },
    {
      reason: 'The demo leaves a comment and a site.',
      where: /^help: demo --help: stdout$/,
      lines: /^[-+] +--folder <dir> /,
    },
    {
      reason: 'The completion script is saved to a file.',
      where: /^help: completion --help: stdout$/,
      lines: /^[-+] +\$ quorate completion bash/,
    },
    {
      reason: 'secrets generate has --all.',
      where: /^help: secrets (?:generate )?--help: stdout$/,
      lines: /generate missing |the secrets to generate|^[-+] +(?:have no value|the ACME key|have)$|^\+ +--all /,
    },
    {
      reason: "ZeroTier's part has a task as its last key.",
      where: manifests,
      lines: /^[-+] +"service": "zerotier",?$/,
    },
    {
      reason: 'ZeroTier without failover and an unprotected datastore get warnings.',
      where: /: (?:stderr|check(?: --json)?: stdout)$/,
      lines:
        /^\+.*(?:zerotier|ZeroTier|datastore|services\/k3s|router: \{ network|address that no member|keepalived\.yaml; then add|sees a pod|pods can read|hosts"?: \[)|^\+[ ^]*(?:over)?$|^[-+]\d+ warnings? in \d+ files$|"found": "the lab survives/,
    },
    {
      reason: 'So a lab without problems now has a list of them. Any other rule in it is still a difference.',
      where: /: (?:check|check --json|diff --json --base HEAD): stdout$/,
      lines:
        /^-(?: +"problems": \[\],|lab .*; no problems)$|^\+(?:lab .*; no errors|To accept a warning.*|acceptWarnings:| +reason: WHY)$|^\+ +(?:"(?:problems|baseWarnings)": \[|[\]{}],?|"severity": "warning",|"(?:line|column|length|excerpt)": .*|.*(?:zerotier|ZeroTier).*)$/,
    },
    {
      reason: 'The plan names the programs that must be installed by hand.',
      where: /^labs\/docs\/examples\/benchmark: plan(?: --json)?: stdout$/,
      lines:
        /Adds the nodes|Configures 18 services|^\+.*(?:manual installation|by hand on|Has 3 more| command\.$|"(?:program(?:-needed)?|notice|k3s|zerotier-one)",$|"undoable": true$)/,
    },
    {
      reason:
        "A ZeroTier gateway's manifest has a membership check, its routes, and advice on installation and failover.",
      where: manifests,
      lines:
        /^[-+] .*(?:install\.zerotier\.com|--dev0 \/dev\/net\/tun)|^\+ .*(?:zerotier-cli listnetworks|ZeroTier membership|", and route |the controller's route)|^\+ +(?:"(?:task|noFailover)": \{|"(?:status|run|retry|routed)": \[\]?|"(?:sh|-c|[\da-f]{16}|[\d.]+\/\d+|)"|[\]}]),?$/,
    },
    {
      reason: 'A failure lists the options that it suggests, and a host says that it is in maintenance.',
      where: /: outcome$/,
      lines:
        /^\+ +(?:"suggests": \{|"(?:override|without)": \[|"[a-z][\w-]*(?::\/\S+)?",?|"(?:identity|inMaintenance)": true,?|[\]}],?)$|^[-+] +"detail": "skipped \(maintenance\)",?$/,
    },
    {
      reason: "A node's manifest records the DHCP NICs of its guests.",
      where: manifests,
      lines:
        /^\+ +(?:"(?:dhcp|dhcpClient|nics|iot)": \{\}?|"address": "10\.2\d\.0\.\d+",?|"mac": "bc:24:11:[\d:]+"|\},?)$/,
    },
    {
      reason: "A node's manifest has the restart that renews a guest's lease.",
      where: manifests,
      lines:
        /^\+ {8,}(?:"(?:renewal|restarts)": \{|"(?:acts|run)": \[|\{|\]|"(?:pct|qm|reboot|120|141)"|"interrupts": \[\]|"maxSeconds": (?:90|180)|"brings": "its DHCP reservation"|"command": "(?:pct|qm) reboot \d+"|"guest": "(?:sensor|homeassistant)"),?$/,
    },
    {
      reason: 'The help for an entry that looks like several shows the list to write.',
      where: /^errors\/firewall-schema: /,
      lines: /^-.*A port range as FIRST-LAST|^\+.*to get 2 entries instead of one, write {2}tcp: /,
    },
    {
      reason: 'Two descriptions say that a deployment installs k3s.',
      where: /^help: lab\.schema\.json$/,
      lines: /^[-+] +"description": "(?:The k3s release |With install, a deployment installs )/,
    },
    {
      reason: 'The host script has another hash.',
      where: /: calls to \w+$/,
      lines: /^[-+] +sum \| host\.sh \| \w{64}$/,
    },
    {
      reason: "ifupdown2's warning about bridge-fd 0 is tolerated.",
      where: manifests,
      lines:
        /^[-+] +"stderrNot": ".*bridge inherits mtu from its ports\|(?:bridge-fd: value of out range \\"0\\":\|)?brctl/,
    },
    {
      reason: "chronyd's check reads from a pipe, because of AppArmor.",
      where: manifests,
      lines: /^- +"(?:chronyd|-p|-f)",$|^\+ +"(?:sh|-c|text=.* chronyd -p -f \/dev\/stdin)",$/,
    },
    {
      reason: 'Three keys have better descriptions.',
      where: /^help: lab\.schema\.json$/,
      lines:
        /^[-+] +"description": "The (?:container features|addresses of the upstream DNS|DNS servers that hosts use)/,
    },
    {
      reason: 'Simulated nodes have a NIC named nic0.',
      where: /: imported nodes\/\w+\.yaml$/,
      lines: /^- +port: eth0$|^\+ +port: nic0$/,
    },
    {
      reason: 'Simulated nodes have their images, and simulated cloud VMs have systemd-resolved.',
      where:
        /:\/(?:var\/lib\/vz\/import\/debian\.qcow2|etc\/resolv\.conf|.*\/systemd-resolved\.service|sbin\/resolvconf|usr\/bin\/resolvectl)$/,
      lines: /^-\(absent\)$|^\+(?:mode (?:644|755)|link to \S*resolve\S*|#!\/bin\/sh|# Stands for the program.*)?$/,
    },
    {
      reason: "A Debian VM's /etc/resolv.conf may be a link to systemd-resolved.",
      where: manifests,
      lines: /^\+ +(?:"acceptedLinks": \[|"\S*\/systemd\/\S*resolv\.conf",?|\],|"mayUseResolved": true,)$/,
    },
    {
      reason: "The example's Debian VMs get the drop-in for systemd-resolved.",
      where:
        /^labs\/docs\/examples\/benchmark: (?:out\/kube\d\/etc\/systemd\/resolved\.conf\.d\/quorate\.conf|diff(?: --format markdown)?: stdout|render --out out: stderr)$/,
      lines:
        /^[-+ ]+(?:\(absent\)|mode 644|# Written by quorate.*|\[Resolve\]|DNS=10\.0\.1\.53 .*|Domains=example\.lab ~\.|```(?:diff)?|@@ -1,0 \+1,4 @@|(?:wrote )?4(?:27|30) files (?:on|for) 16 hosts.*)?$|resolved\.conf\.d\/quorate\.conf`? +new/,
    },
    {
      reason: 'That drop-in is a new part of their manifests, with a step for each.',
      where: /^labs\/docs\/examples\/benchmark: (?:(?:render|plan|diff) --json: stdout|out\/kube\d\/manifest\.json)$/,
      lines:
        /^[-+] .*(?:resolved|"(?:services\/)?resolver\b|\[Resolve\]|"(?:1ccbc1f6|885f2be8)\w{56}")|^[-+] +(?:(?:"host": )?"(?:kube|vdi)\d"|"file": "guests\/kube\d\.yaml"|"kind": "new"|"added": 4|"removed": 0|"(?:notes|hosts)": \[\]?|[{}\]]),?$|^\+ +(?:"(?:sh|-c)"|0|"\w+": (?:\[\]?|\{\}?|null)|"(?:mode|owner|store|reach)": "(?:0644|root:root|disk|host)"|"seconds": 3|"(?:layer|maxSeconds|withinSeconds|soakSeconds)": \d+),?$/,
    },
    {
      reason: "So the later steps of the example's plan have other numbers.",
      where: /^labs\/docs\/examples\/benchmark: plan --json: stdout$/,
      lines: /^[-+] +(?:(?:"id": )?(?:[7-9]\d|1[0-5]\d)|"digest": "(?:85cbc65c|2befdc80)\w+"),?$/,
    },
    {
      reason: "The plan's text and diagram show those numbers. The steps themselves are compared in its JSON.",
      where: /^labs\/docs\/examples\/benchmark: plan(?: --format mermaid)?: stdout$/,
      lines:
        /^[-+](?:rollout (?:85cbc65c|2befdc80)$|16 hosts, 41[03] files|(?:steps? | +s)(?:44|[7-9]\d|1[0-5]\d)\b| +etcd and [23] more$| +steps 15 to 20 and 11[47] |A rollback of steps (?:44|89|92)\b)/,
    },
    {
      reason: "A guest's diff has the guest's name, and neither line numbers nor the note about a shared file.",
      where: printedDiffs,
      lines:
        /^[-+].*\/etc\/pve\/nodes\/[\w-]+\/(?:lxc|qemu-server)\/(?:\d+|VMID)\.conf|^-(?: {2}!|⚠️) shared file: |^- *@@ [-+\d, ]+@@$|^-$/,
    },
    {
      reason: "A guest's diff names its settings.",
      where: printedDiffs,
      lines:
        /^-(?: {2})?[-+ ](?:(?:bind|card|cdrom|device|disk|drive|mac|machine|mount|nodedisk|option|pci|storage|usb)\/\S+|copies|description):|^\+(?: {2})?[-+ ](?:[\w-]+ of the |(?:NIC|MAC address) on |(?:physical )?disk |bind mount at |(?:PCI |USB )?device |CD drive |storage of |(?:TPM|machine|replication|description): )/,
    },
    {
      reason: 'Ports open and close only on hosts that have the firewall.',
      where: /: (?:diff|plan)(?: --base HEAD)?: stdout$/,
      lines:
        /^[-+](?:opens|closes) .* → |^[-+] {2}- (?:Opens|Closes) \w+ |^[-+]\S.*\b(?:Opens|Closes) (?:tcp|udp|vrrp|\d+ ports)/,
    },
    {
      reason: 'Guests with the same change share one diff, which has no unchanged settings.',
      where: printedDiffs,
      lines:
        /^-(?:(?: {2})?[-+ ](?:audio0|cores|cpu|disk|features|memory|onboot|spice_enhancements|startup|swap|tags|usb\d|vga): |```(?:diff)?$)/,
    },
    {
      reason: 'A reason that applies to many guests or hosts is listed once, with at most 13 names.',
      where: printedPlans,
      lines:
        /^[-+]\S+ (?:will reboot, because|keeps running)|^\+.* and \d+ more\.$|^[-+] {2}(?:[\w.-]+, )*[\w.-]+[,.]$/,
    },
    {
      reason: 'A plan without steps agrees with the diff.',
      where: printedPlans,
      lines: /^-(?:nothing to roll out: )?no files change on any host$|^\+no steps are needed for \d+ files? on /,
    },
    {
      reason: 'A plan says more briefly what a rollback does not undo, and says it once for similar guests.',
      where: printedPlans,
      lines:
        /^-A rollback of .* cannot undo (?:any changes|changes made) by |^\+A rollback of .* does not undo what |^- {2}.*\b(?:nftables|the) (?:and the )?network\.$|^- {2}network\.$|^[-+]A rollback of .* of guests? \d/,
    },
    { reason: 'The version is 0.3.0.', where: /^help: --version/, lines: /^-0\.2\.0$|^\+0\.3\.0$/ },
    {
      reason: "The schema has the keys that destroy a guest, and describes an item's maxSeconds better.",
      where: /^help: lab\.schema\.json$/,
      lines:
        /^\+ +(?:"(?:destroy|finalBackup)": \{|"\$ref": ".*\/(?:destroy|finalBackup)"|\},)$|"description": "How long the actions may take/,
    },
    {
      reason: 'The advice for another image, and for a guest that has left the lab, is to use destroy.',
      where: /: (?:plan(?: --json)? --base HEAD: stdout|status(?: --json)?|drift)$/,
      lines:
        /A template or image is only used when |^- +name and VMID\.$|^\+ +deploy {2}destroy: |is no longer in the lab but keeps running/,
    },
    {
      reason: 'A manifest says how to install k3s.',
      where: /^settings\/.*: render --json: stdout$/,
      lines:
        /^\+ {12,}(?:"(?:installers|\/usr\/local\/bin\/k3s|help|packages)": \{|"1[01]": ".*services\/k3s\.yaml.*|"(?:ca-certificates|curl)": "\/usr\/.*|"#!\/bin\/sh.*prints the version of k3s.*|(?:"version": )?"v1\.3\d\.\d\+k3s1",?|"--new",|"(?:a{64}|b{64})")$/,
    },
    {
      reason: 'k3s may lack k3s-killall.sh, so the advice for a new cluster is to reboot.',
      where: /^settings\/k3s\..*: plan(?: --json)? --base HEAD: std(?:out|err)$/,
      lines: /on each k3s host: (?:k3s-killall\.sh|reboot to end its pods)|a datastore member, unless other programs/,
    },
    {
      reason: 'The plan of any lab names the programs that must be installed by hand.',
      where: /: plan(?: --json)?(?: --base HEAD)?: stdout$/,
      lines:
        /^\+.*(?:Needs a manual installation of|Install (?:k3s|zerotier-one) by hand on |"packages: install" in lab\.yaml\.$)|^\+ +"(?:kind": "program-needed|noun": "program|subject": "(?:k3s|zerotier-one))",$/,
    },
    {
      reason: "The review says when an item's changed command runs, instead of only that it is recorded.",
      where: /^settings\/custom\.NAME\.(?:check|onChange|probe).*: plan(?: --json)? --base HEAD: stdout$/,
      lines:
        /^-.*(?:Records new settings for|No files change on n\d|"(?:settings-recorded|host|info|n\d)",$|"undoable": true$| \},?$| \{$)|^\+.*(?:Does not run the new commands of|Records an untested probe for|The changed (?:action|check|probe) of page|Then it will run: | test -[de] \/etc$|"(?:command-not-run|item|notice|page)",$)/,
    },
    {
      reason: 'The review warns about a changed default gateway, and about outdated DHCP leases.',
      where:
        /^settings\/(?:networks\.NAME\.gateway|guests\.addresses\.NAME\.inherit|dnsmasq\.network) .*: plan --base HEAD: stdout$/,
      lines:
        /^-Changes the network of |^- {2}Interrupts dnsmasq|^\+.*(?:default gateway|gateway of the network iot|to other networks|Outdates the DHCP leases|DHCP clients in|renew their leases|reboot the device)/,
    },
    {
      reason: "Those changes of a plan's first paragraph move its other sentences to other lines.",
      where:
        /^(?:labs\/test\/labs\/visited: plan|(?:settings\/|mistakes\/refusals\/).*, as a change: plan --base HEAD): stdout$/,
      lines:
        /^[-+](?: {2})?(?:Adds the node home1|Changes the (?:network|settings|tags|VPN profiles) |Configures \S+ on \d|Ignores a change to g2|Removes \S+ from \d)|^[-+] {2,4}(?:.*\(up to \d+ s\)|s\)|8472|(?:office|realm people)\. .* on 3 hosts)\.$/,
    },
    {
      reason: 'The notice about a manual installation is one more effect in the JSON.',
      where: /^(?:labs\/test\/labs\/visited|mistakes\/refusals\/10\/commit-2|settings\/k3s\.agents set).*: plan --json/,
      lines: /^\+ +(?:"severity": "notice",|"undoable": true|\},|\{)$/,
    },
    {
      reason: 'The help for a secret in a plain file gives the whole path.',
      where: /^mistakes\/custom\/secret-without-template: /,
      lines: /rename it to (?:lab\/files\/)?nodes\/etc\/sysctl\.d\/60-forwarding\.conf\.njk/,
    },
    {
      reason: 'The new warnings also appear among the older ones of a change, and in the example of how to accept one.',
      where: /^settings\/.*: (?:stderr|check: stdout|diff --json --base HEAD: stdout)$/,
      lines:
        /^-\d older warnings?, which .*: (?:source-unused|virtual-address-unheld)$|^\+.*(?:k3s-datastore-unprotected|"lab\/services\/k3s\.yaml"|pods can read|give "services" the virtual IP "router")|^- {2}\}$|^- +(?:- rule: virtual-address-unheld|subject: networks\.lan\.virtual)$/,
    },
    {
      reason: 'A virtual IP that stays with a failed HAProxy gets a warning.',
      where: /^settings\/keepalived\.additions changed.*: stderr$/,
      lines: /^\+.*(?:virtual-address-untracked|"web": \{|the address does not fail over|unit: haproxy\.service)/,
    },
    {
      reason: "The help for k3s' agent token wraps elsewhere.",
      where: /^settings\/k3s\.agentToken taken out.*: stderr$/,
      lines: /^- +k3s\.agent-token$/,
    },
    {
      reason: 'A router with one host has its own address as its peer, because keepalived refuses an empty list.',
      where: /^settings\/nodes\.addresses (?:set|taken out)(?:, as a change)?: /,
      lines:
        /3f0e2720|be5f46af|a644abb5|d9cde6e6|^[-+]rollout (?:0095c8ea|e48bd72f) |vrrp_instance services|keepalived\.conf {2}\+[02] −2|^- +\],$|^\+ +(?:@@ -(?:22|39),7 |\+ +10\.0\.1\.[12]$)/,
    },
    {
      reason: 'dnsmasq without upstream gets three more files, which find its servers.',
      where:
        /^settings\/dnsmasq\.upstream (?:set|taken out)(?:, as a change)?: (?:render --json|plan --base HEAD): stdout$/,
      lines:
        /dnsmasq|\/sbin\/resolvconf|^[-+]rollout \w{8} |^[-+]2 hosts, [28] files, 2 steps|^- step {2}host |^\+ +"(?:# Written by quorate: edit the lab, not this file\.\\n"|defaultUpstream": \[\],|(?:content": "|renderHash": ")?(?:763ace8a|93010a45|b34bd6bd|034310f7|998700d6|97a8eb06))/,
    },
    {
      reason: "VMs without create get cloud-init's template for /etc/hosts, and the drop-in for systemd-resolved.",
      where: addedFileCases,
      lines:
        /^\+.*(?:hosts\.debian\.tmpl|resolved|\[Resolve\]|# Written by quorate|services\/(?:hosts|resolver)\.yaml|"(?:unlessHandWritten|hasCloudInit)"|\b(?:dff5a09c|ee34efd2|eed9e632|f0f706fe|737538f7|5d30f3fb)|localhost|ip6-all|basics\.example|DNS=10\.6\.0\.21|hosts (?:new|stays)$)|^\+[ +]*(?:```(?:diff)?|@@ -1,0 \+1,(?:4|13) @@|mode 644)?$|^-\(absent\)$/,
    },
    {
      reason: "These files have the usual keys in a manifest, a diff and a plan's step.",
      where: new RegExp(
        `(?=.*(?:--json|manifest))(?:${addedFileCases.source}|^settings/dnsmasq\\.upstream taken out:)`,
      ),
      lines:
        /^\+ +(?:"(?:acts|added|affects|because|before|between|changes|check|comments|completes|contentBefore|directories|exit|files|from|gate|groups|hosts|indents|inline|interrupts|layer|maxSeconds|missing|needs|notes|onChange|onRemove|order|packages|path|probe|removed|run|seconds|secrets|stays|syntax|ways|whole|withinSeconds|writes)": .{1,8}|(?:"\w+": )?"(?:0644|0755|-c|addresses|desk|disk|g\d|guests\/\w+\.yaml|host|hosts|inner|networks\.yaml|new|resolver|root:root|services|sh)",?|[[\]{}0],?)$/,
    },
    {
      reason: 'So these plans have more files, another digest, and other numbers for their later steps.',
      where: addedFileCases,
      lines:
        /^[-+](?:rollout \w{8} |(?:wrote )?(?:29|31) files |steps? [\d–]+: (?:hosts|sshd|sysctl|time) on | +steps 1\d and \d+: | +s\d+\["\d+.*: (?:hosts|sshd|sysctl|time) on | step {2}host | 1–3 {3}g1, g2, g3 | +"digest": | +(?:"id": )?\d+,?$)/,
    },
  ],
}
