/**
 * A file system that is mounted as late as possible: only when systemd has nothing else left to do. Every unit that is not ordered after the mount has
 * then finished, so a missing dependency shows in every boot, on fast and slow machines alike.
 */
import type { DiskContents } from './disk.ts'

const unit = `[Unit]
Description=A disk that appears late
DefaultDependencies=no

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/wait-for-other-jobs
`

/** The retry limit covers a job that waits for the mount without declaring that to systemd. */
const script = `#!/bin/sh
idle=0
for try in $(seq 60); do
  sleep 2
  jobs=$(systemctl list-jobs --no-legend --full) || continue
  if echo "$jobs" | grep -v late-disk.service | grep -qw running; then idle=0; else idle=$((idle + 1)); fi
  [ "$idle" -lt 2 ] || exit 0
done
`

/** An emulated processor can need more than systemd's 90 s before udev has found any disk. */
const options = 'defaults,x-systemd.requires=late-disk.service,x-systemd.device-timeout=10min'

export function lateMount(path: string): Pick<DiskContents, 'files' | 'dataMount'> {
  return {
    files: { '/etc/systemd/system/late-disk.service': unit, '/usr/local/sbin/wait-for-other-jobs': script },
    dataMount: { path, options },
  }
}
