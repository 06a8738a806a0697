/** Finds the files and units of a step whose change takes effect only at the next boot. */
import { nftablesMainPath } from '../access-paths.ts'
import type { ChangedFile, NextBootChange, PartActivation } from '../model/rollback.ts'
import { unique } from '../collections.ts'
import { accessProvidedByUnit, isEssentialUnit } from './essential-units.ts'
import { findRootParameter, kernelCommandLinePath } from './kernel-command-line.ts'
import { listSystemctlCalls, unitOfFile, type SystemctlCall } from './systemctl-calls.ts'

interface BootFileKind {
  readonly path: RegExp
  /** Matches a command or a restarted unit that applies the file at once. Absent if only a boot applies all of it. */
  readonly loadedBy?: RegExp
  /** The command without which not even the next boot uses the file. */
  readonly installedBy?: { readonly pattern: RegExp; readonly argv: string }
}

const bootFileKinds: readonly BootFileKind[] = [
  { path: /^\/etc\/(?:fstab|crypttab|veritytab|integritytab)$/ },
  {
    path: /^\/etc\/kernel\/cmdline$/,
    installedBy: { pattern: /boot-tool refresh|kernel-install|update-initramfs/, argv: 'proxmox-boot-tool, refresh' },
  },
  {
    path: /^\/etc\/(?:default\/grub(?:$|\.d\/)|grub\.d\/)/,
    installedBy: { pattern: /update-grub|grub-mkconfig|boot-tool refresh/, argv: 'update-grub' },
  },
  {
    path: /^\/etc\/(?:initramfs-tools|cryptsetup-initramfs|dropbear[/-]initramfs)\//,
    installedBy: { pattern: /update-initramfs/, argv: 'update-initramfs, -u, -k, all' },
  },
  {
    path: /^\/(?:boot\/|etc\/(?:kernel\/|dracut\.conf|mdadm\/|lvm\/lvm(?:local)?\.conf$|default\/zfs$|zfs\/vdev_id\.conf$))/,
  },
  { path: /^\/etc\/(?:modprobe\.d\/|systemd\/network\/[^/]+\.link(?:$|\.d\/)|rc\.local$)/ },
  { path: /^\/etc\/modules(?:$|-load\.d\/)/, loadedBy: /systemd-modules-load|\bkmod\b|modprobe/ },
  { path: /^\/etc\/udev\//, loadedBy: /udevadm trigger|systemd-udev-trigger/ },
  { path: /^\/etc\/systemd\/system\.conf(?:$|\.d\/)/, loadedBy: /daemon-reexec/ },
  { path: /^\/etc\/hostname$/, loadedBy: /\bhostname/ },
  { path: /^\/etc\/sysctl(?:\.conf$|\.d\/)/, loadedBy: /sysctl|procps/ },
  { path: /^\/etc\/tmpfiles\.d\//, loadedBy: /tmpfiles/ },
  { path: /^\/etc\/(?:network\/interfaces(?:$|\.d\/)|default\/networking$)/, loadedBy: /ifreload|ifup|networking/ },
  { path: /^\/etc\/systemd\/network\//, loadedBy: /networkctl|systemd-networkd/ },
  { path: /^\/etc\/netplan\//, loadedBy: /netplan apply/ },
  { path: /^\/etc\/NetworkManager\/(?!dispatcher)/, loadedBy: /nmcli|NetworkManager/ },
  { path: /^\/etc\/nftables(?:\.conf$|(?:\.conf)?\.d\/|\/)/, loadedBy: /\bnft\b|nftables/ },
  { path: /^\/etc\/default\/ssh$/, loadedBy: /start ssh\.service/ },
  { path: /^\/etc\/iptables\//, loadedBy: /ip6?tables|netfilter-persistent/ },
]

export function findNextBootChanges({ files, acts }: PartActivation): readonly NextBootChange[] {
  const calls = listSystemctlCalls(acts)
  const loaders = describeLoaders(acts)
  return [
    ...files.filter(({ stays }) => stays !== true).flatMap((file) => describeFile(file, calls, loaders) ?? []),
    ...unique(calls.map(({ unit }) => unit)).flatMap((unit) => describeUnit(unit, calls) ?? []),
  ]
}

/** Whether an action could apply the file before the next boot, but none of these does. */
export function isFileLeftUnloaded(path: string, acts: PartActivation['acts']): boolean {
  return bootFileKinds.find((kind) => kind.path.test(path))?.loadedBy?.test(describeLoaders(acts)) === false
}

/** The commands and units that may load a file, one per line. "start" leaves a running unit alone. */
function describeLoaders(acts: PartActivation['acts']): string {
  const commands = acts.flatMap((act) => ('run' in act ? [act.run.join(' ')] : []))
  const calls = listSystemctlCalls(acts)
  const isStopped = (unit: string) => calls.some((call) => call.verb === 'stop' && call.unit === unit)
  return [
    ...commands.map((command) => command.replaceAll(/(?:systemctl (?!daemon-)|nft (?:-c|--check|list))[^;&|\n]*/g, '')),
    ...calls
      .filter(({ verb, unit }) => /restart|reload/.test(verb) || (verb === 'start' && isStopped(unit)))
      .map(({ verb, unit }) => `${verb} ${unit}`),
  ].join('\n')
}

function describeFile(file: ChangedFile, calls: readonly SystemctlCall[], loaders: string): NextBootChange | null {
  const what = `${{ new: 'Adding', changed: 'Changing', removed: 'Removing' }[file.kind]} ${file.path}`
  const change = { subject: file.path, what }
  const unit = unitOfFile(file.path)
  if (unit !== null) return isEssentialUnit(unit) && !isUnitFileApplied(file, unit, calls) ? change : null
  // The vendor's folders have the same meaning as those in /etc.
  const path = file.path.replace(/^\/(?:usr\/(?:local\/)?)?lib\//, '/etc/')
  const kind = bootFileKinds.find((candidate) => candidate.path.test(path))
  if (kind === undefined || (kind.loadedBy?.test(loaders) === true && !outlastsReload(file))) return null
  if (path === kernelCommandLinePath && findRootParameter(file.text()) === null)
    return { ...change, note: "The file has no root=, so the deployment is refused if a host's current file has one." }
  if (path === nftablesMainPath) {
    const note =
      file.kind === 'removed'
        ? "Disable nftables.service too, because it fails without this file, and the package's version flushes all rules."
        : 'The boot loads it only if nftables.service is enabled. "quorate check" prints the onChange line that loads it at once.'
    return { ...change, note }
  }
  if (kind.installedBy === undefined || kind.installedBy.pattern.test(loaders)) return change
  const note = `The boot uses it only after a command such as "onChange: [{ run: [${kind.installedBy.argv}] }]".`
  return { ...change, note }
}

/** A reload neither resets a kernel variable, nor unloads a module, nor renames a NIC that is in use. */
function outlastsReload(file: ChangedFile): boolean {
  if (file.kind === 'removed') return /\/(?:sysctl|modules|udev)/.test(file.path)
  return file.path.includes('/udev/') && /\bNAME:?=(?!=)/.test(file.text())
}

/** "start" and "reload" do not apply the new settings to a unit that is already running. */
function isUnitFileApplied({ path, kind }: ChangedFile, unit: string, calls: readonly SystemctlCall[]): boolean {
  const isNewUnit = kind === 'new' && !path.endsWith('.conf') && accessProvidedByUnit(unit) === null
  const verbs = ['restart', 'try-restart', 'stop', ...(isNewUnit ? ['start'] : [])]
  return calls.some((call) => [call.unit, call.unit.replace(/@.*\./, '@.')].includes(unit) && verbs.includes(call.verb))
}

function describeUnit(unit: string, calls: readonly SystemctlCall[]): NextBootChange | null {
  const verbs = calls.filter((call) => call.unit === unit).map(({ verb }) => verb)
  const last = verbs.findLast((verb) => ['enable', 'disable', 'mask'].includes(verb))
  if (last === undefined) return null
  if (last === 'enable')
    return verbs.some((verb) => /start|reload/.test(verb)) ? null : { subject: unit, what: `Enabling ${unit}` }
  const change = { subject: unit, what: `${last === 'mask' ? 'Masking' : 'Disabling'} ${unit}` }
  const provided = accessProvidedByUnit(unit)
  if (provided === null) return verbs.includes('stop') ? null : change
  // Addresses and sessions may outlive a stopped unit, so stopping it proves nothing.
  return { ...change, note: `The deployment is refused as a lockout unless another enabled unit provides ${provided}.` }
}
