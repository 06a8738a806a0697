/** The intended differences in what plans say about access. */
import type { IntendedDifference } from '../differences.ts'
import { printedPlans } from './plans.ts'

export const accessDifferences: readonly IntendedDifference[] = [
  {
    reason: 'The review names the hosts behind a target or a path, and rights on a node get a warning.',
    where: printedPlans,
    lines:
      /^[-+](?: {2}[-!] |effect (?:peer-)?access-\w+: .*"detail":")(?:laptop can reach|(?:\S+@\S+|group \S+) (?:gets|loses)) /,
  },
  {
    reason: 'The review names the hosts of an SSH key, and a key for a node gets a warning.',
    where: printedPlans,
    beside: /^\+.* may (?:no longer )?log in to /,
    lines: [
      /^[-+](?: {2}[-!] |effect access-\w+: .*"detail":")(?:\w+|any other user) may (?:no longer )?log in /,
      /^[-+]headline: Grants SSH access to /,
    ],
  },
  {
    reason: 'The review says who gains or loses access over a VPN.',
    where: printedPlans,
    lines: [
      /^\+(?: {2}! |effect access-\w+: .*"detail":")\w+ can (?:no longer )?reach .* over (?:ZeroTier, |the VPN )/,
      /^\+headline: (?:Grants|Revokes) (?:ZeroTier|VPN) access /,
    ],
  },
  {
    reason: 'The review names the readers of the directory.',
    where: printedPlans,
    lines: [
      /^\+(?: {2}[-!] |effect access-\w+: .*"detail":")\w+ can (?:no longer )?read the directory /,
      /^\+headline: (?:Grants|Revokes) LDAP access /,
    ],
  },
  {
    reason: 'A service that has such an effect is not also listed as configured.',
    where: printedPlans,
    beside: /^\+.*(?:Grants|Revokes) (?:ZeroTier|LDAP) access /,
    lines: [
      /^-edit: \{"action":"Configures","noun":"service","subject":"(?:slapd|zerotier)"\}$/,
      /^[-+]headline: Configures (?:slapd|tinc|zerotier)\b/,
    ],
  },
  {
    reason: 'A new realm gets a warning.',
    where: printedPlans,
    lines: /^[-+](?: {2}[-!] |effect realm-added: .*"detail":")Users of the realm \w+ can log in\./,
  },
  {
    reason: 'The review says that a public host has no firewall.',
    where: printedPlans,
    lines: [
      /^\+(?: {2}! |effect port-opened: .*"detail":")\w+ has a public address, and no firewall of the lab\./,
      /^\+headline: Has no firewall on /,
    ],
  },
  {
    reason: 'Access comes first in a headline, so a full one counts other effects instead of naming them.',
    where: printedPlans,
    beside: /^\+headline: Has \d+ more effects?\.$/,
    lines: [
      /^[-+]headline: Has \d+ more effects?\.$/,
      /^\+headline: (?:Grants access to \d+ accounts|Adds the realm \w+|Allows SSH password login on n2|Revokes SSH access for any other user)\.$/,
      /^-headline: (?:Adds (?:box, desk|people1, people2|4 storages)|Turns on HA for desk1, files1)\.$/,
      /^-headline: (?:Ignores a change to g2, g3|Interrupts dnsmasq, keepalived\.spare .*|Needs a manual installation of zerotier-one)\.$/,
    ],
  },
  {
    reason: 'The review says that a node accepts passwords.',
    where: printedPlans,
    lines: /^\+(?: {2}! |effect passwords-allowed: .*"detail":")\w+ accepts passwords over SSH\./,
  },
  {
    reason: "The review warns that a realm's new settings may let other users in.",
    where: printedPlans,
    beside: /^\+.*The realm \w+ may let other users log in, /,
    lines: [
      /^\+(?: {2}! |effect realm-changed: .*"detail":")The realm \w+ may let other users log in, /,
      /^\+headline: Changes the logins of /,
      /^-(?:edit: \{"action":"Configures","noun":"service","subject":"proxmox"\}|headline: Configures proxmox on \d+ hosts?\.)$/,
    ],
  },
  {
    reason:
      'The review names a VPN peer by its name, and the hosts that it loses. Its ports are not repeated in the headline.',
    where: /^settings\/.*: plan .*stdout$/,
    beside: /^\+.*\blaptop\b/,
    lines: [
      /^[-+](?: {2}! |effect peer-access-revoked: .*"detail":")laptop loses its access to /,
      /^[-+](?: {2}- |effect port-(?:opened|closed): .*"detail":")(?:Opens|Closes) (?:tcp|udp) \d+ on .*\bpeer laptop\b/,
      /^-headline: (?:Opens|Closes) (?:tcp|udp) \d+/,
    ],
  },
  {
    reason: "The review says that the tokens of a removed realm's users keep their permissions.",
    where: printedPlans,
    lines: /^[-+](?: {2}! |effect realm-removed: .*"detail":")Users of the realm \w+ cannot log in\./,
  },
  {
    reason: 'A removed service whose effects name the lost access is not also listed as removed.',
    where: /^settings\/(?:slapd|zerotier)\..* taken out, as a change: plan .*stdout$/,
    lines: /^-(?:edit: \{"action":"Removes","noun":"service","subject":"|headline: Removes )(?:slapd|zerotier)\b/,
  },
  {
    reason: 'The review warns before the last SSH key of a node is removed.',
    where: printedPlans,
    lines: [
      /^\+(?: {2}! |effect last-key-removed: .*"detail":")The lab lists no SSH key for /,
      /^\+headline: Removes the last listed SSH key of /,
    ],
  },
  {
    reason: 'A file of SSH keys is deleted with the service.',
    where: /^settings\/sshd\.hosts taken out, as a change: plan --json .*stdout$/,
    lines: [/^[-+](?:rollout \w{8} | +"digest": "\w{64}",$)/, /^[-+] +"service": "sshd",?$|^- +"stays": true$/],
  },
  {
    reason: 'The review says what a replaced VPN key could reach.',
    where: printedPlans,
    lines: /^[-+](?: {2}! |effect peer-key-replaced: .*"detail":")Another key gets the access of /,
  },
  {
    reason: "The review names a reader's new password.",
    where: printedPlans,
    lines: /^\+(?: {2}! |effect access-\w+: .*"detail":")\w+ reads the directory on .* with the password /,
  },
  {
    reason: 'The review warns when an agent gets the k3s server token.',
    where: printedPlans,
    beside: /^\+.* gets the k3s server token, /,
    lines: [
      /^\+(?: {2}! |effect access-granted: .*"detail":")\w+ gets the k3s server token, /,
      /^\+headline: Gives the k3s server token to |^-headline: Configures k3s on /,
    ],
  },
  {
    reason: 'The review warns when sshd listens on more addresses.',
    where: printedPlans,
    beside: /^\+.*Opens SSH to more networks on/,
    lines: [
      /^\+(?: {2}! |effect port-opened: .*"detail":")sshd on \w+ listens on /,
      /^\+headline: Opens SSH to more networks on /,
      /^-(?:edit: \{"action":"Configures","noun":"service","subject":"|headline: Configures )sshd\b/,
    ],
  },
  {
    reason: 'A key that only gets another comment is not reported as revoked and granted.',
    where: /^settings\/sshd\.keys\S* changed, as a change: plan .*stdout$/,
    lines: [
      /^-(?: {2}[-!] |effect access-\w+: .*"detail":")anna may (?:no longer )?log in with the key (?:anna|home)\./,
      /^-(?:headline: (?:Revokes SSH access for|Grants SSH access to) anna\.)?$/,
      /^\+edit: \{"action":"Configures","noun":"service","subject":"sshd"\}$/,
    ],
  },
  {
    reason: 'The keys of a host that leaves the service are revoked, and their file is deleted.',
    where: /^settings\/sshd\.hosts .*: plan --base HEAD: stdout$/,
    beside: /^\+.* ssh\/authorized_keys\/anna removed /,
    lines: [
      /^[-+](?:rollout \w{8} | \d+ +\w+ +ssh\/authorized_keys\/anna (?:stays|removed) )/,
      /^\+headline: Revokes SSH access for anna\.$/,
    ],
  },
  {
    reason: 'The review says that password logins end.',
    where: printedPlans,
    lines: [
      /^\+(?: {2}- |effect passwords-ended: .*"detail":")\w+ accepts no passwords over SSH from now on\./,
      /^\+headline: Turns off SSH password login on /,
    ],
  },
]
