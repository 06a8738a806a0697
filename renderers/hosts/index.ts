/** Renders /etc/hosts, so that lab hosts resolve without DNS. */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import { renderPveIgnoreMarkerFile } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  networkLabPath,
  noEffect,
  serviceLabPath,
  type ManagedFile,
  type Part,
  type Renderer,
} from '../renderer.ts'
import { defineFile, definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { renderEtcHostsFile } from './render-hosts-file.ts'
import { validateHostsFileService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { etcHostsSettingsByHost, type EtcHostsSettings } from './settings.ts'

export const hosts: Renderer<EtcHostsSettings> = {
  service: 'hosts',
  version: 1,
  schema,
  problems: validateHostsFileService,
  settings: etcHostsSettingsByHost,
  parts: (host, hostSettings) => [hostsPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyImportReader('/etc/hosts'),
}

/** cloud-init writes /etc/hosts from this file at every boot, because Proxmox VE always sets manage_etc_hosts (qemu-server 9.2.6, Cloudinit.pm). */
const cloudInitTemplate = '/etc/cloud/templates/hosts.debian.tmpl'

function hostsPart(host: string, { kind, network, isContainerOfProxmox, hasCloudInit, lines }: EtcHostsSettings): Part {
  const from = [
    serviceLabPath('hosts'),
    hostLabPath({ name: host, kind }, 'addresses', network),
    networkLabPath(network),
  ]
  const { text, ips } = renderEtcHostsFile(lines)
  const ownAddresses = ips.get(host) ?? []
  // Queries one address family only. Otherwise getent also looks for an IPv6 address and, if the file has none, queries
  // name servers that may be unreachable.
  const family = ownAddresses.some((ip) => !ip.includes(':')) ? 'ahostsv4' : 'ahostsv6'
  const file: ManagedFile = defineFile({
    path: '/etc/hosts',
    text,
    from,
    // nss_files allows a comment to start anywhere in a line.
    syntax: { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' },
    // The file is read again at every lookup.
    onChange: noEffect,
    // The file is never deleted, because pmxcfs does not start without it.
    stays: true,
  })
  return definePart({
    id: 'hosts',
    layer: layers.nameServices,
    files: [
      file,
      ...(hasCloudInit === true ? [{ ...file, path: cloudInitTemplate }] : []),
      ...(isContainerOfProxmox ? [renderPveIgnoreMarkerFile('hosts', from)] : []),
    ],
    onRemove: noEffect,
    probe: [
      defineProbe({
        // Catches the 127.0.1.1 that the Debian installer writes for the host name, which prevents pmxcfs from
        // starting.
        title: `${host} is known by its real address`,
        run: ['getent', family, host],
        stdout: String.raw`^(?:${ownAddresses.map((ip) => ip.replaceAll('.', String.raw`\.`)).join('|')})\s`,
      }),
    ],
  })
}
