/**
 * The checks for staged files that the next boot reads. They follow from the paths that a step writes, so hosts do not
 * store them, and a file that does not change is not checked.
 *
 * The scripts print "SEVERITY: PROBLEM", optionally followed by a tab and details that are not compared with the live
 * files. The severity is "error", "warning", or "missing" for an absent device, program or unit that the boot needs.
 */
import type { HostAction, Probe } from '../../../../../renderers/renderer.ts'
import { accessProviderUnits, isEssentialUnit } from '../../../../../renderers/shared/boot/essential-units.ts'
import { isGrubDefaultsPath } from '../../../../../renderers/shared/boot/kernel-command-line.ts'
import { unitOfFile } from '../../../../../renderers/shared/boot/systemctl-calls.ts'
import { findFileInHostBundle } from '../../../bundle/compare.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import type { HostWrite } from '../../../rollout/rollout.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import verifyMounts from './verify-mounts.sh'
import verifyUnits from './verify-units.sh'

const comparative = { exit: [0], withinSeconds: 0, complaints: String.raw`^((?:error|missing|warning): [^\t\n]*).*` }

export function listBootChecks(target: LabRendering, { host, changes }: HostWrite): readonly Probe[] {
  const paths = changes.filter(({ stays }) => stays !== true).map(({ path }) => path)
  const tables = paths.filter((path) => path === '/etc/fstab' || path === '/etc/crypttab')
  // The units and drop-ins of built-in services are all named after quorate, and are booted in its own tests.
  const unitFiles = paths.filter((path) => unitOfFile(path) !== null && !/\/quorate[^/]*$/.test(path))
  const written = changes.filter(({ kind }) => kind !== 'removed').map(({ path }) => path)
  return [
    ...tables.map((path) => ({
      ...comparative,
      title: `findmnt --verify accepts ${path}`,
      run: ['sh', '-c', verifyMounts.text, 'sh', path],
      warnings: warningPattern(target, host, [path]),
    })),
    ...(unitFiles.length === 0 ? [] : [{ ...unitCheck(unitFiles), warnings: warningPattern(target, host, unitFiles) }]),
    ...written.filter(isGrubDefaultsPath).map(shellSyntaxCheck),
  ]
}

/** SSH and the network are always included, because they may depend on a unit that is changed or removed. */
function unitCheck(paths: readonly string[]): Probe {
  const units = unique(paths.flatMap((path) => unitOfFile(path) ?? []))
  const essential = new Set([...units.filter(isEssentialUnit), ...Object.values(accessProviderUnits).flat()])
  const others = units.filter((unit) => !essential.has(unit))
  return {
    ...comparative,
    title: `systemd-analyze verify accepts ${units.join(', ')}`,
    run: ['sh', '-c', verifyUnits.text, 'sh', '/etc/systemd/system', [...essential].join(' '), others.join(' ')],
  }
}

function shellSyntaxCheck(path: string): Probe {
  return {
    ...comparative,
    title: `${path} has valid shell syntax`,
    run: ['sh', '-c', 'sh -n "${QUORATE_ROOT-}$1"', 'sh', path],
    complaints: String.raw`\d+: ([Ss]yntax error.*)`,
  }
}

/** Something that is missing before the step is only a warning if it may exist by the next boot. */
function warningPattern({ hosts, isRehearsal }: LabRendering, host: string, paths: readonly string[]): string {
  const actions = paths.flatMap((path) => findFileInHostBundle(hosts[host], path)?.file.onChange.acts ?? [])
  if (isRehearsal === true || actions.some(mayCreateDevices)) return '^(?:warning|missing): '
  const labPaths = (hosts[host]?.parts ?? []).flatMap(({ files }) => files.map(({ path }) => path))
  const supplied = labPaths.flatMap((path) => {
    const unit = path.endsWith('.conf') ? null : unitOfFile(path)
    if (path === '/etc/fstab') return [String.raw`Unit \S+\.mount not found`]
    if (path === '/etc/crypttab') return [String.raw`/dev/mapper/\S+ does not exist`]
    if (unit !== null) return [`Unit ${escapeName(unit).replace('@[.]', String.raw`@\S+[.]`)} not found`]
    return [`Command ${escapeName(path)} is not executable: No such`]
  })
  return ['^warning: ', ...supplied].join('|')
}

function mayCreateDevices(action: HostAction): boolean {
  const harmless = /(?:^|\/)(?:systemctl|mount|mkdir|swapon|true|update-initramfs|update-grub|proxmox-boot-tool)$/
  return 'run' in action && !harmless.test(action.run[0] ?? '')
}

/** Paths of managed files contain no other special characters. */
function escapeName(name: string): string {
  return name.replaceAll(/[.+]/g, '[$&]')
}
