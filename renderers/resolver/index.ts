/** Renders /etc/resolv.conf. */
import { reportOnlyReader } from '../shared/report-only-reader.ts'
import { pveIgnoreFile } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  noEffect,
  serviceLabPath,
  type ManagedFile,
  type Part,
  type LabPath,
  type Renderer,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { resolverProblems } from './problems.ts'
import file from './resolv.conf.njk'
import schema from './schema.json' with { type: 'json' }
import { resolverSettings, type ResolverSettings } from './settings.ts'

export const resolver: Renderer<ResolverSettings> = {
  service: 'resolver',
  version: 1,
  schema,
  problems: resolverProblems,
  settings: resolverSettings,
  parts: (host, hostSettings) => [resolverPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: reportOnlyReader('/etc/resolv.conf'),
}

function resolverPart(host: string, { kind, isContainerOfProxmox, domain, servers, byDhcp }: ResolverSettings): Part {
  const from = [serviceLabPath('resolver'), hostLabPath({ name: host, kind })]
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
        // A keyword must start the line (resolv.conf(5)).
        syntax: { comments: '#;', between: ' ', order: 'lines' },
        // glibc checks the file for changes before a lookup.
        onChange: noEffect,
        stays: true,
      },
      ...(isContainerOfProxmox ? [pveIgnoreFile('resolv.conf', from)] : []),
      ...(byDhcp === true ? [dhclientHookFile(from)] : []),
    ],
    onRemove: noEffect,
    needs: { packages: {}, directories: [] },
    check: [],
    // No DNS probe, because in a new lab its own resolvers do not exist yet and others may be unreachable.
    probe: [],
  }
}

/** dhclient rewrites /etc/resolv.conf at every lease unless make_resolv_conf is overridden (dhclient-script(8)). */
function dhclientHookFile(from: readonly LabPath[]): ManagedFile {
  return {
    path: '/etc/dhcp/dhclient-enter-hooks.d/quorate',
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    text: [
      `# Written by quorate: /etc/resolv.conf is quorate's, and DHCP leaves it alone.\nmake_resolv_conf() { :; }\n`,
    ],
    from,
    onChange: noEffect,
  }
}
