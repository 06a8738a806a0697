/** A bootable disk image, written as a plain file: no loop device and no mount is involved. */
import { mkdir, open, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { execute } from './execute.ts'
import { consoleShellFiles } from './serial-console.ts'
import { debianSystem, type SystemKind } from './system.ts'

export interface DiskContents {
  /** Default: plain. */
  readonly system?: SystemKind
  /** Written on top of Debian's files, by absolute path. Scripts are executable, and files named `…_key` are private. */
  readonly files: Readonly<Record<string, string>>
  /** Folders to copy from this machine, keyed by their path on the disk. */
  readonly folders?: Readonly<Record<string, string>>
  /** systemd units to enable. */
  readonly units: readonly string[]
  /** The folder that is on the second partition, and the options of its line in /etc/fstab. */
  readonly dataMount: { readonly path: string; readonly options: string }
}

const mebibyte = 1024 * 1024
/** In MiB. GRUB's core image is in the gap before the first partition. */
const partitions = { root: { start: 1, size: 3071 }, data: { start: 3072, size: 1024 } }

/** Under emulation, norandmaps lets QEMU reuse translated code, so that processes start several times faster. */
const kernelOptions = 'console=ttyS0,115200 norandmaps mitigations=off init_on_alloc=0 audit=0'

const grubFiles = {
  // Used until a kernel package runs update-grub, which reads the next file.
  '/boot/grub/grub.cfg': `linux /vmlinuz root=LABEL=root ro ${kernelOptions}\ninitrd /initrd.img\nboot\n`,
  '/etc/default/grub.d/vm.cfg': `GRUB_TIMEOUT=0\nGRUB_CMDLINE_LINUX="${kernelOptions}"\n`,
}

/**
 * These generators are not needed in the VM and would slow down every `systemctl daemon-reload`. An empty file masks a
 * generator.
 */
const maskedGenerators = Object.fromEntries(
  ['debug', 'gpt-auto', 'hibernate-resume', 'rc-local', 'run', 'ssh', 'system-update', 'sysv', 'tpm2'].map((name) => [
    `/etc/systemd/system-generators/systemd-${name}-generator`,
    '',
  ]),
)

/** Writes a raw image of Debian 13 with GRUB to `path`. */
export async function createDisk(path: string, contents: DiskContents): Promise<void> {
  const { system = 'plain', files, folders = {}, units, dataMount } = contents
  const [root, data] = [`${path}.root`, `${path}.data`]
  try {
    await execute(['cp', '--archive', '--reflink=auto', await debianSystem(system), root])
    const fstab = `LABEL=root / ext4 defaults 0 1\nLABEL=data ${dataMount.path} ext4 ${dataMount.options} 0 2\n`
    await writeFiles(root, { '/etc/fstab': fstab, ...grubFiles, ...maskedGenerators, ...consoleShellFiles, ...files })
    for (const [to, from] of Object.entries(folders)) await execute(['cp', '--archive', from, join(root, to)])
    await execute(['chroot', root, 'systemctl', 'enable', 'console-shell.service', ...units])
    await writePartitionTable(path, [partitions.root, partitions.data])
    await installGrub(path, join(root, 'boot/grub/i386-pc'))
    await mkdir(join(root, dataMount.path), { recursive: true })
    await rename(join(root, dataMount.path), data)
    await mkdir(join(root, dataMount.path))
    await createFileSystem(path, 'root', root)
    await createFileSystem(path, 'data', data)
  } finally {
    for (const folder of [root, data]) await rm(folder, { recursive: true, force: true })
  }
}

/** Writes a raw image with one partition, which has the folder `system` with `files` on top, and can grow. */
export async function createRootDisk(path: string, system: string, files: DiskContents['files']): Promise<void> {
  const root = `${path}.root`
  try {
    await execute(['cp', '--archive', '--reflink=auto', system, root])
    await writeFiles(root, { '/etc/fstab': 'LABEL=root / ext4 x-systemd.growfs 0 1\n', ...grubFiles, ...files })

    await writePartitionTable(path, [partitions.root])
    await installGrub(path, join(root, 'boot/grub/i386-pc'))
    await createFileSystem(path, 'root', root)
  } finally {
    await rm(root, { recursive: true, force: true })
  }
}

/** Lists paths relative to `folder`. It replays the journal on a copy, so that the disk stays as a power cut has left it. */
export async function listRootFiles(path: string, folder: string): Promise<string[]> {
  const script = `scratch=$(mktemp -d "$1.XXXXXX"); trap 'rm -r "$scratch"' EXIT; cd "$scratch"; mkdir files
dd if="$1" of=root bs=1M skip=${partitions.root.start} count=${partitions.root.size} conv=sparse status=none
e2fsck -y -E journal_only root >&2; debugfs -R "rdump $2 files" root >&2
find files -mindepth 2 -type f | cut -d / -f 3-`
  return (await execute(['sh', '-ec', script, 'sh', path, folder])).split('\n').filter((line) => line !== '')
}

async function writeFiles(root: string, files: DiskContents['files']): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    const mode = path.endsWith('_key') ? 0o600 : text.startsWith('#!') ? 0o755 : 0o644
    await mkdir(dirname(join(root, path)), { recursive: true })
    // An absolute symbolic link in the copy would lead to a file of this machine.
    await rm(join(root, path), { force: true })
    await writeFile(join(root, path), text, { mode })
  }
}

async function writePartitionTable(path: string, table: readonly { start: number; size: number }[]): Promise<void> {
  await writeFile(path, '')
  await truncate(path, Math.max(...table.map(({ start, size }) => start + size)) * mebibyte)
  const lines = table.map(({ start, size }) => `start=${start}MiB, size=${size}MiB, type=linux\n`)
  await execute(['sfdisk', '--quiet', '--no-tell-kernel', path], `label: dos\n${lines.join('')}`)
}

/**
 * The first 440 bytes of the MBR are boot code. Unless it is patched, GRUB's boot code loads the core image from the
 * second sector.
 */
async function installGrub(path: string, grub: string): Promise<void> {
  const [boot, core] = [await readFile(join(grub, 'boot.img')), await readFile(join(grub, 'core.img'))]
  const disk = await open(path, 'r+')
  try {
    await disk.write(boot, 0, 440, 0)
    await disk.write(core, 0, core.length, 512)
  } finally {
    await disk.close()
  }
}

async function createFileSystem(path: string, label: keyof typeof partitions, folder: string): Promise<void> {
  const { start, size } = partitions[label]
  const extended = `offset=${start * mebibyte},nodiscard,assume_storage_prezeroed=1`
  await execute(['mke2fs', '-q', '-F', '-t', 'ext4', '-L', label, '-d', folder, '-E', extended, path, `${size}M`])
}
