/** What a gateway needs before ZeroTier can run. Debian does not package it. */
import {
  hostLabPath,
  isServiceHost,
  serviceDefinition,
  type Host,
  type Lab,
  type PartPrerequisites,
} from '../renderer.ts'
import type { Reporter } from '../shared/model/findings.ts'

const program = '/usr/sbin/zerotier-one'
const tunDevice = '/dev/net/tun'

export type ZerotierInstallation = {
  /** The VMID if the host is a Proxmox VE container, otherwise null. */
  readonly container: number | null
  /** Set if a deployment installs the vendor's package. */
  readonly isPackaged?: true
}

export function zerotierPrerequisites({ container, isPackaged }: ZerotierInstallation): PartPrerequisites {
  const packages = { nftables: '/usr/sbin/nft' }
  const byHand: Record<string, string> = {}
  if (isPackaged !== true)
    byHand[program] =
      'add ZeroTier\'s apt source and "packages: install" to the lab (docs/guides/zerotier.md), or on the host: curl -s https://install.zerotier.com | bash'
  if (container !== null)
    byHand[tunDevice] =
      `on its node: pct set ${container} --dev0 ${tunDevice},mode=0666 (with another number if dev0 is in use), and restart it`
  if (isPackaged !== true) return { packages, directories: [], byHand }

  return {
    packages: { 'zerotier-one': program, ...packages },
    directories: [],
    hasVendorProgram: true,
    ...(container !== null && { byHand }),
  }
}

type OwnFilesItem = {
  readonly hosts: readonly string[]
  readonly files?: readonly (string | { readonly path: string })[]
}

/** Whether the lab installs packages, and gives the host an apt source that has "zerotier" in its name or text. */
export function canInstallZerotier(lab: Lab, host: Host): boolean {
  if (lab.packages !== 'install') return false

  const items = Object.values(serviceDefinition<Record<string, OwnFilesItem>>(lab, 'custom') ?? {})
  const sources = items
    .filter(({ hosts }) => isServiceHost(host, hosts))
    .flatMap(({ files = [] }) => files.map((file) => (typeof file === 'string' ? file : file.path)))
    .filter((path) => path.startsWith('/etc/apt/sources.list'))
  const isVendorSource = (path: string) =>
    Object.entries(lab.files).some(([name, text]) => name.includes(path) && /zerotier/i.test(`${path} ${text}`))
  return sources.some(isVendorSource)
}

/** The daemon opens the device as its own user, and Proxmox VE gives it to root with mode 0660 by default. */
export function checkTunDevice(report: Reporter, host: Host): void {
  const device = host.guest?.create?.devices?.[tunDevice]
  if (device === undefined) return
  const { uid = 0, gid = 0, mode = '0660' } = device
  if (uid !== 0 || gid !== 0 || /[67]$/.test(mode)) return

  const message = `ZeroTier on ${host.name} cannot open ${tunDevice} with mode ${mode}, because it does not run as root`
  report
    .about(hostLabPath(host, 'create', 'devices', tunDevice))
    .acceptableKeyError('zerotier-tun-mode', message, `write  ${tunDevice}: { mode: "0666" }`)
}
