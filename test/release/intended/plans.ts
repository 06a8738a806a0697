/** The intended differences in plans and diffs. plan-lines.ts gives each effect and each sentence of a headline a line. */
import type { IntendedDifference } from '../differences.ts'

export const printedPlans = /: plan(?: --json)?(?: --base HEAD)?: stdout$/

export const planDifferences: readonly IntendedDifference[] = [
  {
    reason: 'The plan names the data that no backup has.',
    where: /^settings\/guests\..*: plan --base HEAD: stdout$/,
    lines: /^\+ {2}- No backup of \w+ has the .*\.$/,
  },
  {
    reason: 'So does the effect of a guest whose backups start.',
    where: /^settings\/.*: plan --json --base HEAD: stdout$/,
    lines:
      /^[-+]effect backup-\w+: .*"detail":"\w+ is backed up (?:daily|weekly)\.(?:"| No backup has the | \\"quorate status\\" names any disks)/,
  },
  {
    reason: 'The note that a file is shared is no warning.',
    where: /: diff --format markdown: stdout$/,
    lines: /^(?:-⚠️ |\+)shared file: quorate manages only these entries$/,
  },
  {
    reason: 'The noun of an effect is in the singular, like all others.',
    where: printedPlans,
    lines: /^[-+]effect (?:certificate|ups)-[\w-]+: .*"noun":"(?:certificate|node|server)s?"/,
  },
  {
    reason: 'So a headline can put it in the plural.',
    where: printedPlans,
    lines: /^[-+]headline: (?:Orders|Stops renewing) the certificates? \w+, /,
  },
  {
    reason: 'The sentence about a guest without "create" needs no headline.',
    where: printedPlans,
    lines: /^[-+](?: {2}- |effect guest-listed: .*"detail":")\w+ (?:joins the lab, and )?must already exist\./,
  },
  {
    reason: 'A service that is not started again is reported as stopped, and not as interrupted.',
    where: printedPlans,
    beside: /^\+.* stops on .*, and is not started again\./,
    lines: [
      /^\+(?:headline: Stops | {2}! \S+ stops on .*, and is not started again\.|effect service-stopped: )/,
      /^[-+](?:headline: Interrupts | {2}- (?:\S+ is i|I)nterrupted for up to |effect service-interrupted: )/,
    ],
  },
  {
    reason: 'The Debian release, and a network that quorate does not configure, are reported as only recorded.',
    where: printedPlans,
    beside: /^\+.*Records the (?:network|Debian release) of/,
    lines: [
      /^\+(?:headline: Records the (?:network|Debian release) of |effect (?:network|release)-recorded: )/,
      /^\+ {2}! Records (?:new network settings for \w+\. quorate does not apply|that \w+ runs Debian \d+\. quorate does not) /,
      /^-(?:headline: |edit: \{"action":")(?:Changes the (?:network|Debian release) of|Records new settings for)\b/,
      /^-(?: {2}- No files change on \w+\. Later deployments |effect settings-recorded: )/,
    ],
  },
  {
    reason: 'With that effect, this plan has a headline.',
    where: /^mistakes\/refusals\/15\/commit-3, as a change: plan --base HEAD: stdout$/,
    lines: /^\+(?:headline: (?:Configures corosync on 3 hosts|Quorum is maintained)\.)?$/,
  },
  {
    reason: 'A setting that is only recorded is not also listed as an edit.',
    where: /^settings\/(?:lab\.debian|(?:nodes|guests)\.(?:debian|reachedAt)).*: plan .*stdout$/,
    lines: /^-(?:headline: |edit: \{"action":")Changes the (?:settings|Debian release) of\b/,
  },
  {
    reason: "A change of a guest's network says what it gains and loses, and a new gateway is stated once.",
    where: printedPlans,
    lines: [
      /^-(?: {2}- |effect guest-readdressed: .*"detail":")\w+ is connected to \w+ \(/,
      /^\+(?: {2}- |effect guest-readdressed: .*"detail":")\w+ (?:gets|loses) the (?:address|gateway) /,
    ],
  },
  {
    reason: 'If the gateway was all that changed, the headline is shorter too.',
    where: printedPlans,
    beside: /^- {2}- \w+ is connected to /,
    lines: /^-headline: Changes the network of /,
  },
  {
    reason: 'The review names the settings that still have an address which leaves the lab.',
    where: printedPlans,
    lines:
      /^\+(?:headline: Leaves settings with the old address of |effect address-still-used: | {2}! \S+ is no longer .*, but it is still in )/,
  },
  {
    reason:
      'A change of records ends as soon as the daemon proves it, so the plan has that check, less time and a new digest.',
    where: printedPlans,
    beside:
      /^\+ +"isRecordsOnly": true,$|^\+ \d+ +\w+ +(?:quorate\/visitors\.nft|dnsmasq\.\w+|prometheus\/\S+) .* 3 s$/,
    lines: [
      /^[-+] +"(?:seconds": \d+|digest": "\w{64}"),?$/,
      /^[-+](?:rollout \w{8} .*|\d+ hosts?, \d+ files?, \d+ steps? in \d+ waves?, about .*)$/,
      /^[-+] \d+ +\w+ +(?:quorate\/visitors\.nft|dnsmasq\.\w+|prometheus\/\S+) .* \d+ s$/,
      /^\+ +(?:[[\]{}],?|"(?:reloaded|run)": \[|"is(?:Kernel|Records)Only": true,)$/,
      /^\+ +"(?:nft|list|table|inet|quorate_visitors|stdout": "comment \\"lets in \w+\\"|unit": "zerotier-one\.service)",?$/,
    ],
  },
  {
    reason: 'The pods of k3s talk over its network, so its configuration has another checksum.',
    where: /^mistakes\/refusals\/10\/commit-[12], as a change: plan .*stdout$/,
    lines: /^[-+](?:rollout \w{8} | +"(?:digest|before|after|contentBefore|contentAfter)": "\w{64}",$)/,
  },
  {
    reason: 'The sentences about a UPS, VPN profiles and the sync of a realm need no headline.',
    where: printedPlans,
    lines: [
      /^[-+](?: {2}! |effect ups-shutdown-removed: .*"detail":")\w+ and its guests (?:keep running until they lose power|are no longer shut down before )/,
      /^[-+](?: {2}! |effect peer-profiles-changed: .*"detail":")(?:The VPN profiles of \w+ change\. )?After the deployment, print the new profiles /,
      /^[-+](?: {2}- |effect realm-sync-changed: .*"detail":")(?:The realm )?\w+ is (?:not )?synchronised\b/,
    ],
  },
  {
    reason: 'The review says that a disk is no longer backed up, also if it belongs to the node.',
    where: /^settings\/guests\.create\.nodeDisks\..*: plan .*stdout$/,
    lines: [
      /^\+(?: {2}! |effect backup-reduced: .*"detail":")scsi2 in desk is no longer backed up\./,
      /^\+headline: Reduces backups of desk\.$/,
    ],
  },
  {
    reason: 'The plan predicts that a disk on another storage is refused, and no longer calls that edit ignored.',
    where: /^settings\/guests\.create\..*: plan .*stdout$/,
    beside: /^\+.*May be unable to change the disks of/,
    lines: [
      /^-(?: {2}! |effect edit-ignored: .*"detail":")The disk \w+ of \w+ is not moved\. /,
      /^\+(?: {2}! |effect refusal-possible: .*"detail":")The deployment is refused unless that was already done in Proxmox VE: /,
      /^-headline: Ignores a change to \w+\.$|^\+headline: May be unable to change the disks of /,
    ],
  },
  {
    reason: 'Prometheus proves that it has loaded a new scrape target.',
    where: printedPlans,
    beside: /^\+ +"isRecordsOnly": true,$/,
    lines: [
      /^\+ +"(?:sh|-c|#!\/bin\/sh\\n# Exits with 0 if Prometheus or Alertmanager has loaded its new files, .*|9090)",$/,
      /^\+ +"(?:[-+]?[\d.]+(?::\d+)?|\/etc\/prometheus\/[\w.]+|unit": "prometheus\.service)",?$/,
    ],
  },
  {
    reason: 'The plan says what happens to pods if flannel changes its interface.',
    where: printedPlans,
    lines: /^\+flannel changes its interface on |^\+ {2}.*and need a restart if the MTU is smaller\.$/,
  },
  {
    reason: 'Its configuration names that interface, so the digest is new.',
    where: /^settings\/k3s\..*: plan .*stdout$/,
    lines: /^[-+](?:rollout \w{8} | +"digest": "\w{64}",$)/,
  },
  {
    reason: 'dnsmasq proves that it has loaded new records, with a script in place of one query.',
    where: printedPlans,
    beside: /^\+ +"isRecordsOnly": true,$/,
    lines: [
      /^\+ +"(?:#!\/bin\/sh\\n# Exits with 0 if dnsmasq has loaded its new records, .*|answers|options|log)",?$/,
      /^\+ +"(?:\/etc\/dnsmasq\.\w+|[-+][\w.-]+\. (?:A|AAAA) [\d.:a-f]+|unit": "dnsmasq\.service)",?$/,
      /^- +"(?:dig|\+short|\+time=2|\+tries=1|@[\d.]+|printer|A|stdout": "\^[\d.\\]+\$)",?$/,
    ],
  },
  {
    reason: 'A former ZeroTier gateway leaves the network, which is an action of its step.',
    where: /^settings\/zerotier\..*: plan .*stdout$/,
    beside: /^\+.*rm -f .*\/zerotier-one\/networks\.d\//,
    lines: [
      /^[-+](?:rollout \w{8} | +"digest": "\w{64}",$)/,
      /^\+ +(?:sh -c |")rm -f .*\/zerotier-one\/networks\.d\/\w+\.conf/,
      /^\+ +(?:[\]{}],?|"run": \[|"(?:sh|-c)",)$/,
      /^- +"(?:rm|-f|\/var\/lib\/zerotier-one\/networks\.d\/\w+\.conf)",?$/,
    ],
  },
  {
    reason: 'The sentences about a certificate and about Ceph need no headline.',
    where: printedPlans,
    lines: [
      /^[-+](?: {2}! |effect certificate-not-renewed: .*"detail":")(?:The certificate \w+ is no longer renewed\. )?The hosts keep it in /,
      /^[-+](?: {2}! |effect ceph-unmanaged: .*"detail":")Ceph (?:leaves the lab\. It )?is not stopped, /,
    ],
  },
  {
    reason: 'A headline no longer counts "1 servers".',
    where: printedPlans,
    lines: /^[-+]headline: Reads the state of the UPS from 1 servers?\.$/,
  },
  {
    reason: 'The plan predicts that a node with guests cannot join.',
    where: /^settings\/corosync\..*: plan .*stdout$/,
    lines: [
      /^\+(?: {2}! |effect refusal-possible: .*"detail":")The deployment is refused unless the nodes are in one cluster already: /,
      /^\+headline: May be unable to add the node /,
    ],
  },
  {
    reason: 'The plan says that a shorter retention needs --accept-loss.',
    where: printedPlans,
    lines:
      /^[-+](?: {2}! |effect retention-shortened: .*"detail":")Older backups on \w+ will be deleted at the next backup run /,
  },
  {
    reason: 'A host on which nothing changes is said to record its new settings.',
    where: /^settings\/proxmox\.backups\.all .*: plan .*stdout$/,
    lines:
      /^(?:-(?:headline: |edit: \{"action":")Changes the settings of|\+(?:headline: |edit: \{"action":")Records new settings for)\b/,
  },
  {
    reason: 'The review names every guest that loses its backups.',
    where: printedPlans,
    beside: /^-.* is no longer backed up\..* and \d+ more\.$/,
    lines: /^[-+] {2}! \w+ is no longer backed up\. Its existing backups are kept\. The same applies to /,
  },
  {
    reason: 'A plan that may be refused says so at its end, and lists the edit that it no longer calls ignored.',
    where: printedPlans,
    beside: /^\+headline: May be unable to /,
    lines: /^\+(?:may be refused: the dry run, |headline: Changes the settings of desk\.$)/,
  },
  {
    reason: 'A plan with effects does not say that there is nothing to roll out.',
    where: /^settings\/proxmox\..*: plan --base HEAD: stdout$/,
    lines: /^(?:-nothing to roll out: |\+)no files change on any host$/,
  },
  {
    reason: "The sentence about a bridge's VLAN mode needs no headline.",
    where: printedPlans,
    lines: /^[-+]effect vlan-mode-changed: .*VLANs that are in use on \w+ stop working /,
  },
  {
    reason: "An item's changed check is recorded, and runs at the item's next change of any kind.",
    where: /^settings\/custom\.NAME\.check.*: plan .*stdout$/,
    lines: [
      /^[-+](?: {2}! |effect command-not-run: .*"detail":")The changed check of page does not run on /,
      /^(?:-headline: Does not run the new commands of|\+headline: Records an untested check for) page\.$/,
    ],
  },
  {
    reason: 'The plan says that the unit of a removed item stays enabled if stopping it could cost access.',
    where: /^settings\/custom\.NAME\.hosts .*: plan .*stdout$/,
    beside: /^\+.*No item uses page\.service /,
    lines: [
      /^\+(?:headline: Does not stop | {2}! No item uses |effect unit-left: )/,
      /^-(?:headline: Interrupts | {2}- custom\.page is interrupted |effect service-interrupted: )/,
      /^[-+](?:rollout \w{8} | +"digest": "\w{64}",$| +[\]{}],?$)/,
      /^\+ +"(?:unusedUnits": \[|outcome": "kept-for-access",|unit": "page\.service")$/,
    ],
  },
]
