/** What a migration can copy to another storage. Based on pve-storage 9.1.7 (volume_transfer_formats in Storage.pm). */

const typesWithFiles = ['dir', 'btrfs', 'nfs', 'cifs', 'cephfs']

/**
 * For a volume that no running VM has attached. ZFS sends and receives only its own stream, and qcow2 is not converted.
 * QEMU copies the disks of a running VM itself, between any storages.
 */
export function canCopyVolumeOffline(fromType: string, toType: string, volume = ''): boolean {
  if ((fromType === 'zfspool') !== (toType === 'zfspool')) return false
  return !/\.(?:qcow2|vmdk)$/.test(volume) || typesWithFiles.includes(toType)
}
