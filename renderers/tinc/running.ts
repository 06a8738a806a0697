/** The VPNs of tinc that running hosts are in. */
import type { RunningHost, Spot } from '../renderer.ts'
import { valuesOf, variablesIn, type Variable } from '../shared/formats/tinc-conf.ts'

export interface RunningVpn {
  readonly host: string
  readonly network: string
  /** What tinc calls the host there. */
  readonly name: string
  /** tinc.conf */
  readonly conf: readonly Variable[]
  /** The texts of hosts/, by name. */
  readonly peers: Readonly<Record<string, string>>
  /** A place in a file of the VPN: spot('tinc.conf', 3). */
  spot(file: string, line: number): Spot
}

/** Those that a lab can have: their names are names of networks, and they start at boot, as far as the host says what does. */
export function vpnsOn(host: RunningHost): readonly RunningVpn[] {
  return foldersOn(host).filter((vpn) => whyNot(host, vpn) === null)
}

/** Why a VPN is left out; null where it is not. */
export function whyNot(
  { enabled }: RunningHost,
  { network, conf }: Pick<RunningVpn, 'network' | 'conf'>,
): string | null {
  if (!/^[a-z][a-z0-9_-]{0,31}$/.test(network)) return `"${network}" cannot be the name of a network in a lab`
  const mode = valuesOf(conf, 'Mode')[0]?.toLowerCase() ?? 'router'
  if (mode !== 'switch' && mode !== 'router')
    return `the VPN "${network}" is a ${mode}, and those of a lab are switches or routers: it was left out`
  const units = enabled.filter((unit) => unit.startsWith('tinc@'))
  if (units.length === 0 || units.includes(`tinc@${network}.service`)) return null
  return `tinc@${network}.service does not start at boot, so the VPN was left out`
}

export function foldersOn({ name: host, files }: RunningHost): readonly RunningVpn[] {
  return Object.entries(files).flatMap(([path, { text }]) => {
    const [, top = '', network = ''] = /^(\/etc\/tinc\/([^/]+)\/)tinc\.conf$/.exec(path) ?? []
    if (network === '') return []
    const conf = variablesIn(text)
    const peers = Object.entries(files).filter(([file]) => file.startsWith(`${top}hosts/`))
    return [
      {
        host,
        network,
        name: valuesOf(conf, 'Name')[0] ?? '',
        conf,
        peers: Object.fromEntries(peers.map(([file, peer]) => [file.slice(`${top}hosts/`.length), peer.text])),
        spot: (file: string, line: number) => ({ host, path: `${top}${file}`, line }),
      },
    ]
  })
}
