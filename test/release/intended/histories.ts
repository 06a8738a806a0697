/** The intended differences in deployments to simulated hosts. */
import type { IntendedDifference } from '../differences.ts'

const calls = /: run \d+: calls to \w+$/
const inDestructions = (label: RegExp) =>
  new RegExp(`^histories/(?:a guest is destroyed|an older commit would destroy).*: (?:${label.source})$`)

export const historyDifferences: readonly IntendedDifference[] = [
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
    lines: /^-(?: {2}"left": \[| {2}\],| {4}[{}]| {6}"host": "pve\d",| {6}"path": "\/etc\/pve\/nodes\/.*\/\d+\.conf")$/,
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
    reason: 'A guest that quorate has created gets a script that waits for its addresses.',
    where: /^histories\/.*: \w+:\/etc\/quorate\/wait-for-addresses\.sh$/,
    lines: [
      /^-\(absent\)$|^\+(?:mode 644|#!\/bin\/sh|fi|)$/,
      /^\+while \[ -n "\$\((?:systemctl list-jobs|ip -6 -o address show) .*; do sleep 0\.2; done$/,
      /^\+(?:if systemctl is-active --quiet systemd-networkd\.service .*| {2}\/lib\/systemd\/systemd-networkd-wait-online)$/,
    ],
  },
  {
    reason: 'Two units run that script at boot.',
    where: /^histories\/.*: \w+:\/etc\/systemd\/system\/(?:[\w.-]+\/)?quorate-wait-(?:network|online)\.service$/,
    lines: [
      /^-\(absent\)$|^\+(?:mode 644|link to \/etc\/systemd\/system\/quorate-wait-\w+\.service|# Written by quorate\.|)$/,
      /^\+(?:\[(?:Unit|Service|Install)\]|Description=Wait for the addresses .*|DefaultDependencies=no|Type=oneshot)$/,
      /^\+(?:(?:After|Before|Conflicts|WantedBy)=[\w. -]+|RemainAfterExit=yes|ExecStart=.*\/wait-for-addresses\.sh)$/,
    ],
  },
  {
    reason: 'The simulated nodes publish their host keys, as those of Proxmox VE do.',
    where: /^histories\/.*: cluster:\/etc\/pve\/nodes\/pve\d\/ssh_known_hosts$/,
    lines: /^-\(absent\)$|^\+(?:mode 640|pve\d ssh-rsa <key>)$/,
  },
  {
    reason:
      'The next wave is staged while a step without an interruption is probed, and is discarded if that step fails.',
    where: /^histories\/a migration is followed by a failing probe .*: run 1: calls to pve2$/,
    lines: [
      /^-\(absent\)$|^\+(?:open|stage|discard) 000002-s0002$/,
      /^\+ {2}(?:fence \| 2 \| <token>|file \| 0 \| put \| \/etc\/late \| .*|essential|sum \| (?:manifest\.json|deployed) \| \S+)$/,
    ],
  },
  {
    reason: 'status names the data that no backup has.',
    where: /^histories\/an administrator moves a disk .*: status(?: --json)?$/,
    lines: [
      /^[-+] {2}120 mail {2}running on pve2 · backed up <age> ago(?:, without the detached disk unused0 \S+)?$/,
      /^[-+]rebuild: every guest has a recent backup outside the lab(?:, but some data has none)?$/,
      /^\+ {2}! no backup of mail has the detached disk unused0 /,
      /^\+ +(?:"(?:excludedData|withExcludedData)": \[|"the detached disk unused0 \S+"|"mail"|\],)$/,
    ],
  },
  {
    reason: 'An operation records the guests that leave a backup job, so that they can return to it.',
    where: /^histories\/an administrator edits a file and a guest, .*: run [34]: outcome$/,
    lines: [
      /^\+ {6}"(?:id": "pause-pruning:pve1|kind": "pause-pruning|title": "record which guests leave a backup job)",$/,
      /^\+ +(?:"outcome": "(?:not-started|done)",|"routine": true,|"steps": \[|6|\],|"subject": "pve1",|"when": "before-step"|\},|\{)$/,
    ],
  },
  {
    reason: 'That record is the file former-backup-jobs.',
    where:
      /^histories\/an administrator edits a file and a guest, .*: (?:run 4: calls to pve1|cluster:\S+\/former-backup-jobs)$/,
    lines: [
      /^-\(absent\)$|^\+(?:jobs| {2}fence \| 4 \| <token>|mode 600)$/,
      /^\+(?: {2}former \| )?\[\{"id":"quorate-daily",.*"vmids":\["110"\],"guest":\{"name":"wiki","newestBackupAt":\d+\}\}\]$/,
    ],
  },
  {
    reason: 'The record of what is deployed is not reported as done if nothing was written.',
    where: /^histories\/a member of a pool is down .*: run [13]: outcome$/,
    lines: /^(?:- {6}"outcome": "done"|\+ {6}"outcome": "nothing-to-do"),$/,
  },
  {
    reason: 'The return of a restored guest is recorded in two stages.',
    where: /^histories\/an older commit would destroy .*: run 8: outcome$/,
    lines:
      /^\+ +(?:\},|\{|"id": "record-return:mail",|"kind": "record-return",|"routine": true,|"subject": "mail",|"when": "after-rollout")$/,
  },
  {
    reason: 'Guests are backed up by default, so the advice for a missing backup is to wait for the job.',
    where: /^histories\/.*: status$/,
    lines: /^[-+] {2}! no recent backup: \w+; (?:set "backup"|wait for the next backup), or check the job /,
  },
]
