/** /etc/resolv.conf. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import { keptFromProxmox } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnits,
  hostPlace,
  quiet,
  servicePlace,
  type File,
  type Part,
  type Place,
  type Renderer,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { problems } from './problems.ts'
import file from './resolv.conf.njk'
import schema from './schema.json' with { type: 'json' }
import { settings, type ResolverSettings } from './settings.ts'

export const resolver: Renderer<ResolverSettings> = {
  service: 'resolver',
  version: 1,
  schema,
  problems,
  settings,
  parts: (host, mine) => [part(host, mine)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnits,
  reader: leftAsItIs('/etc/resolv.conf'),
}

function part(host: string, { kind, isContainerOfProxmox, domain, servers, byDhcp }: ResolverSettings): Part {
  const from = [servicePlace('resolver'), hostPlace({ name: host, kind })]
  return {
    id: 'resolver',
    layer: 2,
    reach: 'host',
    files: [
      {
        path: '/etc/resolv.conf',
        mode: '0644',
        owner: 'root:root',
        store: 'disk',
        text: template(file, { domain, servers }),
        from,
        // resolv.conf(5): the keyword must start the line.
        syntax: { comments: '#;', between: ' ', order: 'lines' },
        // glibc looks at it anew before a look-up.
        onChange: quiet,
        stays: true,
      },
      ...(isContainerOfProxmox ? [keptFromProxmox('resolv.conf', from)] : []),
      ...(byDhcp === true ? [keptFromDhcp(from)] : []),
    ],
    onRemove: quiet,
    needs: { packages: {}, directories: [] },
    check: [],
    // No name is asked for: on the first day the lab's own resolvers are not there yet, and there may be no way to any other.
    probe: [],
  }
}

/** With each lease dhclient writes /etc/resolv.conf anew, unless its own function for that is replaced (dhclient-script(8)). */
function keptFromDhcp(from: readonly Place[]): File {
  return {
    path: '/etc/dhcp/dhclient-enter-hooks.d/quorate',
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    text: [
      `# Written by quorate: /etc/resolv.conf is quorate's, and DHCP leaves it alone.\nmake_resolv_conf() { :; }\n`,
    ],
    from,
    onChange: quiet,
  }
}
