/** Gives the driver, which runs as the user nut, access to the UPS's USB device or serial port. */
import type { UpsServerSettings } from './settings.ts'

export interface DeviceAccess {
  /** For the [Service] section of the driver's unit. */
  readonly unitLines: readonly string[]
  /** The options of ups.conf, including the lab's own. */
  readonly options: UpsServerSettings['options']
}

export function grantDeviceAccess(server: UpsServerSettings): DeviceAccess {
  const { driver, port, options } = server
  if (usesUsb(server)) return { unitLines: formatUdevTrigger(server), options }
  const isSerial = port.startsWith('/dev/') && driver !== 'dummy-ups'
  if (!isSerial || readOption(server, 'user') !== undefined) return { unitLines: [], options }
  // A driver that starts as root drops the unit's groups when it becomes nut, and one that starts as nut ignores "user".
  // So "user" affects only NUT's shutdown hook, which opens the port outside this unit to switch the UPS off.
  return {
    unitLines: ['User=nut', 'SupplementaryGroups=dialout'],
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
 * On Debian 13, installing nut-server does not apply its udev rules to a UPS that is already plugged in. The marker
 * prevents a trigger every five seconds while the UPS is unplugged. Device class 09 is a hub.
 */
function formatUdevTrigger(server: UpsServerSettings): readonly string[] {
  // NUT also accepts a regular expression and upper case, but sysfs has four digits in lower case.
  const ids = Object.entries({ idVendor: 'vendorid', idProduct: 'productid' }).flatMap(([attribute, option]) => {
    const id = readOption(server, option)?.toLowerCase() ?? ''
    return /^[\da-f]{4}$/.test(id) ? [{ attribute, id }] : []
  })
  const marker = ['/run/nut/quorate-udev', ...ids.map(({ id }) => id)].join('-')
  const trigger = [
    'udevadm trigger --action=change --subsystem-match=usb --property-match=DEVTYPE=usb_device',
    '--attr-nomatch=bDeviceClass=09',
    ...ids.map(({ attribute, id }) => `--attr-match=${attribute}=${id}`),
    '--settle',
  ].join(' ')
  return [
    "# Applies NUT's udev rules, once per boot, to a UPS that was plugged in before they were installed.",
    `ExecStartPre=-/usr/bin/timeout 10 /bin/sh -c 'mkdir ${marker} 2>/dev/null || exit 0; udevadm control --reload; ${trigger}'`,
  ]
}

/** NUT ignores the case of an option's name. */
function readOption({ options }: UpsServerSettings, wanted: string): string | undefined {
  return options.find(({ name }) => name.toLowerCase() === wanted)?.value ?? undefined
}
