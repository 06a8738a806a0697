/** Imports guests from their configuration files on the Proxmox VE nodes. */
import type { ImportFact, GuestImportFact, RunningHost } from '../../renderer.ts'
import { parseGuestConfig, type ParsedGuestConfig } from '../../shared/formats/parse-guest-config.ts'
import { isPveTrue } from '../../shared/formats/parse-property-string.ts'
import { parseGuestConfigPath, type GuestConfigLocation } from '../../shared/guests/config-path.ts'
import { omitEmptyValues } from '../../shared/guests/config-reader.ts'
import { importGuestSettings, listOtherLeftovers } from '../../shared/guests/import-settings.ts'
import { readNics } from '../../shared/guests/nics.ts'
import { unique } from '../../shared/collections.ts'

/** Reports each guest once, although all nodes have the same files. */
export function importGuestsFromPveConfigs(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const byVmid = new Map<number, ImportFact>()
  for (const { name: host, files } of hosts)
    for (const [path, { text }] of Object.entries(files)) {
      const location = parseGuestConfigPath(path)
      if (location === null || byVmid.has(location.vmid)) continue
      byVmid.set(location.vmid, { at: { host, path, line: 0 }, ...importGuest(parseGuestConfig(text), location) })
    }
  return [...byVmid.values()]
}

function importGuest(config: ParsedGuestConfig, { type, vmid, node }: GuestConfigLocation): GuestImportFact {
  const { values } = config
  const name = (values.get(type === 'lxc' ? 'hostname' : 'name') ?? `guest-${vmid}`).split('.')[0]?.toLowerCase() ?? ''
  // A container's ostype names its distribution. A VM's only names a kernel, such as "l26".
  const ostype = type === 'lxc' ? values.get('ostype') : undefined
  const settings = importGuestSettings(type, vmid, config)
  const unmanaged = [...(settings.unmanaged ?? []), ...listOtherLeftovers(name, config)]
  return {
    kind: 'guest',
    name,
    type,
    vmid,
    node,
    feet: readNics({ type, values, markUnmanaged: (what) => void unmanaged.push(what) }),
    ...(ostype === 'debian' ? {} : { os: ostype === 'ubuntu' ? 'ubuntu' : 'other' }),
    ...(isPveTrue(values.get('template')) ? { isTemplate: true } : {}),
    ...settings,
    ...omitEmptyValues({ unmanaged, tags: unique(values.get('tags')?.match(/[^;,\s]+/g)) }),
  }
}
