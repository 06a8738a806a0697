/** Reduces the example lab to some of its services and guests, because two cores cannot run all of it. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '../conventions/source-tree.ts'
import type { LabEdit } from './edited-lab.ts'

/**
 * Returns edits that keep the nodes with their networks, their cluster and a firewall, plus the files whose names match
 * `keepPattern`.
 */
export function reduceExampleLab(keepPattern = /^$/): readonly LabEdit[] {
  const removals = ['guests', 'services'].flatMap((folder) =>
    readdirSync(join(repositoryRoot, 'lab', folder))
      .filter((name) => !/^(corosync|custom|interfaces|sysctl|tinc)/.test(name) && !keepPattern.test(name))
      .map((name): LabEdit => [`${folder}/${name}`, '', null]),
  )
  return [...removals, ['requirements.yaml', '', null], ['services/firewall.yaml', null, 'hosts: [nodes]\n']]
}

export const kubernetesLabEdits: readonly LabEdit[] = [
  ...reduceExampleLab(/^(kube|front|etcd|haproxy|keepalived)/),
  // The rehearsal provides the guests, and the reduced lab has no proxmox service to create them.
  ['guest-defaults.yaml', '', null],
  ...[1, 2, 3].map((number): LabEdit => [`guests/kube${number}.yaml`, 'create: {}\n', '']),
  ['services/haproxy.yaml', 'monitor1: {}, monitor2: {}', 'kube1: {}'],
]
