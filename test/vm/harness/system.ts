/** The files of a bootable Debian 13, installed from Debian's packages and cached under a hash of the recipe. */
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { canonicalJson, sha256 } from '../../../scripts/lib/bundle/canonical.ts'
import { resolveImageSources } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { execute } from './execute.ts'

const cache = '/var/cache/quorate/vm'

const packages = [
  ['linux-image-amd64', 'initramfs-tools', 'zstd', 'grub-pc-bin', 'grub2-common', 'e2fsprogs', 'kmod'],
  ['systemd', 'systemd-sysv', 'udev', 'dbus', 'procps'],
  ['ifupdown2', 'iproute2', 'nftables', 'openssh-server'],
  ['ca-certificates', 'conntrack', 'wireguard-tools'],
].flat()

/**
 * grub-install needs a block device, whereas grub-mkimage only writes a file, which installGrub copies to the start of
 * the disk.
 */
export const grubRecipe = [
  '--customize-hook=mkdir -p "$1"/boot/grub && cp -r "$1"/usr/lib/grub/i386-pc "$1"/boot/grub/',
  '--customize-hook=chroot "$1" grub-mkimage -O i386-pc -o /boot/grub/i386-pc/core.img -p "(hd0,msdos1)/boot/grub" biosdisk part_msdos ext2',
]

const plainRecipe = [
  '--variant=minbase',
  '--architectures=amd64',
  `--include=${packages.join(',')}`,
  ...['doc', 'man', 'locale', 'info'].map((folder) => `--dpkgopt=path-exclude=/usr/share/${folder}/*`),
  // An emulated processor needs many seconds to load and unpack an initramfs with all drivers.
  '--essential-hook=mkdir -p "$1"/etc/initramfs-tools/conf.d && echo MODULES=list >"$1"/etc/initramfs-tools/conf.d/modules',
  String.raw`--customize-hook=printf '%s\n' virtio_pci virtio_blk virtio_net ext4 >>"$1"/etc/initramfs-tools/modules`,
  '--customize-hook=chroot "$1" update-initramfs -u',
  ...grubRecipe,
  '--customize-hook=rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/resolv.conf',
]

/** zfs-dkms builds its module while it is installed, which takes about a quarter of an hour. */
const storageRecipe = [
  '--include=linux-headers-amd64,zfs-dkms,zfsutils-linux,lvm2,thin-provisioning-tools,acl,python3',
  String.raw`--setup-hook=find "$1"/etc/apt -type f -exec sed -i -E '/^(deb |Components:)/s/ main\b/& contrib/' {} +`,
  // The packages try to load the module, which would succeed on a machine that runs the same kernel.
  String.raw`--setup-hook=mkdir -p "$1"/etc/modprobe.d && printf 'install %s /bin/false\n' spl zfs >"$1"/etc/modprobe.d/no-zfs.conf`,
  '--customize-hook=rm -rf "$1"/etc/modprobe.d/no-zfs.conf "$1"/usr/src "$1"/usr/lib/gcc "$1"/usr/libexec/gcc',
]

const additionalRecipes = {
  plain: [],
  lvm: ['--include=lvm2,thin-provisioning-tools,attr'],
  storage: storageRecipe,
}

/** `storage` has OpenZFS and LVM. */
export type SystemKind = keyof typeof additionalRecipes

export function debianSystem(kind: SystemKind): Promise<string> {
  return installSystem([...plainRecipe, ...additionalRecipes[kind]])
}

/** Returns the folder of the system, which must not be changed. The first call installs it, in a few minutes. */
export async function installSystem(recipe: readonly string[]): Promise<string> {
  const { suite, sources } = await resolveImageSources(13)
  const system = join(cache, sha256(canonicalJson({ suite, recipe })).slice(0, 16))
  if (existsSync(system)) return system
  await mkdir(cache, { recursive: true })
  const staging = await mkdtemp(join(cache, '.staging-'))
  try {
    await execute(['mmdebstrap', '--quiet', ...recipe, suite, join(staging, 'root'), ...sources])
    // Another run may have installed the same system meanwhile.
    if (!existsSync(system)) await rename(join(staging, 'root'), system)
  } finally {
    // mmdebstrap mounts /dev, /proc and /sys in the staging folder, and leaves them mounted if it is killed.
    await execute(['rm', '-rf', '--one-file-system', staging])
  }
  return system
}
