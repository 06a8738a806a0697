/** Renderer for certificates by ACME. Each host that uses a certificate orders and renews its own. */
import {
  filesAndUnitsRollback,
  noEffect,
  serviceLabPath,
  template,
  type Renderer,
  type FileContent,
  type HostAction,
  type ManagedFile,
  type Part,
  type PartTask,
} from '../renderer.ts'
import { acmeAccountKey, acmeStateFolder } from '../shared/certificates.ts'
import {
  stopAndDisableActions,
  unitActiveProbe,
  daemonReloadAction,
  enableAndRestartActions,
} from '../shared/units/systemd.ts'
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { sortedEntries } from '../shared/collections.ts'
import { describeCertificateChanges } from './effects.ts'
import { findCertificatesThatAreSecrets, validateAcmeService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { acmeSettingsByHost, type AcmeSettings, type AcmeCertificateSettings } from './settings.ts'
import client from './client.py'
import { dnsHook, type DnsHook } from './dns/index.ts'
import httpResponder from './http_responder.py'
import order from './order.py'
import renewalService from './service.njk'
import store from './store.py'
import renewalTimer from './timer.njk'

export const acme: Renderer<AcmeSettings> = {
  service: 'acme',
  version: 1,
  schema,
  problems: validateAcmeService,
  secretConflicts: findCertificatesThatAreSecrets,
  settings: acmeSettingsByHost,
  parts: (_host, settings) => acmeParts(settings),
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  // No step orders a certificate, so a rollback has nothing else to undo.
  rollback: filesAndUnitsRollback,
  effects: describeCertificateChanges,
  hasIndependentSecrets: true,
}

const folder = '/etc/quorate/acme'
const clientPath = `${folder}/client.py`
const timerUnit = 'quorate-acme.timer'
const serviceUnit = 'quorate-acme.service'
const clientPackages = {
  curl: '/usr/bin/curl',
  dehydrated: '/usr/bin/dehydrated',
  openssl: '/usr/bin/openssl',
  python3: '/usr/bin/python3',
}

/** One part for the client, its keys and its timer, and one part for each certificate. */
export function acmeParts(settings: AcmeSettings): readonly Part[] {
  const hooks = new Map(sortedEntries(settings.providers).map(([name, provider]) => [name, dnsHook(name, provider)]))
  return [
    clientPart(settings, [...hooks.values()]),
    ...settings.certificates.map((each) => certificatePart(settings, each, hooks.get(each.provider ?? ''))),
  ]
}

function clientPart({ roots, minute }: AcmeSettings, hooks: readonly DnsHook[]): Part {
  const startTimer = enableAndRestartActions(timerUnit)
  const hookFiles = new Map(hooks.flatMap(({ files }) => files).map((file) => [file.path, file]))
  const hookPackages = Object.fromEntries(hooks.flatMap(({ packages }) => Object.entries(packages)))
  return definePart({
    id: 'acme',
    layer: layers.applications,
    files: [
      plainFile(clientPath, [client.text]),
      plainFile(`${folder}/store.py`, [store.text]),
      plainFile(`${folder}/http_responder.py`, [httpResponder.text]),
      plainFile(`${folder}/order.py`, [order.text], '0755'),
      plainFile(`${folder}/account.pem`, [acmeAccountKey('private'), '\n'], '0600'),
      ...(roots === null ? [] : [plainFile(`${folder}/roots.pem`, [roots])]),
      ...hookFiles.values(),
      unitFile(serviceUnit, template(renewalService, { client: clientPath }), []),
      unitFile(timerUnit, template(renewalTimer, { minute: String(minute).padStart(2, '0') }), startTimer),
    ],
    onRemove: { ...noEffect, acts: stopAndDisableActions(timerUnit) },
    afterwards: 'issued certificates and their keys remain in /var/lib/quorate/acme, and are no longer renewed',
    needs: { packages: { ...clientPackages, ...hookPackages }, directories: [] },
    probe: [unitActiveProbe(timerUnit, 10)],
  })
}

function certificatePart(settings: AcmeSettings, certificate: AcmeCertificateSettings, hook?: DnsHook): Part {
  const { email, directory, roots, renewAtPercent } = settings
  const { name, names, install, failuresPerHour, httpAddresses } = certificate
  const request = { names, directory, email, hasPrivateRoots: roots !== null, dnsHook: hook?.command ?? null }
  const config = { ...request, install, renewAtPercent, failuresPerHour, httpAddresses }
  const state = `"\${QUORATE_ROOT-}${acmeStateFolder(name)}"`
  return definePart({
    id: `acme.${name}`,
    layer: layers.applications,
    files: [plainFile(`${folder}/certificates/${name}.json`, [`${JSON.stringify(config, null, 2)}\n`])],
    // The certificate stays, so that adding it again orders nothing. It must then be installed again.
    onRemove: { ...noEffect, acts: [{ run: ['sh', '-c', `rm -f ${state}/installed ${state}/error`] }] },
    task: orderTask(name),
  })
}

function orderTask(name: string): PartTask {
  const command = (subcommand: string) => ['python3', clientPath, subcommand, name]
  return {
    title: `ordering the certificate "${name}"`,
    status: command('status'),
    run: command('order'),
    retry: command('retry'),
    help: 'fix the cause, then deploy again; the hosts also retry by themselves',
  }
}

function plainFile(path: string, text: FileContent, mode = '0644'): ManagedFile {
  return defineFile({ path, mode, text, from: [serviceLabPath('acme')], onChange: noEffect })
}

function unitFile(unit: string, text: FileContent, acts: readonly HostAction[]): ManagedFile {
  const onChange = { ...noEffect, acts: [daemonReloadAction, ...acts] }
  return { ...plainFile(`/etc/systemd/system/${unit}`, text), onChange }
}
