/** A host's files: one part for the client, its keys and its timer, and one part for each certificate. */
import {
  noEffect,
  serviceLabPath,
  template,
  type FileContent,
  type HostAction,
  type ManagedFile,
  type Part,
  type PartTask,
} from '../renderer.ts'
import { acmeAccountKey, acmeStateFolder } from '../shared/certificates/acme-certificates.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import client from './client.py'
import { dnsHook, type DnsHook } from './dns/index.ts'
import httpResponder from './http_responder.py'
import order from './order.py'
import renewalService from './service.njk'
import type { AcmeCertificateSettings, AcmeSettings } from './settings.ts'
import store from './store.py'
import renewalTimer from './timer.njk'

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

export function acmeParts(settings: AcmeSettings): readonly Part[] {
  const providers = Object.entries(settings.providers).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const hooks = new Map(providers.map(([name, provider]) => [name, dnsHook(name, provider)]))
  return [
    clientPart(settings, [...hooks.values()]),
    ...settings.certificates.map((certificate) =>
      certificatePart(settings, certificate, hooks.get(certificate.provider ?? '') ?? null),
    ),
  ]
}

function clientPart({ roots, minute }: AcmeSettings, hooks: readonly DnsHook[]): Part {
  const startTimer: readonly HostAction[] = [
    { unit: timerUnit, do: 'enable' },
    { unit: timerUnit, do: 'restart' },
  ]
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
    onRemove: { ...noEffect, acts: stopAndDisableUnitActions(timerUnit) },
    afterwards: 'issued certificates and their keys remain in /var/lib/quorate/acme, and are no longer renewed',
    needs: { packages: { ...clientPackages, ...hookPackages }, directories: [] },
    probe: [systemdUnitActiveProbe(timerUnit, 10)],
  })
}

function certificatePart(
  { email, directory, roots, renewAtPercent }: AcmeSettings,
  { name, names, install, failuresPerHour, httpAddresses }: AcmeCertificateSettings,
  hook: DnsHook | null,
): Part {
  const authority = { directory, email, hasPrivateRoots: roots !== null }
  const config = {
    names,
    ...authority,
    dnsHook: hook?.command ?? null,
    install,
    renewAtPercent,
    failuresPerHour,
    httpAddresses,
  }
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
  const onChange = { ...noEffect, acts: [systemdDaemonReloadAction, ...acts] }
  return { ...plainFile(`/etc/systemd/system/${unit}`, text), onChange }
}
