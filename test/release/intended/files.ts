/** The intended differences in rendered files and manifests. */
import type { IntendedDifference } from '../differences.ts'

const manifests = /: (?:render --json: stdout|out\/[^/]+\/manifest\.json)$/

export const fileDifferences: readonly IntendedDifference[] = [
  {
    reason: "The watchdog's risk says how far back its probe looks.",
    where: manifests,
    lines: /^\+ +"periodDays": 14,$/,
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
    reason: 'The plan of a guest has the settings that only its creation applies, so that drift can compare them.',
    where: /: render --json: stdout$/,
    lines: [
      /^\+ {6}"fixed": \{$/,
      /^\+ {8}"(?:bootDisk": "\w+"|firmware": "\w+"|(?:privileged|secureBoot)": \w+|storage": "[\w-]+"),?$/,
    ],
  },
  {
    reason: 'The pods of k3s talk over its network, which changes its configuration and the checksums of that file.',
    where: /: render --json: stdout$/,
    beside: /^\+ +"flannelInterface": \{$/,
    lines: [
      /^[-+] +"# Written by quorate: edit the lab, not this file\.\\n\{\\n {2}\\"node-name\\": /,
      /^[-+] +(?:"\w{64}": \[|\],?|"(?:content|renderHash)": "\w{64}",?)$/,
      /^\+ +(?:"flannelInterface": \{|"name": "\w+",?|\},?)$/,
    ],
  },
]
