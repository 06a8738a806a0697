/**
 * The kinds of guest keys for NICs. A NIC's lines are named by its ID, BRIDGE or BRIDGE/TAG, because its number says
 * nothing about its network. host-script/guest-nics.sh explains them.
 */
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import type { GuestImportFact } from '../model/import-reader.ts'
import { filterValues, omitUndefined } from '../collections.ts'
import { omitEmptyValues, parseWholeNumber, type GuestConfigReader } from './config-reader.ts'
import { canHotplug, formatItem, type GuestKeyKind, type GuestLine, type GuestLines } from './kind.ts'
import { findOption } from './option-table.ts'
import { readSubOptions, viewSubOptions } from './sub-options.ts'

type NicPlace = { readonly bridge: string | null; readonly vlan?: number | string | undefined }

export function formatNicId({ bridge, vlan }: NicPlace): string {
  return vlan === undefined ? `${bridge}` : `${bridge}/${vlan}`
}

const describeAddress = (id: string) => `its address on ${id}`

/** changes.ts decides which changes count. cloud-init reads a VM's addresses only at boot. */
export const nicKind: GuestKeyKind = {
  labKeys: ['addresses'],
  proxmoxKeys: ['net#', 'ipconfig#'],
  lines: ['card/NAME'],
  type: 'map',
  label: (id) => `the NIC on ${id}`,
  restart: {
    when: 'vm',
    forOption: (option, guest) => findOption('vm-net', option)?.isLive === false && !canHotplug(guest, 'network'),
    label: describeAddress,
  },
  removalGroup: 'always',
  properties: {
    bridge: { labKey: 'bridge' },
    gw: { labKey: 'gateway' },
    gw6: { labKey: 'gateway' },
    hwaddr: { labKey: 'mac' },
    ip: { labKey: 'address' },
    macaddr: { labKey: 'mac' },
    tag: { labKey: 'vlan' },
  },
  refusedOptions: [
    [/^(?:e1000.*|i825.*|ne2k.*|pcnet|rtl8139|virtio|vmxnet3)$/, 'is a model', 'write it as the value of "model"'],
  ],
  format: ({ nics = [] }) =>
    nics.map((nic) => ({
      key: `card/${formatNicId(nic)}`,
      value: nic.at.join(','),
      path: ['addresses', nic.network],
      options: nic.options,
      // These two are part of the NIC's own line.
      optionLines: { ip6: undefined, mtu: undefined },
    })),
  view: viewNic,
}

export const macKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: [],
  lines: ['mac/NAME'],
  label: (id) => `the MAC address on ${id}`,
  restart: { when: 'vm', label: describeAddress },
  format: ({ nics = [] }) => nics.flatMap((nic) => formatItem(`mac/${formatNicId(nic)}`, nic.mac)),
}

/** Not a line, but the reason for a restart: nothing starts or stops the DHCP client of a running container. */
export const dhcpKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: [],
  lines: ['dhcp/NAME'],
  restart: { when: 'lxc', label: describeAddress },
}

/** Only the view has these lines. See view.ts. */
export const nicAliasKind: GuestKeyKind = { labKeys: [], proxmoxKeys: [], lines: ['alias/NAME'] }

/** Whether a key of the guest's configuration is a NIC. */
export function isProxmoxNicKey(key: string): boolean {
  return /^net\d+$/.test(key)
}

/** Sorted by number, because a deployment manages the first NIC in each network. */
function listConfiguredNics(config: GuestLines) {
  return [...config.keys()]
    .filter(isProxmoxNicKey)
    .toSorted((a, b) => Number(a.slice('net'.length)) - Number(b.slice('net'.length)))
    .map((key) => {
      const value = config.get(key) ?? ''
      // A VM's NIC starts with "MODEL=MAC".
      const text = value.replace(/^(?!hwaddr|macaddr)([a-z0-9_-]+)(?:=(?:..:){5}..)?(?=,|$)/, 'model=$1')
      const ipConfig = config.get(key.replace('net', 'ipconfig'))
      return { key, value, text, nic: parsePvePropertyString(value), ipConfig }
    })
}

function viewNic(key: string, value: string, config: GuestLines): readonly GuestLine[] {
  const properties = parsePvePropertyString(value)
  const bridge = properties.get('bridge')
  const vlan = properties.get('tag')
  const onBridge = listConfiguredNics(config).filter(({ nic }) => nic.get('bridge') === bridge)
  const first = onBridge.find(({ nic }) => nic.get('tag') === vlan)
  if (bridge === undefined || first?.key !== key) return []
  // Only the NIC of a container has a name.
  const addresses = parsePvePropertyString(first.ipConfig ?? (properties.has('name') ? value : 'ip=dhcp'))
  const settings = ['gw', 'gw6', 'ip', 'ip6', 'mtu'].flatMap((name) => {
    const setting = (name === 'mtu' ? properties : addresses).get(name)
    return setting === undefined ? [] : [`${name}=${setting}`]
  })
  const mac = properties.get('hwaddr') ?? /^[a-z0-9_-]+=((?:..:){5}..)(?:,|$)/.exec(value)?.[1]
  const id = formatNicId({ bridge, vlan })
  const lines = [...viewSubOptions(`card/${id}`, first.text)]
  const addNic = (name: string) => {
    if (mac !== undefined) lines.push([`mac/${name}`, mac.toUpperCase()])
    lines.push([`card/${name}`, settings.join(',')])
  }
  addNic(id)
  if (onBridge[0] === first && onBridge.every(({ nic }) => nic.has('tag'))) {
    lines.push([`alias/${bridge}`, id])
    addNic(bridge)
  }
  return lines
}

const generatedMacPrefix = 'BC:24:11:'

/** Is not the kind's `read`, because only the import as a whole can tell the network of each NIC. */
export function readNics(
  config: Pick<GuestConfigReader, 'type' | 'values' | 'markUnmanaged'>,
): GuestImportFact['feet'] {
  return listConfiguredNics(config.values).map(({ key, value, text, nic, ipConfig = '' }) => {
    const addresses = config.type === 'lxc' ? nic : parsePvePropertyString(ipConfig)
    const ipValues = (...names: readonly string[]) => names.flatMap((name) => addresses.get(name) ?? [])
    // Proxmox VE does not know the address of a VM that configures its own network. Most installers default to DHCP.
    const byDhcp = addresses.get('ip') === 'dhcp' || (config.type === 'vm' && ipValues('ip', 'ip6').length === 0)
    const mac = /=((?:\w\w:){5}\w\w)(?:,|$)/.exec(value)?.[1]?.toUpperCase()
    const defaults = ['model=virtio', `name=${key.replace('net', 'eth')}`, 'host-tunnel=1']
    const all = readSubOptions(config, nicKind, key, text)
    const own = filterValues(all, (setting, name) => !defaults.includes(`${name}=${setting}`))
    const ip6 = ipValues('ip6').find((each) => !each.includes('/'))
    const options = { ...own, ...omitUndefined({ ip6, mtu: parseWholeNumber(nic.get('mtu')) }) }
    return {
      bridge: nic.get('bridge') ?? '',
      ...omitUndefined({ tag: nic.get('tag') }),
      addresses: ipValues('ip', 'ip6').filter((address) => address.includes('/')),
      gateways: ipValues('gw', 'gw6'),
      ...(byDhcp && { byDhcp }),
      ...omitEmptyValues({ options, mac: mac?.startsWith(generatedMacPrefix) === true ? undefined : mac }),
    }
  })
}
