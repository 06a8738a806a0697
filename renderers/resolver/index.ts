/** Renders /etc/resolv.conf. */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import { renderPveIgnoreMarkerFile } from '../shared/lxc-on-proxmox.ts'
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
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { validateResolverService } from './problems.ts'
import file from './resolv.conf.njk'
import schema from './schema.json' with { type: 'json' }
import { resolvConfSettingsByHost, type ResolvConfSettings } from './settings.ts'
import { systemdResolvedPart } from './systemd-resolved.ts'

export const resolver: Renderer<ResolvConfSettings> = {
  service: 'resolver',
  version: 1,
  schema,
  problems: validateResolverService,
  settings: resolvConfSettingsByHost,
  parts: (host, hostSettings) => [
    (hostSettings.usesResolved === true ? systemdResolvedPart : resolverPart)(host, hostSettings),
  ],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyImportReader('/etc/resolv.conf'),
}

function resolverPart(host: string, { kind, isContainerOfProxmox, domain, servers, byDhcp }: ResolvConfSettings): Part {
  const from = [serviceLabPath('resolver'), hostLabPath({ name: host, kind })]
  return definePart({
    id: 'resolver',
    layer: layers.nameServices,
    files: [
      defineFile({
        path: '/etc/resolv.conf',
        text: template(file, { domain, servers }),
        from,
        // A keyword must start the line (resolv.conf(5)).
        syntax: { comments: '#;', between: ' ', order: 'lines' },
        // glibc checks the file for changes before a lookup.
        onChange: noEffect,
        stays: true,
      }),
      ...(isContainerOfProxmox ? [renderPveIgnoreMarkerFile('resolv.conf', from)] : []),
      ...(byDhcp === true ? [dhclientHookFile(from)] : []),
    ],
    onRemove: noEffect,
    // There is no DNS probe, because a new lab's own resolvers do not exist yet, and external resolvers may be
    // unreachable.
    probe: [],
  })
}

/** dhclient rewrites /etc/resolv.conf at every lease unless make_resolv_conf is overridden (dhclient-script(8)). */
function dhclientHookFile(from: readonly LabPath[]): ManagedFile {
  return defineFile({
    path: '/etc/dhcp/dhclient-enter-hooks.d/quorate',
    text: [
      `# Written by quorate: /etc/resolv.conf is quorate's, and DHCP leaves it alone.\nmake_resolv_conf() { :; }\n`,
    ],
    from,
    onChange: noEffect,
  })
}
