/** Runs all checks of the service, and has those of its version and its datacenter options. */
import { serviceLabPath, type Finding, type Lab, type InterfaceAddress } from '../renderer.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { formatNamesWithHasOrHave } from '../shared/words.ts'
import { checkServiceGuestOptions } from './guests/guest-settings.ts'
import { checkAntiAffinity, checkHaDefinition, checkGuestsCanFailOver } from './ha/ha-problems.ts'
import { checkAclPaths } from './acl-path-problems.ts'
import { proxmoxNodes, proxmoxService, proxmoxNodeNames } from './definition.ts'
import { checkRealmKeysAndSync, checkOwnLdapServers, checkRealmLogins } from './users/realms.ts'
import { checkBackupRetention, checkBackups, checkSelfBackups } from './backup-jobs.ts'
import { checkStorages } from './storage-problems.ts'
import { checkAccessControl } from './users/access-problems.ts'
import { checkWebCertificate } from './web-certificate/certificate.ts'
import type { ProxmoxService } from './schema.ts'
import { listHaGuests, defaultReplicationRateMBps, findReplicatedGuests } from './ha/ha-guests.ts'
import { checkGuestCreation } from './guests/creation-problems.ts'
import { findGuestDependencies, checkStartOrder } from './guests/guest-order.ts'
import { checkWatchSetting } from './health-and-rescue.ts'
import { checkGuestsToDestroy } from './guests/destruction-problems.ts'

/** Reports settings that Proxmox VE would ignore with at most a log message. */
export function validateProxmoxService(lab: Lab): readonly Finding[] {
  const service = proxmoxService(lab)
  if (service === null) return []
  return collectFindings(serviceLabPath('proxmox'), (report) => {
    if (proxmoxNodes(lab).length === 0) {
      const help = 'set  platform: proxmox  in lab.yaml or on the Proxmox VE nodes, or remove services/proxmox.yaml'
      return report.error('no-proxmox-node', 'no node in the lab runs Proxmox VE', help)
    }
    checkVersion(report.at('version'), service, lab)
    checkCode(report, service, 'keyboard', keyboards)
    checkCode(report, service, 'language', languages)
    checkMigrationNetwork(report.at('datacenter', 'migration', 'network'), service, lab)
    checkBackupRetention(report.at('backups', 'keep'), service)
    checkWatchSetting(report.at('watch'), service, lab)
    checkStorages(report.at('storage'), service, lab)
    checkRealmLogins(report.at('realms'), service)
    checkAccessControl(report, service, lab)
    checkRealmKeysAndSync(report, service)
    checkAclPaths(report.at('access'), service, lab)
    checkHaDefinition(report.at('ha'), service, lab)
    checkAntiAffinity(report.at('antiAffinity'), service, lab)
    checkServiceGuestOptions(report.at('guests'), service, lab)
    checkWebCertificate(report.at('certificate'), service, lab)
    checkOwnLdapServers(report.at('realms'), service, lab)
    if (lab.upkeep?.window === undefined) return
    // These would stop scheduled updates. The nodes may have the settings although the lab does not.
    checkRepository(report.at('repository'), service)
    checkMigrationLimit(report.at('ha'), service, lab)
  })
}

/** Validates the keys in each guest's lab file that only work on Proxmox VE. */
export function guestFileProblems(lab: Lab): readonly Finding[] {
  return collectFindings(serviceLabPath('proxmox'), (report) => {
    checkGuestCreation(report, lab)
    checkGuestsToDestroy(report, lab)
    checkGuestsCanFailOver(report, lab)
    checkBackups(report, lab)
    report.add(findGuestDependencies(lab).findings)
    checkStartOrder(report, lab)
    checkSelfBackups(report, lab)
  })
}

/**
 * Compares the version with the Debian release that the lab states for each node.
 * A warning, because such a lab may deploy and work. The exception is a replicated HA guest with `version: 9`: nodes on
 * 8 do not read the rule that keeps it on the nodes with a replica.
 */
function checkVersion(report: Reporter, { version }: ProxmoxService, lab: Lab): void {
  const [debian, otherDebian, otherVersion] = version === 8 ? [12, 13, 9] : [13, 12, 8]
  const nodes = proxmoxNodes(lab)
  const others = nodes.filter((node) => node.debian === otherDebian).map(({ name }) => name)
  if (others.length === 0) return
  const message = `Proxmox VE ${version} needs Debian ${debian}, but the lab says "debian: ${otherDebian}" for ${others.join(', ')}`
  if (others.length < nodes.length) {
    const help =
      "upgrade the remaining nodes (see quorate's docs/operate/updates.md), then set  debian: 13  for all nodes and  version: 9"
    return report.warning('proxmox-versions-mixed', message, help)
  }
  const help = `set  version: ${otherVersion}  or, if the nodes run Proxmox VE ${version},  debian: ${debian}`
  const severity = version === 9 && findReplicatedGuests(lab).size > 0 ? 'error' : 'warning'
  report[severity]('proxmox-version-mismatch', message, help)
}

/** From pve-common 9.2.1, Tools.pm kvmkeymaplist. */
const keyboards = 'da de de-ch en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sl sv tr'
/** From pve-cluster 9.1.6, DataCenterConfig.pm. */
const languages = 'ar ca da de en es eu fa fr he hr it ja ka kr nb nl nn pl pt_BR ru sl sv tr ukr zh_CN zh_TW'

/** Proxmox VE ignores a line with an unknown value, and the next change in the web interface removes the line. */
function checkCode(report: Reporter, service: ProxmoxService, key: 'keyboard' | 'language', choices: string): void {
  const code = service.datacenter?.[key]
  const validCodes = choices.split(' ')
  if (code === undefined || validCodes.includes(code)) return
  const splitCode = (text: string) => text.toLowerCase().split(/[-_]/)
  // Suggests codes that share a segment ("us" gives en-us, "pt" gives pt_BR), because two letters are too short for
  // fuzzy matching.
  const related = validCodes.filter((each) => splitCode(each).some((segment) => splitCode(code).includes(segment)))
  const help = related.length > 0 ? `write ${related.join(' or ')}` : `choose one of ${validCodes.join(', ')}`
  const message = `Proxmox VE does not support the ${key} "${code}", and would ignore it`
  report.at('datacenter', key).error(`unknown-${key}`, message, help)
}

/** A node picks its migration address from the subnet. Guests cannot migrate to a node that has no address there. */
function checkMigrationNetwork(report: Reporter, { datacenter }: ProxmoxService, lab: Lab): void {
  const name = datacenter?.migration?.network
  if (name === undefined) return
  const network = lab.networks[name]
  if (network === undefined) return report.add([unknownNetworkError(lab, name, report.location)])
  const [subnet] = network.subnets
  const isInSubnet = ({ ip }: InterfaceAddress) => subnet !== undefined && findContainingSubnet(ip, [subnet]) !== null
  const outside = proxmoxNodeNames(lab).filter((node) => !lab.hosts[node]?.addresses[name]?.addresses.some(isInSubnet))
  if (outside.length === 0) return
  const message = `"${name}" is the migration network, but ${formatNamesWithHasOrHave(outside)} no address in ${subnet ?? 'any of its subnets'}`
  report.error('migration-without-address', message, 'choose a network in which every node has an address')
}

function checkRepository(report: Reporter, { repository }: ProxmoxService): void {
  if (repository !== undefined) return
  const message =
    'the lab schedules updates but chooses no package repository, and the default repository blocks updates on a node without a subscription'
  const help = 'add  repository: no-subscription  or, with a subscription,  repository: enterprise'
  report.warning('updates-without-repository', message, help)
}

/** A lab in which any guest has "survives" gets a default limit. */
function checkMigrationLimit(report: Reporter, { ha, datacenter }: ProxmoxService, lab: Lab): void {
  const isStarted = Object.values(ha?.resources ?? {}).some(({ state = 'started' }) => state === 'started')
  const hasDefault = listHaGuests(lab).length > 0
  if ((!isStarted && !hasDefault) || datacenter?.bandwidth !== undefined) return
  const message = hasDefault
    ? `scheduled updates migrate guests at the default of ${defaultReplicationRateMBps} MB/s, which may not fit into the window`
    : 'scheduled updates refuse a node with HA guests unless migrations have a bandwidth limit, and the lab sets none'
  const help = 'add  datacenter: { bandwidth: 50 }  with the MB/s that the link can spare'
  report.keyWarning('updates-without-bandwidth', message, help)
}
