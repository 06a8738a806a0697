/** etcd runs without TLS and without users, on all three of its ports. */
import { serviceLabPath, type Lab } from '../renderer.ts'
import type { Listener } from '../shared/model/listener.ts'
import { etcdPorts, etcdSettingsByHost } from './settings.ts'

export function listEtcdListeners(lab: Lab): readonly Listener[] {
  const members = Object.values(etcdSettingsByHost(lab))[0]?.cluster.members ?? []
  const at = serviceLabPath('etcd', 'network')
  return members.flatMap(({ name: host, address }) => {
    const addresses = [address.replaceAll(/[[\]]/g, '')]
    return Object.values(etcdPorts).map((port): Listener => ({
      title: 'etcd',
      host,
      addresses,
      protocol: 'tcp',
      port,
      at,
    }))
  })
}
