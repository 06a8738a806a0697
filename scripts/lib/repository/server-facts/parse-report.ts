/** Turns the output of report-facts.sh into facts. The output is untrusted, so only validated values are returned. */
import { debianReleases, parseDebianRelease, type DebianRelease } from '../../../../renderers/shared/model/lab.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { formatUntrustedValueForMessage as quote } from '../../definition/display-value.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import base from '../../definition/schema/base.schema.json' with { type: 'json' }
import { unique } from '../../../../renderers/shared/collections.ts'
import type { ServerFacts, ServerProxmoxFacts } from './facts.ts'
import { parseServerNetwork } from './parse-network.ts'
import { parseServerProxmox } from './parse-proxmox.ts'
import { malformedReportError, needsImportError, serverError } from './server-failures.ts'

const noProxmox: ServerProxmoxFacts = { storages: [], containerStorage: null, templateStorage: null, usedVmids: [] }

/** Throws a FailureError (exit 4) if the output is malformed or init cannot describe the server. */
export function parseServerReport(output: string, login: SshEndpoint): ServerFacts {
  if (!/^fact end$/m.test(output)) throw malformedReportError(login, 'its settings')
  const report: ReadonlyMap<string, string> = new Map(
    [...output.matchAll(/^fact (\S+) (\S*)$/gm)].map(([, name = '', base64 = '']) => [
      name,
      Buffer.from(base64, 'base64').toString(),
    ]),
  )
  const debian = parseRelease(report.get('os-release') ?? '', login)
  if (report.has('cluster')) throw needsImportError(login, 'it is already in a cluster')
  const [name = ''] = (report.get('hostname') ?? '').split('.')
  if (!new RegExp(base.$defs['base.hostName'].pattern, 'u').test(name))
    throw needsImportError(login, `its host name ${quote(name)} is not a valid node name`)
  const memoryKiB = /^MemTotal: +(\d{1,15}) kB$/m.exec(report.get('meminfo') ?? '')?.[1]
  if (memoryKiB === undefined) throw malformedReportError(login, 'its memory')
  return {
    name,
    platform: report.has('proxmox') ? 'proxmox' : 'debian',
    debian,
    memoryMiB: Math.floor(Number(memoryKiB) / 1024),
    ...parseServerNetwork(report, login),
    dnsServers: parseDnsServers(report),
    ...(report.has('proxmox') ? parseServerProxmox(report, name, login) : noProxmox),
  }
}

function parseRelease(osRelease: string, login: SshEndpoint): DebianRelease {
  const read = (key: string) => new RegExp(`^${key}="?([^"\n]*)`, 'm').exec(osRelease)?.[1] ?? 'unknown'
  const [system, version] = [read('ID'), read('VERSION_ID')]
  const release = ['debian', 'raspbian'].includes(system) ? parseDebianRelease(version) : undefined
  if (release !== undefined) return release
  const what = `the operating system of ${login.address} is ${quote(system)}, version ${quote(version)}`
  const next = `install Debian ${debianReleases.join(' or ')} on it, or a Proxmox VE that is based on one of them`
  throw serverError('host-unsupported', login, what, next)
}

/** With systemd-resolved, /etc/resolv.conf names only the local stub, and another file has the real servers. */
function parseDnsServers(report: ReadonlyMap<string, string>): readonly string[] {
  const servers = parseNameservers(report.get('resolv.conf') ?? '')
  return servers.length > 0 ? servers : parseNameservers(report.get('resolved.conf') ?? '')
}

function parseNameservers(text: string): readonly string[] {
  const ips = [...text.matchAll(/^nameserver[ \t]+(\S+)/gm)].flatMap(([, ip = '']) => parseIpAddress(ip)?.ip ?? [])
  return unique(ips).filter((ip) => !ip.startsWith('127.') && ip !== '::1')
}
