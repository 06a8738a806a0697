/** Reads the tinc VPNs that are configured on running hosts. */
import type { RunningHost, HostFileLocation } from '../renderer.ts'
import { tincVariableValues, parseTincVariables, type TincConfigVariable } from '../shared/formats/parse-tinc-conf.ts'

export interface TincVpnFoundOnHost {
  readonly host: string
  readonly network: string
  /** The host's tinc name in this VPN. */
  readonly name: string
  /** The variables in tinc.conf. */
  readonly conf: readonly TincConfigVariable[]
  /** The contents of the files in hosts/, by file name. */
  readonly peers: Readonly<Record<string, string>>
  /** Returns a location in one of the VPN's files, for example location('tinc.conf', 3). */
  location(file: string, line: number): HostFileLocation
}

/**
 * Returns the VPNs that can be imported into a lab. A VPN needs a valid network name. If the host reports its enabled
 * units, the VPN must also be enabled at boot.
 */
export function importableTincVpns(host: RunningHost): readonly TincVpnFoundOnHost[] {
  return readTincVpnsFromHost(host).filter((vpn) => tincVpnImportSkipReason(host, vpn) === null)
}

/** Returns why a VPN cannot be imported, or null if it can. */
export function tincVpnImportSkipReason(
  { enabled }: RunningHost,
  { network, conf }: Pick<TincVpnFoundOnHost, 'network' | 'conf'>,
): string | null {
  if (!/^[a-z][a-z0-9_-]{0,31}$/.test(network))
    return `the VPN "${network}" was not imported, because its name is not a valid network name`
  const mode = tincVariableValues(conf, 'Mode')[0]?.toLowerCase() ?? 'router'
  if (mode !== 'switch' && mode !== 'router')
    return `the VPN "${network}" was not imported, because it is in ${mode} mode and quorate supports only switch and router mode`
  const units = enabled.filter((unit) => unit.startsWith('tinc@'))
  if (units.length === 0 || units.includes(`tinc@${network}.service`)) return null
  return `the VPN "${network}" was not imported, because tinc@${network}.service does not start at boot`
}

export function readTincVpnsFromHost({ name: host, files }: RunningHost): readonly TincVpnFoundOnHost[] {
  return Object.entries(files).flatMap(([path, { text }]) => {
    const [, directory = '', network = ''] = /^(\/etc\/tinc\/([^/]+)\/)tinc\.conf$/.exec(path) ?? []
    if (network === '') return []
    const conf = parseTincVariables(text)
    const peers = Object.entries(files).filter(([file]) => file.startsWith(`${directory}hosts/`))
    return [
      {
        host,
        network,
        name: tincVariableValues(conf, 'Name')[0] ?? '',
        conf,
        peers: Object.fromEntries(peers.map(([file, peer]) => [file.slice(`${directory}hosts/`.length), peer.text])),
        location: (file: string, line: number) => ({ host, path: `${directory}${file}`, line }),
      },
    ]
  })
}
