/** The files, checks and probes of an HAProxy instance. */
import { createHash } from 'node:crypto'
import {
  hostLabPath,
  networkLabPath,
  serviceLabPath,
  type HostEffect,
  type ManagedFile,
  type Part,
  type PartActivation,
  type ReloadCheck,
  type LabPath,
  type FileContent,
  type Probe,
} from '../renderer.ts'
import { acmeAccountKey, acmeStateFolder } from '../shared/certificates.ts'
import { template } from '../shared/templates/template.ts'
import {
  unitActiveProbe,
  stopAndDisableActions,
  startAndReloadActions,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { unique } from '../shared/collections.ts'
import { noEffect } from '../shared/model/host-effect.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import conf from './haproxy.cfg.njk'
import hosts from './hosts.njk'
import proxies from './proxies.njk'
import { certificateNames, formatSocketAddress, type HaproxySettings, type BackendSettings } from './settings.ts'
import script from './acme-placeholders.sh'

export const haproxyUnit = 'haproxy.service'
/** Only root can open this socket. */
const haproxyStatusSocket = '/run/haproxy/quorate.sock'

const configPath = '/etc/haproxy/haproxy.cfg'

const systemRootsPath = '/etc/ssl/certs/ca-certificates.crt'
/** Mozilla's guideline 5.7 without its two DHE ciphers. The TLS 1.3 cipher suites keep their defaults. */
const ciphers = [
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
]
/**
 * A reload rereads haproxy.cfg and all files that it references. The master re-executes itself and passes its listening
 * sockets to a new worker, whereas a restart would drop every connection. "start" does nothing if HAProxy is already
 * running. No request fails during a reload (measured with 2.6.12 and six clients sending requests continuously).
 * Without idle-close-on-response, some requests on keep-alive connections do.
 */
const reloadEffect: HostEffect = { ...noEffect, acts: startAndReloadActions(haproxyUnit) }

export function renderHaproxyPart(host: string, settings: HaproxySettings): Part {
  const node = { name: host, kind: settings.kind }
  const from = [
    serviceLabPath('haproxy'),
    ...settings.networks.flatMap((network) => [hostLabPath(node, 'addresses', network), networkLabPath(network)]),
  ]
  const { referenced, fingerprint } = renderReferencedFiles(settings, from)
  const byAcme = settings.acme?.certificates ?? []
  const fromSecrets = certificateNames(settings.frontends).filter((name) => !byAcme.includes(name))
  const certificates = fromSecrets.map((name) => {
    const placeholder = { secret: `haproxy.certificates.${name}`, kind: 'certificate-and-key', half: 'whole' } as const
    return { ...configFile(certificatePath(settings, name), [placeholder, '\n'], from), mode: '0600' }
  })
  const usesSystemRoots = settings.backends.some(({ tls }) => tls?.verify === true && tls.ca === null)
  return definePart({
    id: 'haproxy',
    layer: layers.applications,
    files: [
      configFile(configPath, renderConfig(settings, fingerprint), from),
      ...referenced,
      ...certificates,
      ...(byAcme.length === 0 ? [] : placeholderUnitFiles(byAcme, from)),
    ],
    onRemove: { acts: stopAndDisableActions(haproxyUnit), interrupts: [haproxyMemberId(host)], maxSeconds: 5 },
    needs: {
      packages: {
        haproxy: '/usr/sbin/haproxy',
        curl: '/usr/bin/curl',
        ...(usesSystemRoots && { 'ca-certificates': '/usr/sbin/update-ca-certificates' }),
        ...(byAcme.length > 0 && { openssl: '/usr/bin/openssl' }),
      },
      directories: ['/etc/haproxy'],
    },
    check: [
      defineProbe({ title: `${configPath} is there and not empty`, run: ['test', '-s', configPath] }),
      defineProbe({
        title: `haproxy accepts ${configPath}`,
        // Uses the same options as Debian's unit does before a reload, except for -q, which suppresses warnings.
        run: withPlaceholders(settings, ['haproxy', '-Ws', '-f', configPath, '-c', '-S', '/run/haproxy-master.sock']),
        stderrNot: 'error|warn|alert|unknown|ignor|deprecat',
      }),
      portsFreeProbe(settings),
    ],
    probe: [
      unitActiveProbe(haproxyUnit, 10),
      defineProbe({
        // The unit's state is not enough, because after a failed reload the old worker keeps running and the unit
        // stays active (tested with 2.6.12).
        title: `haproxy@${host} runs what ${configPath} says`,
        run: haproxyStatusCommand('/'),
        stdout: `^${fingerprint}$`,
        withinSeconds: 10,
      }),
    ],
  })
}

/** The maps and CA files. The fingerprint, which the status socket serves, covers them and haproxy.cfg. */
function renderReferencedFiles(settings: HaproxySettings, from: readonly LabPath[] = []) {
  const referenced: ManagedFile[] = []
  for (const { name, routes } of settings.frontends)
    if (routes.length > 0) referenced.push(configFile(mapPath(name), template(hosts, { routes }), from))
  for (const { name, tls } of settings.backends)
    if (tls !== undefined && tls.ca !== null) referenced.push(configFile(backendCaPath(name), [tls.ca], from))
  const content = JSON.stringify([...renderConfig(settings, ''), ...referenced.flatMap(({ text }) => text)])
  return { referenced, fingerprint: createHash('sha256').update(content).digest('hex').slice(0, 32) }
}

function renderConfig(settings: HaproxySettings, fingerprint: string): FileContent {
  const backends = settings.backends.map((backend) => ({ ...backend, tls: formatServerTlsOptions(backend) }))
  const metrics = settings.metrics.map(formatSocketAddress)
  const names = settings.acme?.challengeNames ?? []
  const challenge = names.length === 0 ? null : { names, thumbprint: acmeAccountKey('thumbprint') }
  const frontends = settings.frontends.map((frontend) => ({
    ...frontend,
    challenge: frontend.mode === 'http' ? challenge : null,
    binds: frontend.sockets.map((socket) => ({
      at: formatSocketAddress(socket),
      certificate: socket.certificate === null ? null : certificatePath(settings, socket.certificate),
    })),
    map: frontend.routes.length > 0 ? mapPath(frontend.name) : null,
  }))
  const sockets = { ownSocket: haproxyStatusSocket, adminSocket: '/run/haproxy/admin.sock' }
  const globals = template(conf, { timeouts: settings.timeouts, metrics, fingerprint, ciphers, ...sockets })
  return [...globals, ...template(proxies, { frontends, backends })]
}

/** Returns the options for each "server" line. Health checks inherit "ssl", but not "sni". */
function formatServerTlsOptions({ name, tls }: BackendSettings): string | null {
  if (tls === undefined) return null
  const sni = tls.name === null ? '' : ` sni str(${tls.name}) check-sni ${tls.name}`
  if (!tls.verify) return `ssl verify none${sni}`
  const host = tls.name === null ? '' : ` verifyhost ${tls.name}`
  return `ssl verify required ca-file ${tls.ca === null ? systemRootsPath : backendCaPath(name)}${host}${sni}`
}

/** Creates placeholders, so that HAProxy passes its check and starts before its ACME certificates have been issued. */
const scriptPath = '/etc/haproxy/acme-placeholders.sh'

/**
 * Makes a command create the placeholders first. They cannot be a check of their own, because a part's checks run in
 * parallel. The placeholders stay for the reload that follows.
 */
function withPlaceholders({ acme }: HaproxySettings, command: readonly string[]): readonly string[] {
  const { certificates = [], dnsNames = {} } = acme ?? {}
  if (certificates.length === 0) return command
  const files = certificates.map((name) => `${acmeCertificatePath(name)}=${dnsNames[name]?.join(',') ?? ''}`)
  return ['sh', '-c', script.text, 'sh', ...files, '--', ...command]
}

/** The unit creates the placeholders too, so that HAProxy still starts if the certificates were deleted. */
function placeholderUnitFiles(certificates: readonly string[], from: readonly LabPath[]): readonly ManagedFile[] {
  const file = (path: string, text: string) => defineFile({ path, text: [text], from, onChange: daemonReloadEffect })
  const command = ['/bin/sh', scriptPath, ...certificates.map(acmeCertificatePath)].join(' ')
  const dropIn = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPre=${command}\n`
  return [file(scriptPath, script.text), file(`/etc/systemd/system/${haproxyUnit}.d/quorate-acme.conf`, dropIn)]
}

/**
 * Checks that no other process listens on the configured addresses, because `haproxy -c` does not try to bind them. The
 * reload would fail and the old worker would keep running, but no frontend would accept connections for 2.2 s while the
 * new worker waited for the port (measured with 2.6.12; test/renderers/daemons/haproxy-daemon.test.ts).
 */
function portsFreeProbe({ frontends, metrics }: HaproxySettings): Probe {
  const sockets = [...frontends.flatMap((frontend) => frontend.sockets), ...metrics]
  const endpoints = sockets.flatMap(({ ip, port }) =>
    [ip, '*', ip.includes(':') ? '::' : '0.0.0.0'].map((address) => formatHostAndPort(address, port)),
  )
  const patterns = unique(endpoints)
    .toSorted()
    .map((endpoint) => endpoint.replaceAll(/[.*[\]]/g, String.raw`\$&`))
  const listenLine = String.raw`^LISTEN\s+\d+\s+\d+\s+(?:${patterns.join('|')})\s+\S+(?!\S)`
  const foreignListenLine = String.raw`${listenLine}(?!\s+users:\(\("haproxy")`
  return defineProbe({
    title: 'nobody but haproxy listens where haproxy.cfg does',
    run: ['ss', '-Hltnp'],
    // Anchored at the start of the output. No matching line may belong to another process.
    stdout: String.raw`(?<![\s\S])(?![\s\S]*${foreignListenLine})`,
    quote: `${foreignListenLine}.*`,
  })
}

/** The old worker would pass too if the fingerprint stays the same, as it does for a new certificate. */
export function haproxyReloadCheck({ before, after }: PartActivation<HaproxySettings>): ReloadCheck | null {
  if (before === null || after === null) return null
  const { fingerprint } = renderReferencedFiles(after)
  if (fingerprint === renderReferencedFiles(before).fingerprint) return null
  return { run: haproxyStatusCommand('/'), stdout: `^${fingerprint}$` }
}

/**
 * Returns the curl command, run as root, that requests a path from HAProxy's status frontend. If the request fails,
 * curl prints the reason to standard error.
 */
export function haproxyStatusCommand(path: string): readonly string[] {
  return ['curl', '-sS', '--fail', '--max-time', '2', '--unix-socket', haproxyStatusSocket, `http://localhost${path}`]
}

/** The instance's ID in the pool. */
export function haproxyMemberId(host: string): string {
  return `haproxy@${host}`
}

function configFile(filePath: string, text: FileContent, from: readonly LabPath[]): ManagedFile {
  return defineFile({ path: filePath, text, from, onChange: reloadEffect })
}

/** The map file that assigns a frontend's routes to backends. */
function mapPath(frontend: string): string {
  return `/etc/haproxy/${frontend}.map`
}

function backendCaPath(backend: string): string {
  return `/etc/haproxy/${backend}.ca.crt`
}

function certificatePath({ acme }: HaproxySettings, name: string): string {
  return acme?.certificates.includes(name) === true ? acmeCertificatePath(name) : `/etc/haproxy/${name}.pem`
}

function acmeCertificatePath(name: string): string {
  return `${acmeStateFolder(name)}/server.pem`
}
