/** Resolves services/proxmox.yaml and the guests' files to the settings that the nodes store. */
import type { Lab, PerHost } from '../renderer.ts'
import { listPveproxyCertificates, type PveproxyCertificate } from '../shared/certificates.ts'
import type { BackupAndReplicationTargets } from '../shared/health/health-check.ts'
import { filterValues, omitUndefined, unlessEmpty } from '../shared/collections.ts'
import { renderVzdumpJobs } from './backup-jobs.ts'
import { proxmoxNodes, proxmoxService, type PveDatacenterOptions, type PveStorageDefinition } from './definition.ts'
import { buildManagedPveGuestConfigs, type ManagedPveGuestConfig } from './guests/guest-settings.ts'
import { listExistingAccounts, listTokenSecrets, renderUserCfgLines, type PveTokenSecret } from './users/accounts.ts'
import {
  buildPveHaConfigSections,
  defaultReplicationRateMBps,
  listHaGuests,
  type PveHaConfigSections,
} from './ha/ha-guests.ts'
import { pveStorageType, renderStorageCfgSection } from './storage.ts'
import { listSetProperties, type PveConfigSection } from './config-format.ts'
import { renderRealmSection, renderRealmSyncJobs, trustsOwnLdapServers } from './users/realms.ts'
import { listBackupAndReplicationTargets } from './health-and-rescue.ts'

/** The cluster-wide configuration, in the format of its files. Identical on every node. */
export type ProxmoxSettings = {
  /** The "key: value" lines of datacenter.cfg. */
  readonly datacenter: readonly string[]
  readonly storage: readonly PveConfigSection[]
  readonly realms: readonly PveConfigSection[]
  /** The realms that bind to their server with a password. */
  readonly passwords: readonly string[]
  /** The realms that trust the certificate of the lab's slapd. Absent if there are none. */
  readonly slapdRealms?: readonly string[]
  /** The Proxmox Backup Server storages, which need a password. */
  readonly locked: readonly string[]
  readonly backups: readonly PveConfigSection[]
  /** The jobs that synchronise realms. Absent if there are none. */
  readonly syncJobs?: readonly PveConfigSection[]
  /** The colon-separated lines of user.cfg: users, tokens, groups, pools, roles and ACLs. */
  readonly users: readonly string[]
  /** The API tokens whose values are secrets of the lab. Absent if there are none. */
  readonly tokens?: readonly PveTokenSecret[]
  /** The entries of user.cfg for users and tokens that were created outside the lab. Absent if there are none. */
  readonly existingAccounts?: readonly string[]
  readonly ha: PveHaConfigSections | null
  readonly guests: readonly ManagedPveGuestConfig[]
  /** Storages with encrypted backups. Absent if there are none. */
  readonly encrypted?: readonly string[]
  /** CIFS shares that are mounted with a password. Absent if there are none. */
  readonly credentials?: readonly string[]
  /** Storages in an external Ceph cluster whose key is a secret of the lab. Absent if there are none. */
  readonly cephKeys?: readonly { readonly id: string; readonly type: string; readonly username: string }[]
  /** Storages that the lab refers to but does not write. Absent if there are none. */
  readonly existing?: readonly string[]
  /** Set if at least one guest enables HA with `survives` in its own file. */
  readonly survivors?: true
  /** The ACME certificates of the nodes' web interfaces. Absent if there are none. */
  readonly certificates?: readonly PveproxyCertificate[]
  /** The backup and replication targets that the health check watches. */
  readonly promises?: BackupAndReplicationTargets
}

export function proxmoxSettingsByHost(lab: Lab): PerHost<ProxmoxSettings> {
  const service = proxmoxService(lab)
  if (service === null) return {}
  const realms = Object.entries(service.realms ?? {})
  const storages = Object.entries(service.storage ?? {})
  const storageIds = (matches: (storage: PveStorageDefinition) => boolean) =>
    Object.keys(filterValues(service.storage ?? {}, matches))
  const cephKeys = storages.flatMap(([id, storage]) => {
    const username = (storage.rbd ?? storage.cephfs)?.username
    return username === undefined ? [] : [{ id, type: pveStorageType(storage), username }]
  })
  const shared: ProxmoxSettings = omitUndefined({
    datacenter: datacenterLines(lab, service.datacenter ?? {}),
    storage: storages.flatMap(([id, storage]) => renderStorageCfgSection(lab, id, storage) ?? []),
    realms: realms.map(([name, realm]) => renderRealmSection(lab, name, realm)),
    passwords: realms.filter(([, { bindDn }]) => bindDn !== undefined).map(([name]) => name),
    slapdRealms: unlessEmpty(realms.filter(([, realm]) => trustsOwnLdapServers(lab, realm)).map(([name]) => name)),
    locked: storageIds(({ pbs }) => pbs !== undefined),
    backups: renderVzdumpJobs(lab, service),
    users: renderUserCfgLines(lab, service),
    ha: buildPveHaConfigSections(lab, service),
    guests: buildManagedPveGuestConfigs(lab, service),
    certificates: service.certificate === undefined ? undefined : listPveproxyCertificates(lab),
    tokens: unlessEmpty(listTokenSecrets(service)),
    existingAccounts: unlessEmpty(listExistingAccounts(service)),
    syncJobs: unlessEmpty(renderRealmSyncJobs(service)),
    encrypted: unlessEmpty(storageIds(({ pbs }) => pbs?.encrypted === true)),
    credentials: unlessEmpty(storageIds(({ cifs }) => cifs?.username !== undefined)),
    cephKeys: unlessEmpty(cephKeys),
    existing: unlessEmpty(storageIds(({ existing }) => existing !== undefined)),
    survivors: listHaGuests(lab).length > 0 || undefined,
    promises: listBackupAndReplicationTargets(lab, service) ?? undefined,
  })
  return Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, shared]))
}

/** Formats the options as pve-cluster writes them (DataCenterConfig.pm). */
function datacenterLines(lab: Lab, { migration, ...all }: PveDatacenterOptions): readonly string[] {
  const subnet = migration === undefined ? undefined : lab.networks[migration.network]?.subnets[0]
  // HA's migrations obey only this file. A limit that was set by hand is kept instead of this one.
  const haLimit = listHaGuests(lab).length === 0 ? undefined : `migration=${defaultReplicationRateMBps * 1024}`
  const values = {
    bwlimit: all.bandwidth === undefined ? haLimit : `default=${all.bandwidth * 1024}`,
    console: all.console,
    email_from: all.emailFrom,
    ha: all.shutdown === undefined ? undefined : `shutdown_policy=${all.shutdown}`,
    keyboard: all.keyboard,
    language: all.language,
    mac_prefix: all.macPrefix,
    migration:
      subnet === undefined ? undefined : `${migration?.encrypted === false ? 'in' : ''}secure,network=${subnet}`,
  }
  return listSetProperties(values).map((line) => line.join(': '))
}
