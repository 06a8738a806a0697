/** A container template like Proxmox's debian-13-standard, built from Debian's packages. */
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { canonicalJson, sha256 } from '../../scripts/lib/bundle/canonical.ts'
import { resolveImageSources } from '../../scripts/lib/rehearsal/machines/image.ts'
import { runProcessOrThrow } from '../../scripts/lib/rehearsal/run-process.ts'

export interface ContainerTemplate {
  /** The root file system. It has no SSH host keys and no machine ID, so its first boot applies systemd's presets. */
  readonly folder: string
  /** The same files as a .tar.zst, for "pct create". */
  readonly archive: string
}

const cacheFolder = '/var/cache/quorate/templates'

/** See apt-patterns(7). */
const standardPackages =
  '?and(?or(?priority(required),?priority(important),?priority(standard)),?not(?exact-name(ifupdown)),?not(?exact-name(pciutils)))'

const customizeScript = `cd "$1"
rm -f etc/ssh/ssh_host_* etc/machine-id var/lib/dbus/machine-id
echo localhost >etc/hostname; : >etc/resolv.conf
chroot . systemctl --quiet mask sys-kernel-config.mount sys-kernel-debug.mount systemd-journald-audit.socket
mkdir -p etc/systemd/system-preset
echo 'disable systemd-networkd-wait-online.service' >etc/systemd/system-preset/00-template.preset`

const options = [
  '--quiet',
  '--variant=minbase',
  `--include=${standardPackages}`,
  '--include=ifupdown2,isc-dhcp-client,logrotate,postfix,ssh',
  '--skip=cleanup/apt/lists',
  ...['doc', 'man', 'locale', 'info'].map((what) => `--dpkgopt=path-exclude=/usr/share/${what}/*`),
  `--essential-hook=echo 'postfix postfix/main_mailer_type select Local only' | chroot "$1" debconf-set-selections`,
  `--customize-hook=set -e; ${customizeScript}`,
]

/** `$1` is the folder, and the rest is the command that builds it. The archive appears last. */
const buildScript = `folder=$1; shift
test ! -e "$folder.tar.zst" || exit 0
rm -rf -- "$folder"
unshare --mount "$@"
rm -f "$folder/etc/machine-id"
tar --create --zstd --numeric-owner --xattrs --exclude='./dev/*' --file "$folder.partial" --directory "$folder" .
mv "$folder.partial" "$folder.tar.zst"`

/**
 * The template has no updates since the last point release, so it is older than `ensureDebianArchive`. The first call
 * downloads the packages, so it must run outside the test's network namespace.
 */
export async function ensureContainerTemplate(): Promise<ContainerTemplate> {
  const { suite, sources } = await resolveImageSources(13)
  const withoutUpdates = [
    `--setup-hook=printf 'Package: *\\nPin: release n=${suite}-*\\nPin-Priority: -1\\n' >"$1/etc/apt/preferences"`,
    '--customize-hook=rm "$1/etc/apt/preferences"',
  ]
  const command = ['mmdebstrap', ...options, ...withoutUpdates, suite]
  const folder = join(cacheFolder, sha256(canonicalJson([process.arch, command])).slice(0, 16))
  const archive = `${folder}.tar.zst`
  if (!existsSync(archive)) {
    await mkdir(cacheFolder, { recursive: true })
    const buildOnce = ['flock', `${folder}.lock`, 'sh', '-ec', buildScript, 'sh', folder]
    await runProcessOrThrow([...buildOnce, ...command, folder, ...sources])
  }
  return { folder, archive }
}
