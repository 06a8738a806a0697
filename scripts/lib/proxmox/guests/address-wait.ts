/** Makes a guest's daemons wait for its addresses at boot. */
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { requireCommandSuccess } from '../../hosts/command-runner.ts'
import type { Session } from '../../hosts/session.ts'
import waitScript from './wait-for-addresses.sh'

/** host-script/inspect.sh reports whether it exists. */
const scriptPath = '/etc/quorate/wait-for-addresses.sh'

/**
 * The unit is not ordered after the network's units, because those may have no time limit. It succeeds when its own has
 * passed, so a missing DHCP server only delays the boot.
 */
function formatUnit(target: string, wantedBy: string, seconds: number): string {
  return `# Written by quorate.
[Unit]
Description=Wait for the addresses before ${target}
DefaultDependencies=no
After=systemd-udev-trigger.service
Before=${target} shutdown.target
Conflicts=shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=-/usr/bin/timeout ${seconds} /bin/sh ${scriptPath}

[Install]
WantedBy=${wantedBy}
`
}

/** Many daemons wait only for network.target. So does sshd, which is why that wait is short. */
const units = {
  'quorate-wait-online.service': formatUnit('network-online.target', 'network-online.target', 90),
  'quorate-wait-network.service': formatUnit('network.target', 'multi-user.target', 15),
}

/**
 * Arguments: the script, then the name and the text of each unit. The script is written last, so that an interrupted
 * installation is repeated. A first boot may have enabled systemd-networkd-wait-online, which only times out in a guest that
 * does not use systemd-networkd.
 */
const installScript = `root=\${QUORATE_ROOT-}; script=$1; shift
[ -d "$root/run/systemd/system" ] || exit 0
umask 022; mkdir -p "$root/etc/quorate" "$root/etc/systemd/system"
while [ $# -gt 0 ]; do printf %s "$2" >"$root/etc/systemd/system/$1"; systemctl --no-reload enable "$1"; shift 2; done
unused=systemd-networkd-wait-online.service
if [ -L "$root/etc/systemd/system/network-online.target.wants/$unused" ] && ! grep -qs . "$root"/etc/systemd/network/*.network "$root"/run/systemd/network/*.network; then systemctl --no-reload disable $unused; fi
printf %s "$script" >"$root${scriptPath}.new"; sync -f "$root/etc"; mv "$root${scriptPath}.new" "$root${scriptPath}"`

/** Starts and restarts nothing. Does nothing in a guest without systemd. */
export async function installAddressWait(session: Session, guest: string): Promise<void> {
  const command = ['sh', '-ec', installScript, 'sh', waitScript.text, ...Object.entries(units).flat()]
  const result = await runChangingHostCommand(session, guest, command)
  requireCommandSuccess(guest, `making ${guest} wait for its addresses at boot`, result)
}
