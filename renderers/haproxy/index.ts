/** Renderer for HAProxy, which balances connections to an address and port across the healthy backend servers. */
import { createHash } from 'node:crypto'
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  networkLabPath,
  serviceDefinition,
  serviceLabPath,
  type HostAction,
  type HostEffect,
  type ManagedFile,
  type Lab,
  type Part,
  type PartActivation,
  type ReloadCheck,
  type LabPath,
  type Renderer,
  type FileContent,
} from '../renderer.ts'
import { acmeAccountKey } from '../shared/certificates/acme-certificates.ts'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { acmeCertificatePath, placeholderUnitFiles, withPlaceholders } from './acme-placeholders.ts'
import { haproxyNetworkFlows } from './flows.ts'
import {
  haproxyAvailabilityGroups,
  haproxyGroupMemberId,
  haproxyStatusSocket,
  haproxyStatusCurlCommand,
  haproxySystemdUnit,
} from './groups.ts'
import conf from './haproxy.cfg.njk'
import hosts from './hosts.njk'
import { haproxyPortsFreeProbe } from './port-check.ts'
import { validateHaproxyService } from './problems.ts'
import proxies from './proxies.njk'
import schema from './schema.json' with { type: 'json' }
import { certificateNames, haproxySettingsByHost, formatSocketAddress, type HaproxySettings } from './settings.ts'
import type { HaproxyService } from './schema.ts'
import { backendCaPath, formatServerTlsOptions, usesSystemRoots } from './backend-tls.ts'
import { findHaproxyPortConflicts } from './listen-problems.ts'

export const haproxy: Renderer<HaproxySettings> = {
  service: 'haproxy',
  version: 1,
  schema,
  problems: validateHaproxyService,
  flowProblems: findHaproxyPortConflicts,
  flows: haproxyNetworkFlows,
  settings: haproxySettingsByHost,
  parts,
  groups: haproxyAvailabilityGroups,
  // Instances are independent of each other.
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reloadCheck,
  hasIndependentSecrets: true,
  pools,
  reader: createReportOnlyImportReader('/etc/haproxy/haproxy.cfg'),
}

const configPath = '/etc/haproxy/haproxy.cfg'
/** Mozilla's guideline 5.7 without its two DHE ciphers. The TLS 1.3 cipher suites keep their defaults. */
const ciphers = [
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
]
const enableUnit: HostAction = { unit: haproxySystemdUnit, do: 'enable' }
/**
 * A reload rereads haproxy.cfg and all files that it references. The master re-executes itself and passes its listening
 * sockets to a new worker, whereas a restart would drop every connection. "start" does nothing if HAProxy is already
 * running. No request fails during a reload (measured with 2.6.12 and six clients sending requests continuously).
 * Without idle-close-on-response, some requests on keep-alive connections do.
 */
const reloadEffect: HostEffect = {
  acts: [enableUnit, { unit: haproxySystemdUnit, do: 'start' }, { unit: haproxySystemdUnit, do: 'reload' }],
  interrupts: [],
  maxSeconds: 0,
}

/** The servers of each backend form a pool and can replace each other. */
function pools(lab: Lab): Readonly<Record<string, readonly string[]>> {
  const backends = Object.entries(serviceDefinition<HaproxyService>(lab, 'haproxy')?.backends ?? {})
  return Object.fromEntries(backends.map(([name, { servers }]) => [`haproxy.${name}`, Object.keys(servers)]))
}

function parts(host: string, settings: HaproxySettings): readonly Part[] {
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
  return [
    definePart({
      id: 'haproxy',
      layer: layers.applications,
      files: [
        configFile(configPath, renderConfig(settings, fingerprint), from),
        ...referenced,
        ...certificates,
        ...(byAcme.length === 0 ? [] : placeholderUnitFiles(byAcme, from)),
      ],
      onRemove: {
        acts: stopAndDisableUnitActions(haproxySystemdUnit),
        interrupts: [haproxyGroupMemberId(host)],
        maxSeconds: 5,
      },
      needs: {
        packages: {
          haproxy: '/usr/sbin/haproxy',
          curl: '/usr/bin/curl',
          ...(settings.backends.some(usesSystemRoots) && { 'ca-certificates': '/usr/sbin/update-ca-certificates' }),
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
        haproxyPortsFreeProbe(settings),
      ],
      probe: [
        systemdUnitActiveProbe(haproxySystemdUnit, 10),
        defineProbe({
          // The unit's state is not enough, because after a failed reload the old worker keeps running and the unit
          // stays active (tested with 2.6.12).
          title: `haproxy@${host} runs what ${configPath} says`,
          run: haproxyStatusCurlCommand('/'),
          stdout: `^${fingerprint}$`,
          withinSeconds: 10,
        }),
      ],
    }),
  ]
}

/** The maps and CA files. The fingerprint, which the status socket serves, covers them and haproxy.cfg. */
function renderReferencedFiles(settings: HaproxySettings, from: readonly LabPath[] = []) {
  const maps = settings.frontends
    .filter(({ routes }) => routes.length > 0)
    .map(({ name, routes }) => configFile(mapPath(name), template(hosts, { routes }), from))
  const authorities = settings.backends.flatMap(({ name, tls }) =>
    tls === undefined || tls.ca === null ? [] : [configFile(backendCaPath(name), [tls.ca], from)],
  )
  const referenced = [...maps, ...authorities]
  const fingerprint = hashText([...renderConfig(settings, ''), ...referenced.flatMap(({ text }) => text)])
  return { referenced, fingerprint }
}

/** The old worker would pass too if the fingerprint stays the same, as it does for a new certificate. */
function reloadCheck({ before, after }: PartActivation<HaproxySettings>): ReloadCheck | null {
  if (before === null || after === null) return null
  const { fingerprint } = renderReferencedFiles(after)
  if (fingerprint === renderReferencedFiles(before).fingerprint) return null
  return { run: haproxyStatusCurlCommand('/'), stdout: `^${fingerprint}$` }
}

function renderConfig(settings: HaproxySettings, fingerprint: string): FileContent {
  const { timeouts } = settings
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
  return [
    ...template(conf, {
      timeouts,
      metrics,
      fingerprint,
      ciphers,
      ownSocket: haproxyStatusSocket,
      adminSocket: '/run/haproxy/admin.sock',
    }),
    ...template(proxies, { frontends, backends }),
  ]
}

function certificatePath({ acme }: HaproxySettings, name: string): string {
  return acme?.certificates.includes(name) === true ? acmeCertificatePath(name) : `/etc/haproxy/${name}.pem`
}

/** The map file that assigns a frontend's routes to backends. */
function mapPath(frontend: string): string {
  return `/etc/haproxy/${frontend}.map`
}

function configFile(filePath: string, text: FileContent, from: readonly LabPath[]): ManagedFile {
  return defineFile({ path: filePath, text, from, onChange: reloadEffect })
}

function hashText(text: FileContent): string {
  return createHash('sha256').update(JSON.stringify(text)).digest('hex').slice(0, 32)
}
