import { selectHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import type { CephService } from './schema.ts'

/** The keys that list the nodes of one kind of daemon. */
export const cephDaemonKeys = ['monitors', 'osds', 'managers', 'metadataServers'] as const

export function resolveCephSettings(lab: Lab, service: CephService): CephSettings {
  const { network, clusterNetwork = network, monitors, osds, managers = monitors, metadataServers = [] } = service
  const { size = 3, minSize = 2, acceptedChecks = [] } = service
  const names = (selectors: readonly string[]) => selectHosts(lab, selectors).map(({ name }) => name)
  return {
    network,
    ...(clusterNetwork === network ? {} : { clusterNetwork }),
    monitors: names(monitors),
    osds: names(osds),
    managers: names(managers),
    metadataServers: names(metadataServers),
    size,
    minSize,
    acceptedChecks,
  }
}

/** Returns the nodes that run any Ceph daemon. */
export function listCephMembers(lab: Lab, settings: CephSettings): readonly Host[] {
  return selectHosts(
    lab,
    cephDaemonKeys.flatMap((key) => settings[key]),
  )
}

export function cephSettingsByNode(lab: Lab): PerHost<CephSettings> {
  const service = serviceDefinition<CephService>(lab, 'ceph')
  if (service === null) return {}
  const settings = resolveCephSettings(lab, service)
  return Object.fromEntries(listCephMembers(lab, settings).map(({ name }) => [name, settings]))
}
