/** /etc/hosts: names that need no resolver. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import { keptFromProxmox } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnits,
  hostPlace,
  networkPlace,
  quiet,
  servicePlace,
  type File,
  type Part,
  type Renderer,
} from '../renderer.ts'
import { namesIn } from './names.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type HostsSettings } from './settings.ts'

export const hosts: Renderer<HostsSettings> = {
  service: 'hosts',
  version: 1,
  schema,
  problems,
  settings,
  parts: (host, mine) => [part(host, mine)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnits,
  reader: leftAsItIs('/etc/hosts'),
}

/** cloud-init writes /etc/hosts from this file at every boot, because Proxmox VE always sets manage_etc_hosts (qemu-server 9.2.6, Cloudinit.pm). */
const cloudInitTemplate = '/etc/cloud/templates/hosts.debian.tmpl'

function part(host: string, { kind, network, isContainerOfProxmox, hasCloudInit, lines }: HostsSettings): Part {
  const from = [servicePlace('hosts'), hostPlace({ name: host, kind }, 'addresses', network), networkPlace(network)]
  const { text, ips } = namesIn(lines)
  const own = ips.get(host) ?? []
  // Asked for any address, getent looks for one of IPv6 as well: where the file has none it asks the name servers, and they may be away.
  const family = own.some((ip) => !ip.includes(':')) ? 'ahostsv4' : 'ahostsv6'
  const file: File = {
    path: '/etc/hosts',
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    text,
    from,
    // nss_files: a comment may begin anywhere.
    syntax: { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' },
    // Read anew at every look-up.
    onChange: quiet,
    // pmxcfs does not start without it.
    stays: true,
  }
  return {
    id: 'hosts',
    layer: 2,
    reach: 'host',
    files: [
      file,
      ...(hasCloudInit === true ? [{ ...file, path: cloudInitTemplate }] : []),
      ...(isContainerOfProxmox ? [keptFromProxmox('hosts', from)] : []),
    ],
    onRemove: quiet,
    needs: { packages: {}, directories: [] },
    check: [],
    probe: [
      {
        // Debian's installer writes 127.0.1.1, with which pmxcfs does not start.
        title: `${host} is known by its real address`,
        run: ['getent', family, host],
        exit: [0],
        stdout: String.raw`^(?:${own.map((ip) => ip.replaceAll('.', String.raw`\.`)).join('|')})\s`,
        withinSeconds: 0,
      },
    ],
  }
}
