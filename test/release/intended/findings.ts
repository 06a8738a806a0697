/** The intended differences in what `check` reports. The other commands print the same on standard error. */
import type { IntendedDifference } from '../differences.ts'

const findings = /: (?:stderr|check(?: --json)?: stdout)$/
const inErrors = /^errors\/.*: (?:stderr|check(?: --json)?: stdout)$/

export const findingDifferences: readonly IntendedDifference[] = [
  {
    reason: 'The advice to turn backups off is "backup: false".',
    where: findings,
    lines:
      /^[-+] +"?help"?: "?(?:add {2}all: true {2}or remove \\?"exclude|write {2}backup: (?:null|false) {2}in guests\/)/,
  },
  {
    reason: 'A storage under "backups" is enough to get backups.',
    where: /: check: stdout$/,
    lines: /^[-+] +help: name a storage under "backups" in services\/proxmox\.yaml(?:, and add {2}backup: daily)?$/,
  },
  {
    reason: 'The help prints the corrected line for a value whose meaning is plain, instead of the description.',
    where: inErrors,
    lines: [
      /^- +"?help"?: "?(?:A host name in lower case|How long a client may take|How long metrics are kept|The scrape interval|remove the quotes\. A unique number)/,
      /^- +"?help"?: "?(?:Lower-case letters, digits(?: and hyphens, at most 63|, hyphens and underscores, starting)|Letters and digits, starting with a capital)/,
      /^\+ +"?help"?: "?did you mean \\?"(?:wiki\.example\.lab|cluster-net|ManyLogins)\\?"\?"?$/,
      /^\+ +"?help"?: "?write {2}(?:client: 50s|node: pve1|interval: 15|retention: 30d|id: 2)\b/,
    ],
  },
  {
    reason: 'The help has no example that is made up for any text.',
    where: inErrors,
    lines:
      /^[-+] +"?help"?: "?(?:A server's name or address|Lower-case letters, .* router and own are reserved).*(?:Example: web1|"quorate explain \w+\\?" (?:has the details|shows an example))"?$/,
  },
  {
    reason: 'The name of a node may have capitals.',
    where: inErrors,
    lines: /^[-+] +"?help"?: "?rename the file, using at most 63 (?:lower-case )?letters, /,
  },
  {
    reason: 'The service and the folder "apps" are new.',
    where: findings,
    lines:
      /^[-+] +"?help"?: "?(?:choose one of acme, (?:apps, )?ceph, |move it out of the lab, which may contain only )/,
  },
  {
    reason:
      'A script cannot start only if its first line ends in CRLF, and the command to copy stands between two spaces.',
    where: /^mistakes\/\w+\/windows-line-endings/,
    lines: [
      /^[-+] +(?:"message": ")?lab\/files\/nodes\/opt\/job has Windows line endings /,
      /^[-+] +"?help"?: "?convert it(?::| with ) perl -pi /,
    ],
  },
  {
    reason: 'A changed "onChange" runs without an edit of the file.',
    where: /^mistakes\/custom\/file-not-loaded/,
    lines:
      /^[-+] +"?help"?: "?(?:a step loads only a file that changes, so edit the file too when you )?write {2}onChange: /,
  },
  {
    reason: 'The guest wiki of test/settings has a template of another Debian release, which is a new warning.',
    where: /^settings\/.*: (?:stderr|(?:check|diff)[^:]*: stdout)$/,
    beside: /^\+.*\bos-mismatch\b/,
    lines: [
      /^\+lab\/guests\/wiki\.yaml:\d+:\d+ {2}warning {2}os-mismatch$|^\+ +(?:\d+ │ +"template": "debian-12-standard",?|\^{20})$|^\+$/,
      /^\+ +(?:"message": ")?wiki is created from debian-12-standard, but |^\+ {2}wrong release$/,
      /^\+ +"?help"?: "?write {2}debian: 12\b|^\+ +beside "create", or change "template" to Debian 13, /,
      /^\+ +(?:\{|\},|"severity": "warning",|"rule": "os-mismatch",|"file": "lab\/guests\/wiki\.yaml",)$/,
      /^\+ +"(?:(?:line|column|length)": \d+|excerpt": ".*debian-12-standard.*"),$/,
      /^[-+]\d+ (?:warnings? in \d+ files$|older warnings?, which )/,
    ],
  },
  {
    reason: 'The warning slow-takeover is gone, because nobody acted on it.',
    where: /^settings\/.*: (?:stderr|(?:check|diff)[^:]*: stdout)$/,
    beside: /^-.*\bslow-takeover\b/,
    lines: [
      /^-lab\/services\/keepalived\.yaml:\d+:\d+ {2}warning {2}slow-takeover$|^- +(?:\d+ │ +"priorities": \{|\^)$|^-$/,
      /^- {2}(?:the first standby host has priority \d+, which delays |help: use high priorities that are close together)/,
      /^[-+]\d+ warnings? in \d+ files$/,
    ],
  },
]
