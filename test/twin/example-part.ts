/** The example lab with only some of its services and guests: all of it is more than two cores can run. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { top } from '../house/source-tree.ts'
import type { Edit } from './edited-lab.ts'

/** Its nodes with their networks, their cluster and a firewall; and the files whose names match. */
export function exampleWith(more = /^$/): readonly Edit[] {
  const gone = ['guests', 'services'].flatMap((folder) =>
    readdirSync(join(top, 'lab', folder))
      .filter((name) => !/^(corosync|custom|interfaces|sysctl|tinc)/.test(name) && !more.test(name))
      .map((name): Edit => [`${folder}/${name}`, '', null]),
  )
  return [...gone, ['requirements.yaml', '', null], ['services/firewall.yaml', null, 'hosts: [nodes]\n']]
}

export const kubernetesPart: readonly Edit[] = [
  ...exampleWith(/^(kube|front|etcd|haproxy|keepalived)/),
  ['services/haproxy.yaml', 'monitor1: {}, monitor2: {}', 'kube1: {}'],
]
