/** Lists the tables of mistakes, and their labs. */
import { labValuesToSources } from '../../settings/lab-files.ts'
import { acmeMistakes } from './acme.ts'
import { appsMistakes } from './apps.ts'
import { basicsMistakes } from './basics.ts'
import { cephMistakes } from './ceph.ts'
import { certaintyMistakes } from './certainty.ts'
import { corosyncMistakes } from './corosync.ts'
import { customMistakes } from './custom.ts'
import { definitionMistakes } from './definition.ts'
import { dnsmasqMistakes } from './dnsmasq.ts'
import { etcdMistakes } from './etcd.ts'
import { firewallMistakes } from './firewall.ts'
import { groupsMistakes } from './groups.ts'
import { guestConflictMistakes } from './guest-conflicts.ts'
import { haproxyMistakes } from './haproxy.ts'
import { interfacesMistakes } from './interfaces.ts'
import { k3sMistakes } from './k3s.ts'
import { keepalivedMistakes } from './keepalived.ts'
import { applyEdits, type Edits, type Mistake } from './mistake.ts'
import { notifyMistakes } from './notify.ts'
import { powerMistakes } from './power.ts'
import { prometheusMistakes } from './prometheus.ts'
import { proxmoxGuestMistakes } from './proxmox-guests.ts'
import { proxmoxMistakes } from './proxmox.ts'
import { refusals } from './refusals.ts'
import { slapdMistakes } from './slapd.ts'
import { sshdMistakes } from './sshd.ts'
import { tincMistakes } from './tinc.ts'
import { wireguardMistakes } from './wireguard.ts'
import { zerotierMistakes } from './zerotier.ts'

/** The tables by subject. Each subject has a test file of its own, which keeps every file quick. */
export const subjects = {
  apps: { apps: appsMistakes },
  certainty: { certainty: certaintyMistakes },
  cluster: {
    ceph: cephMistakes,
    corosync: corosyncMistakes,
    etcd: etcdMistakes,
    k3s: k3sMistakes,
    power: powerMistakes,
  },
  conflicts: { 'guest-conflicts': guestConflictMistakes },
  guests: { definition: definitionMistakes, groups: groupsMistakes, 'proxmox-guests': proxmoxGuestMistakes },
  hosts: {
    basics: basicsMistakes,
    custom: customMistakes,
    notify: notifyMistakes,
    prometheus: prometheusMistakes,
    slapd: slapdMistakes,
    sshd: sshdMistakes,
  },
  networks: {
    firewall: firewallMistakes,
    interfaces: interfacesMistakes,
    keepalived: keepalivedMistakes,
    tinc: tincMistakes,
    wireguard: wireguardMistakes,
    zerotier: zerotierMistakes,
  },
  proxmox: { proxmox: proxmoxMistakes },
  web: { acme: acmeMistakes, dnsmasq: dnsmasqMistakes, haproxy: haproxyMistakes },
}

export interface NamedMistake {
  /** Such as "tinc/port-taken". The second row of a rule ends in "-2". */
  readonly name: string
  readonly row: Mistake
}

export function listMistakes(subject?: keyof typeof subjects): readonly NamedMistake[] {
  const selected = subject === undefined ? Object.values(subjects) : [subjects[subject]]
  const counts = new Map<string, number>()
  return selected
    .flatMap((tables) => Object.entries<readonly Mistake[]>(tables))
    .flatMap(([table, rows]) =>
      rows.map((row) => {
        const name = `${table}/${row[0].split(' ')[1]}`
        const count = (counts.get(name) ?? 0) + 1
        counts.set(name, count)
        return { name: count === 1 ? name : `${name}-${count}`, row }
      }),
    )
}

/** Texts by path, relative to the lab's folder. */
type LabTexts = Readonly<Record<string, string>>

export interface MistakeLab {
  readonly name: string
  readonly files: LabTexts
  /** The previous commit, if the problem is in the change. */
  readonly before?: LabTexts
}

/** Returns a lab for each mistake, fix, refused change and commit that follows a refusal. */
export function listMistakeLabs(): readonly MistakeLab[] {
  const labs: MistakeLab[] = []
  for (const { name, row } of listMistakes()) {
    const [, mistake, , ...fixes] = row
    labs.push({ name, files: toTexts(mistake) })
    for (const [index, fix] of fixes.entries())
      labs.push({ name: `${name}/fix-${index + 1}`, files: toTexts([...mistake, ...[fix].flat()]) })
  }
  for (const [row, [lab, refused, , ...commits]] of refusals.entries()) {
    const name = `refusals/${row + 1}`
    labs.push({ name, files: toTexts([...lab, ...refused]), before: toTexts(lab) })
    for (const [index, commit] of commits.entries()) {
      const from = [...lab, ...commits.slice(0, index).flat()]
      labs.push({ name: `${name}/commit-${index + 1}`, files: toTexts([...from, ...commit]), before: toTexts(from) })
    }
  }
  return labs
}

function toTexts(edits: Edits): LabTexts {
  return Object.fromEntries(labValuesToSources(applyEdits(edits)).map(({ path, text }) => [path, text]))
}
