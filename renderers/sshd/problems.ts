/** Reports settings that `sshd -t` accepts but that would prevent logins. */
import {
  isServiceHost,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  runsProxmox,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { parseSshdConfig } from '../shared/formats/parse-sshd-config.ts'
import { findSshdLockouts, type SshdLockout } from '../shared/sshd-lockouts.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { findLoginUser } from '../shared/model/login-user.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { sshdDropInPath, renderSshdConfig, buildSshdSettingsForHost } from './settings.ts'
import type { SshdService } from './schema.ts'

export function validateSshdService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<SshdService>(lab, 'sshd')
  if (service === null) return []
  const unknown = [...(service.listen ?? []).entries()].filter(([, network]) => lab.networks[network] === undefined)
  return collectFindings(serviceLabPath('sshd'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts, report.at('hosts').location))
    report.add(unknown.map(([index, name]) => unknownNetworkError(lab, name, report.at('listen', index).location)))
    if (unknown.length === 0) report.add(findHostProblems(lab, service))
    checkKeys(report.at('keys'), lab, service)
  })
}

/** Reports a problem once, even if it affects several hosts. */
function findHostProblems(lab: Lab, service: SshdService): readonly Finding[] {
  const findings = collectFindings(serviceLabPath('sshd'), (report) => {
    for (const host of selectServiceHosts(lab, service.hosts)) {
      checkLockouts(report, lab, service, host)
      // If quorate itself logs in as root, the same settings are already reported as a lockout.
      if (runsProxmox(host) && lab.management.user !== 'root') checkRootBetweenNodes(report, service, host)
    }
  })
  return [...Map.groupBy(findings, ({ rule, at }) => `${rule} ${at.path.join('.')}`).values()].map((same) => same[0]!)
}

function checkLockouts(report: Reporter, lab: Lab, service: SshdService, host: Host): void {
  const settings = buildSshdSettingsForHost(lab, service, host)
  if (service.listen !== undefined && settings.listen.length === 0) {
    const message = `${host.name} has no address in any of these networks, so sshd would listen on all addresses`
    return report.at('listen').error('listens-nowhere', message, `add a network in which ${host.name} has an address`)
  }
  const text = renderSshdConfig(settings).map(String).join('')
  for (const lockout of findSshdLockouts(lab, host, parseSshdConfig([{ path: sshdDropInPath, text }]))) {
    const { rule, effect, severity = 'error' } = lockout
    const { path, help } = locateLockout(lab, findLoginUser(lab, host), lockout)
    report.at(...path)[severity](rule, `sshd on ${host.name} ${effect}`, help)
  }
}

/** Maps the offending sshd directive to its lab path and a help text. */
function locateLockout({ management }: Lab, user: string, lockout: SshdLockout): { path: string[]; help: string } {
  if (lockout.network !== undefined) return { path: ['listen'], help: `add ${lockout.network}` }
  const { keyword } = lockout.line
  if (keyword === 'listenaddress')
    return { path: ['listen'], help: `add a network that quorate connects through (${management.network} for nodes)` }
  if (keyword === 'allowusers') return { path: ['users'], help: `add ${user}` }
  if (keyword !== 'permitrootlogin') return { path: [], help: lockout.help }
  const alternative = user === management.user ? ', or set management.user in lab.yaml to another user' : ''
  return { path: ['rootLogin'], help: `remove "rootLogin"${alternative}` }
}

function checkRootBetweenNodes(report: Reporter, { rootLogin, users }: SshdService, host: Host): void {
  const message = `root cannot log in to ${host.name}, so migration and replication would fail, because Proxmox VE nodes connect to each other as root with SSH keys`
  const help = 'remove "rootLogin"; root can never log in with a password anyway'
  if (rootLogin === false) report.at('rootLogin').error('root-between-nodes', message, help)
  else if (users?.includes('root') === false) report.at('users').error('root-between-nodes', message, 'add root')
}

function checkKeys(report: Reporter, lab: Lab, { hosts, users, keys = {} }: SshdService): void {
  for (const user of Object.keys(keys)) {
    if (users === undefined || users.includes(user)) continue
    const message = `${user} has keys but is not allowed to log in`
    report.at(user).error('keys-of-nobody', message, `add ${user} to "users", or remove the keys`)
  }
  for (const [user, entries] of Object.entries(keys))
    for (const [index, entry] of entries.entries()) {
      if (typeof entry === 'string') {
        checkKeyData(report.at(user, index), entry)
        continue
      }
      checkKeyData(report.at(user, index, 'key'), entry.key)
      checkKeyHosts(report.at(user, index, 'hosts'), lab, hosts, entry.hosts)
    }
}

/** sshd skips a key that it cannot parse, and does not tell the client. */
function checkKeyData(report: Reporter, key: string): void {
  if (isWellFormedKey(key)) return
  const message = `"${key.slice(0, 40)}…" is not a valid public key, because it is truncated or corrupted`
  report.error('broken-key', message, 'copy the whole line from the .pub file again')
}

function checkKeyHosts(report: Reporter, lab: Lab, serviceHosts: readonly string[], names: readonly string[]): void {
  report.add(unknownHostErrors(lab, names, report.location))
  for (const [index, name] of names.entries()) {
    const selected = selectServiceHosts(lab, [name])
    if (selected.length === 0 || selected.some((host) => isServiceHost(host, serviceHosts))) continue
    const message = `the key would not reach ${name}, which is not among the hosts of sshd`
    report.at(index).error('key-outside-service', message, `add ${name} to "hosts" at the top of this file`)
  }
}

/**
 * A key consists of fields with a four-byte length prefix and no trailing data. The first field repeats the key type
 * (RFC 4253, 6.6).
 */
function isWellFormedKey(key: string): boolean {
  const [type = '', encoded = ''] = key.split(' ')
  const bytes = Buffer.from(encoded, 'base64')
  const fields: string[] = []
  let offset = 0
  while (offset + 4 <= bytes.length) {
    const end = offset + 4 + bytes.readUInt32BE(offset)
    fields.push(bytes.toString('latin1', offset + 4, end))
    offset = end
  }
  return offset === bytes.length && fields.length > 1 && fields[0] === type
}
