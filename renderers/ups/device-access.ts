/** Gives the driver, which runs as the user nut, access to the UPS's USB device or serial port. */
import type { UpsServerSettings } from './settings.ts'

export interface DeviceAccess {
  /** For the [Service] section of the driver's unit. */
  readonly unitLines: readonly string[]
  /** For the driver's command line in that unit. They must precede -a, which reads ups.conf. */
  readonly driverArgs?: readonly string[]
  /** The options of ups.conf, including the lab's own. */
  readonly options: UpsServerSettings['options']
}

export function grantDeviceAccess(server: UpsServerSettings): DeviceAccess {
  const { driver, port, options } = server
  if (usesUsb(server)) return { unitLines: formatUdevTrigger(server), options }
  const isSerial = port.startsWith('/dev/') && driver !== 'dummy-ups'
  if (!isSerial || readOption(server, 'user') !== undefined) return { unitLines: [], options }
  // A driver that starts as root drops the unit's groups when it becomes nut, so the unit starts it as nut.
  // "user" is for NUT's shutdown hook, which opens the port outside this unit to switch the UPS off. Without -u, the
  // unit's driver would also log that upsd may be unable to use its socket (2.8.1).
  return {
    unitLines: ['User=nut', 'SupplementaryGroups=dialout'],
    driverArgs: ['-u', 'nut'],
    options: [...options, { name: 'user', value: 'root' }],
  }
}

/** The drivers with "usb" in their name ignore the port. Two others can use either kind of cable. */
function usesUsb(server: UpsServerSettings): boolean {
  const { driver, port } = server
  if (!['nutdrv_qx', 'apc_modbus'].includes(driver)) return driver.includes('usb')
  return port === 'auto' || readOption(server, 'vendorid') !== undefined
}

/**
 * On Debian 13, installing nut-server does not apply its udev rules to a UPS that is already plugged in. Only a device
 * that those rules list, and that lacks their group, gets an event. So a failed attempt is repeated with the next start
 * of the driver, and nothing is triggered after a reboot.
 */
function formatUdevTrigger(server: UpsServerSettings): readonly string[] {
  // NUT also accepts a regular expression and upper case, but sysfs has four digits in lower case.
  const ids = Object.entries({ idVendor: 'vendorid', idProduct: 'productid' }).flatMap(([attribute, option]) => {
    const id = readOption(server, option)?.toLowerCase() ?? ''
    return /^[\da-f]{4}$/.test(id) ? [`--attr-match=${attribute}=${id}`] : []
  })
  const filter = ['--subsystem-match=usb', '--property-match=DEVTYPE=usb_device', ...ids].join(' ')
  // systemd turns $$ into $, and %% into %.
  const script = [
    `for d in $$(udevadm trigger --dry-run --verbose ${filter}); do`,
    'grep -q "idVendor.==.$$(cat $$d/idVendor).*idProduct.==.$$(cat $$d/idProduct)" /lib/udev/rules.d/*-nut-usbups.rules &&',
    '[ "$$(stat -c %%G "$$(udevadm info --root --query=name $$d)")" != nut ] || continue;',
    'udevadm control --reload; udevadm trigger --action=change --settle $$d; done',
  ].join(' ')
  return [
    "# Applies NUT's udev rules to a UPS that was plugged in before they were installed.",
    `ExecStartPre=-/usr/bin/timeout 10 /bin/sh -c '${script}'`,
  ]
}

/** NUT ignores the case of an option's name. */
function readOption({ options }: UpsServerSettings, wanted: string): string | undefined {
  return options.find(({ name }) => name.toLowerCase() === wanted)?.value ?? undefined
}
