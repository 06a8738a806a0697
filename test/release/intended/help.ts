/** The intended differences in the help and in lab.schema.json. */
import type { IntendedDifference } from '../differences.ts'

const schema = /^help: lab\.schema\.json$/

export const helpDifferences: readonly IntendedDifference[] = [
  {
    reason: 'The description of "backups" names the default.',
    where: schema,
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
    reason: 'The descriptions of acceptable errors, of a mode, and of two keys of k3s are new.',
    where: schema,
    lines:
      /^[-+] +"description": "(?:Warnings that you|The name that check|The file mode|Whether agents get|The interface for traffic)/,
  },
  {
    reason: 'announce has no --held.',
    where: /^help: announce --help: stdout$/,
    lines: /^- +(?:--held <state> |commits are held \(yes, no\)$)/,
  },
  { reason: 'The version is new.', where: /^help: --version: stdout$/, lines: /^(?:-0\.3\.0|\+0\.4\.0)$/ },
  {
    reason: '"acceptWarnings" also accepts the faults of status and drift.',
    where: schema,
    lines: /^[-+] +"description": "(?:Warnings, and faults of|The name of the file with the warning, )/,
  },
  {
    reason: 'The names of hosts and of options, and a checksum, may have capitals.',
    where: schema,
    lines: [
      /^[-+] +"description": "(?:Lower-case l|L)etters, digits and hyphens, at most 63 characters, not starting /,
      /^[-+] +"pattern": "\^\[(?:A-Z)?a-z0-9\](?:\[(?:A-Z)?a-z0-9-\]\*|\(\[(?:A-Z)?a-z0-9-\]\{0,61\}\[(?:A-Z)?a-z0-9\]\)\?)\$"$/,
      /^[-+] +"pattern": "\^(?:\[(?:A-Z)?a-z\]\[(?:A-Z)?a-z0-9_-\]\{0,62\}|\[0-9(?:A-F)?a-f\]\{64\})\$"$/,
    ],
  },
  {
    reason: 'An entry of "files" can be a folder.',
    where: schema,
    lines: [
      /^[-+] +"description": "The file's absolute path on the host\. /,
      /^[-+] +"pattern": "\^\(\/\(\[A-Za-z0-9\._@:\+-\]\|\\\\\\\\x\[0-9a-f\]\{2\}\)\+\)\+(?:\/\?)?\$",?$/,
    ],
  },
  {
    reason: 'A changed "onChange" runs, and a backend that a deployment breaks is rolled back.',
    where: schema,
    lines: /^[-+] +"description": "(?:Actions to run, in order, after a file|Whether HAProxy counts as healthy) /,
  },
  {
    reason: 'status and drift report what does not work.',
    where: /^help: (?:status |drift |announce )?--help: stdout$/,
    lines: [
      /^[-+](?: {2}status +)?show what is deployed(?: on each host|, and what does not work)$/,
      /^[-+](?: {2}drift +)?find changes made on the hosts(?: since the last deployment|, and what does not work)$/,
      /^[-+] +there is drift(?: or a fault)?$/,
    ],
  },
  {
    reason: 'The default of --shape is reworded.',
    where: /^help: init --help: stdout$/,
    lines: [
      /^- +(?:VPN \(default: lan in a private subnet|for several --node without --witness\))/,
      /^\+ +(?:VPN\. The default is lan |subnet\. If you list several nodes |--witness, the default is always rented$)/,
    ],
  },
  {
    reason: '--save-json is new.',
    where: /^help: (?:check|diff|plan) --help: stdout$/,
    lines: /^\+ {2}--save-json <file> /,
  },
  {
    reason: 'It is the longest option of diff and plan, so the others are indented and wrapped differently.',
    where: /^help: (?:diff|plan) --help: stdout$/,
    lines: [
      /^[-+] {2}(?:--base <rev> +revision |--format <form> +output format |--verbose +list the steps )/,
      /^[-+] {2}(?:--lab <dir> +the lab's folder|--json +print one JSON|--debug +print a stack|-h, --help +show this) /,
      /^[-+] +(?:(?:base with the )?main branch or, if nothing differs from.*|(?:that, )?the deployed commit\)|commit\)|text\)|order)$/,
    ],
  },
  {
    reason: '--accept-loss takes data@APP.',
    where: /^help: deploy --help: stdout$/,
    lines: [
      /^- +(?:job\), key@ID |key that backups need\), |move a storage that is in use\) |\(a joining node loses )/,
      /^\+ +(?:job\), data@APP |its existing data\), |encryption key that backups need\), |\(remove or move a storage |settings@NODE \(a joining |and keys\)$)/,
    ],
  },
  {
    reason: 'The help of --backup-first is shorter.',
    where: /^help: deploy --help: stdout$/,
    lines: /^[-+] {2}--backup-first +back up guests (?:whose|before their) disks change|^- +first step$/,
  },
]
