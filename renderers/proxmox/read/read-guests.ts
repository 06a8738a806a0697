/** Imports guests from their configuration files on the Proxmox VE nodes. */
import type { ImportFact, GuestImportFact, RunningHost } from '../../renderer.ts'
import { parseGuestConfig, type ParsedGuestConfig } from '../../shared/formats/parse-guest-config.ts'
import { parsePvePropertyString, isPveTrue } from '../../shared/formats/parse-property-string.ts'
import { importGuestSettings } from './read-create-options.ts'
import { importSubOptions } from './read-sub-options.ts'
import { omitEmptyValues, parseWholeNumber } from './guest-config-reader.ts'

type GuestType = GuestImportFact['type']

const generatedMacPrefix = 'BC:24:11:'

/** Reports each guest once, although all nodes have the same files. */
export function importGuestsFromPveConfigs(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const seenVmids = new Set<string>()
  return hosts.flatMap(({ name: host, files }) =>
    Object.entries(files).flatMap(([path, { text }]): readonly ImportFact[] => {
      const [, node = '', folder, vmid = ''] =
        /^\/etc\/pve\/nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? []
      if (vmid === '' || seenVmids.has(vmid)) return []
      seenVmids.add(vmid)
      const at = { host, path, line: 0 }
      return [{ at, ...importGuest(parseGuestConfig(text), folder === 'lxc' ? 'lxc' : 'vm', Number(vmid), node) }]
    }),
  )
}

function importGuest(config: ParsedGuestConfig, type: GuestType, vmid: number, node: string): GuestImportFact {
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
    feet: importNics(type, values, (what) => void unmanaged.push(what)),
    ...(ostype === 'debian' ? {} : { os: ostype === 'ubuntu' ? 'ubuntu' : 'other' }),
    ...(isPveTrue(values.get('template')) ? { isTemplate: true } : {}),
    ...settings,
    ...omitEmptyValues({ unmanaged, tags: [...new Set(values.get('tags')?.match(/[^;,\s]+/g))] }),
  }
}

/** The parts of lines that the other readers take, and that the lab does not say. */
function listOtherLeftovers(name: string, { values, comments }: ParsedGuestConfig): readonly string[] {
  const isContainer = values.has('rootfs')
  const isUnmanaged = (key: string, value: string) =>
    (['hostname', 'name'].includes(key) && value !== name) ||
    (key.startsWith('ipconfig') && !values.has(key.replace('ipconfig', 'net'))) ||
    (key === 'smbios1' && !/^uuid=[^,]*$/.test(value)) ||
    (key === 'efidisk0' && (values.get('bios') !== 'ovmf' || !value.includes('efitype=4m'))) ||
    (isContainer && key === 'arch' && value !== 'amd64') ||
    (isContainer && key === 'ostype' && !['debian', 'ubuntu'].includes(value))
  return [
    ...[...values].flatMap(([key, value]) =>
      /vm-\d+-cloudinit/.test(value) ? [`${key} (the cloud-init drive)`] : isUnmanaged(key, value) ? [key] : [],
    ),
    ...(comments.length > 0 || values.has('description') ? ['description'] : []),
  ]
}

/** Sorted by number, because a deployment manages the first NIC in each network. */
function importNics(
  type: GuestType,
  values: ParsedGuestConfig['values'],
  markUnmanaged: (what: string) => void,
): GuestImportFact['feet'] {
  const numbers = [...values.keys()].flatMap((key) => /^net(\d+)$/.exec(key)?.[1] ?? []).map(Number)
  return numbers
    .toSorted((a, b) => a - b)
    .map((number) => {
      const nic = parsePvePropertyString(values.get(`net${number}`) ?? '')
      const ipConfig = type === 'lxc' ? nic : parsePvePropertyString(values.get(`ipconfig${number}`) ?? '')
      const ipValues = (...keys: readonly string[]) => keys.flatMap((ipKey) => ipConfig.get(ipKey) ?? [])
      // Proxmox VE does not know the address of a VM that configures its own network. Most installers default to DHCP.
      const byDhcp = ipConfig.get('ip') === 'dhcp' || (type === 'vm' && ipValues('ip', 'ip6').length === 0)
      const mac = /=((?:\w\w:){5}\w\w)(?:,|$)/.exec(values.get(`net${number}`) ?? '')?.[1]?.toUpperCase()
      const options = {
        ...importSubOptions({ markUnmanaged }, 'nic', `net${number}`, values.get(`net${number}`) ?? ''),
        ...omitEmptyValues({
          ip6: ipValues('ip6').find((each) => !each.includes('/')),
          mtu: parseWholeNumber(nic.get('mtu')),
        }),
      }
      return {
        bridge: nic.get('bridge') ?? '',
        ...(nic.has('tag') ? { tag: nic.get('tag') ?? '' } : {}),
        addresses: ipValues('ip', 'ip6').filter((address) => address.includes('/')),
        gateways: ipValues('gw', 'gw6'),
        ...(byDhcp ? { byDhcp } : {}),
        ...omitEmptyValues({ options, mac: mac?.startsWith(generatedMacPrefix) === true ? undefined : mac }),
      }
    })
}
