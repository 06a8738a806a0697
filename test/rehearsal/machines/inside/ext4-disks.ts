/** Disks for a rehearsal host that behave like a server's: they fill up block by block, and writing to them takes time. */
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'

/** The file is deleted at once, so its space is free again when the test's mount namespace ends. */
const script = `disk=$(mktemp -p /var/tmp quorate-disk.XXXXXX); trap 'rm "$disk"' EXIT
mkdir -p "$1"; truncate -s "$2M" "$disk"; mke2fs -q -t ext4 -T default -d "$1" "$disk"
mount -o loop "$disk" "$1"; losetup --direct-io=on "$(losetup --noheadings --output NAME --associated "$disk")"`

/** Moves the folder's files to a new ext4 file system, which is mounted in its place. The host must be off. */
export async function mountExt4Disk(folder: string, mebibytes: number): Promise<void> {
  await runProcessOrThrow(['sh', '-ec', script, 'sh', folder, String(mebibytes)])
}
