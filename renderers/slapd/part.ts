/** The files and health probes of a slapd server. */
import {
  hostLabPath,
  serviceLabPath,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
  type FileContent,
  type Id,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import {
  unitActiveProbe,
  renderSystemdDropIn,
  daemonReloadAction,
  stopAndDisableActions,
  enableAndRestartActions,
} from '../shared/units/systemd.ts'
import { slapdCertificate } from '../shared/certificates.ts'
import { tcpListenProbe } from '../shared/network/probes.ts'
import { ipFamily } from '../shared/network/subnet.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import defaults from './default.njk'
import frame from './frame.njk'
import copy from './copy.njk'
import overlays from './overlays.njk'
import conf from './slapd.conf.njk'

export type SlapdSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The host's interface in the network that slapd serves. Null on a guest. */
  readonly interface: string | null
  /** The host's addresses in the network that slapd serves. */
  readonly addresses: readonly string[]
  /** The base DN, for example "dc=example,dc=lab". */
  readonly base: string
  /** Sorted by name. */
  readonly readers: readonly { readonly name: string; readonly secret: Id }[]
  /** The primary server, on which users are managed. */
  readonly main: string
  /** The address at which replicas reach the primary. Null if there are no replicas. */
  readonly source: string | null
  /** Set if replicas verify the primary's certificate. */
  readonly verify?: true
}

/** slapd is reachable over TLS only. */
export const ldapsPort = 636

export const replicationSecretId = 'slapd.copies.password'

const configPath = '/etc/ldap/slapd.conf'
const baseEntriesPath = '/etc/ldap/frame.ldif'

const slapdCertificatePath = '/etc/ldap/slapd.pem'
const slapdPidFile = '/run/slapd/slapd.pid'
const unit = 'slapd.service'
/** Authenticates as root through the local socket. */
const rootAuthArgs = ['-Q', '-Y', 'EXTERNAL', '-H', 'ldapi:///']

export function renderSlapdServicePart(host: string, settings: SlapdSettings): Part {
  const restart: HostEffect = {
    acts: [daemonReloadAction, ...enableAndRestartActions(unit)],
    interrupts: [slapdPoolMemberId(host)],
    maxSeconds: 20,
  }
  return definePart({
    id: 'slapd',
    // slapd is infrastructure, like other services that guests provide, because it depends on the VPN (`layers.vpn`).
    layer: layers.infrastructure,
    files: renderFiles(host, settings, restart),
    // Removing the service stops slapd but keeps its database.
    onRemove: { acts: stopAndDisableActions(unit), interrupts: [slapdPoolMemberId(host)], maxSeconds: 10 },
    afterwards: 'nobody can log in through it any more; the people that it knows stay in /var/lib/ldap',
    needs: {
      packages: { slapd: '/usr/sbin/slapd', 'ldap-utils': '/usr/bin/ldapsearch' },
      directories: ['/etc/ldap', '/var/lib/ldap'],
    },
    check: [
      defineProbe({ title: `${configPath} is there and not empty`, run: ['test', '-s', configPath] }),
      // slapdn parses the file in the same way as slaptest. slaptest fails before the first start, because it tests the
      // PID file, whose directory does not exist yet.
      defineProbe({ title: `slapd accepts ${configPath}`, run: ['slapdn', '-f', configPath, settings.base] }),
    ],
    probe: [
      unitActiveProbe(unit, 10),
      slapdNamingContextProbe(settings),
      ...settings.addresses.map((ip) => tcpListenProbe(`slapd listens at ${ip}`, formatHostAndPort(ip, ldapsPort))),
      ...certificateProbes(settings),
    ],
  })
}

/**
 * A replica that rejects the certificate would keep answering with outdated accounts. Each server is asked itself,
 * because the primary gets a new certificate last, and any replica may become the primary.
 */
function certificateProbes({ addresses, verify }: SlapdSettings): readonly Probe[] {
  const ip = addresses.find((address) => ipFamily(address) === 4)
  if (verify !== true || ip === undefined) return []

  const trust = [`LDAPTLS_CACERT=${slapdCertificatePath}`, 'LDAPTLS_REQCERT=demand']
  const run = ['env', ...trust, 'ldapwhoami', '-x', '-H', `ldaps://${ip}:${ldapsPort}`]
  return [defineProbe({ title: `the secret slapd.certificate is valid for ${ip}`, run, withinSeconds: 10 })]
}

export function slapdPoolMemberId(host: string): string {
  return `slapd@${host}`
}

function renderFiles(host: string, settings: SlapdSettings, onChange: HostEffect): readonly ManagedFile[] {
  const { base, network, addresses, main } = settings
  const from = [serviceLabPath('slapd'), hostLabPath({ name: host, kind: settings.kind }, 'addresses', network)]
  const file = (path: string, text: FileContent) => defineFile({ path, text, from, onChange })
  const restricted = { mode: '0640', owner: 'root:openldap' } as const
  const urls = [...addresses.map((ip) => `ldaps://${formatHostAndPort(ip, ldapsPort)}/`), 'ldapi:///']
  const names = base.split(',').map((part) => part.slice('dc='.length))
  // slapd 2.5 can report that it has started before it listens, especially on a busy machine.
  const waitUntilListening = `until /usr/bin/ldapwhoami ${rootAuthArgs.join(' ')}; do sleep 0.2; done`
  const addBaseEntries = `${waitUntilListening}; exec /usr/bin/ldapadd -c ${rootAuthArgs.join(' ')} -f ${baseEntriesPath}`
  const dropIn = {
    unit,
    after: ['networking.service'],
    interfaces: settings.interface === null ? [] : [settings.interface],
    startPost: host === main ? `-/usr/bin/timeout 10 /bin/sh -c '${addBaseEntries}'` : null,
    stopPost: null,
    // Debian starts slapd with a System V script, so systemd needs the PID file to find the main process.
    service: [`PIDFile=${slapdPidFile}`],
  }
  return [
    { ...file(configPath, renderSlapdConf(host, settings)), ...restricted },
    { ...file(slapdCertificatePath, [slapdCertificate('whole'), '\n']), ...restricted },
    ...(host === main
      ? [file(baseEntriesPath, template(frame, { base, name: names[0] ?? '', domain: names.join('.') }))]
      : []),
    file('/etc/default/slapd', template(defaults, { path: configPath, pidFile: slapdPidFile, urls })),
    renderSystemdDropIn(dropIn, from, onChange),
  ]
}

const modules = ['back_mdb', 'back_null', 'dynlist', 'refint', 'ppolicy', 'syncprov', 'argon2']

/**
 * Renders slapd's configuration as a single file. Debian's cn=config database is not used, because it can be changed at
 * runtime. A file can be compared, checked before it takes effect, and rolled back.
 */
function renderSlapdConf(host: string, { base, readers, main, source, verify }: SlapdSettings): FileContent {
  const replication = source === null ? null : account(`ou=copies,${base}`, replicationSecretId)
  const accounts = readers.map(({ name, secret }) => account(`cn=${name},${base}`, secret))
  if (replication !== null) accounts.push(replication)
  const isMain = host === main
  const isReplica = !isMain && replication !== null
  const copies = replication?.dn ?? null
  const tls = verify === true ? `tls_cacert=${slapdCertificatePath} tls_reqcert=demand` : 'tls_reqcert=never'
  return [
    ...template(conf, { base, certificate: slapdCertificatePath, pidFile: slapdPidFile, modules, accounts, copies }),
    ...(isReplica ? template(copy, { ...replication, base, tls, source: `ldaps://${source}:${ldapsPort}` }) : []),
    ...template(overlays, { base, isMain }),
  ]
}

/**
 * Passwords must not contain quotation marks, which slapd would drop, or braces, because a leading {WORD} marks the
 * rest as a hash (tested with 2.5.13).
 */
function account(dn: string, secret: string) {
  return { dn, password: { secret, kind: 'text', half: 'whole', without: String.raw`"\{` } } as const
}

/**
 * Checks that slapd has opened the database, regardless of its contents. This also covers TLS, because slapd does not
 * start if TLS setup fails.
 */
export function slapdNamingContextProbe({ base }: SlapdSettings): Probe {
  return defineProbe({
    title: `slapd serves ${base}`,
    // LDAPNOINIT ignores any default base in the client configuration, so the query returns the server's root DSE.
    run: ['env', 'LDAPNOINIT=1', 'ldapsearch', '-LLL', ...rootAuthArgs, '-s', 'base', 'namingContexts'],
    stdout: `^namingContexts: ${base}$`,
    withinSeconds: 10,
  })
}

/**
 * Checks that the directory's base entry exists. A replica is empty until it has reached the primary once. After that,
 * the replica keeps working even if the primary is down.
 */
export function slapdBaseEntryProbe(host: string, { base, main }: SlapdSettings): Probe {
  return defineProbe({
    title: `slapd@${host} knows ${base}`,
    run: ['ldapsearch', '-LLL', ...rootAuthArgs, '-b', base, '-s', 'base', '1.1'],
    stdout: `^dn: ${base}$`,
    withinSeconds: 20,
    ...(host === main ? {} : { peers: [main] }),
  })
}
