/** The driver's access to a USB device or serial port. No test triggers a device: udevadm only lists those of a fake /sys. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../../settings/state.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { daemonSkipReason, inNamespaceAsRealRoot } from '../daemons/namespace.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildSmallLab } from '../small-lab.ts'

const unitPath = 'etc/systemd/system/nut-driver@ups.service'
const skipReason =
  process.getuid?.() === 0 ? daemonSkipReason('upsd', 'udevadm', 'systemd-analyze', 'setpriv') : 'needs root'
const it = testUnlessSkipped(skipReason, test)

async function withNodeFiles(keys: string, use: (folder: string) => string): Promise<string> {
  const { lab } = requireValidLabState(
    buildSmallLab(`services/ups.yaml: { host: n1, feeds: [n1], batteryTime: 1h, ${keys} }`),
  )
  let result = ''
  await withFilledFiles(lab, (folder) => {
    result = use(join(folder, 'n1'))
    return Promise.resolve()
  })
  return result
}

/** `script` gets the folder with the node's files as $1, and the driver's unit as $2. */
const run = (keys: string, script: string) =>
  withNodeFiles(keys, (folder) => {
    const { stdout, stderr } = inNamespaceAsRealRoot(
      `set -e; mount -t tmpfs tmpfs /run; install -d -m 770 -g nut /run/nut\n${script}`,
      folder,
      join(folder, unitPath),
    )
    return stdout + stderr
  })

test('only a USB driver triggers udev, and only a serial one gets the group dialout', async () => {
  const cases = {
    '': 'udevadm',
    'driver: blazer_usb, port: /dev/usb/hiddev0': 'udevadm',
    'driver: nutdrv_qx': 'udevadm',
    'driver: nutdrv_qx, port: /dev/ttyUSB0': 'dialout',
    'driver: apcsmart, port: /dev/ttyS0': 'dialout',
    'driver: blazer_ser, port: /dev/serial/by-id/usb-Prolific-if00-port0': 'dialout',
    'driver: apcsmart, port: /dev/ttyS0, options: { user: root }': undefined,
    'driver: apcupsd-ups, port: 192.0.2.9': undefined,
    'driver: dummy-ups, port: /dev/null': undefined,
  }
  for (const [keys, expected] of Object.entries(cases)) {
    const unit = await withNodeFiles(keys, (folder) => readFileSync(join(folder, unitPath), 'utf8'))
    assert.equal([...new Set(unit.match(/udevadm|dialout/g))], expected === undefined ? [] : [expected], keys)
  }
})

test('the user root in ups.conf does not apply to the driver in the unit', async () => {
  const unit = await withNodeFiles('driver: apcsmart, port: /dev/ttyS0', (folder) =>
    readFileSync(join(folder, unitPath), 'utf8'),
  )
  assert.match(unit, /^User=nut\n[^]*^ExecStart=\S+ -u nut -a ups/m)
})

const listTriggered = `
mount -t tmpfs tmpfs /sys; mount -t tmpfs tmpfs /dev/shm
mkdir -p /sys/bus/usb/devices /sys/class /run/bin
add() {
  mkdir -p /sys/devices/$1 && cd /sys/devices/$1 && ln -s ../../bus/usb subsystem && ln -s ../../../devices/$1 /sys/bus/usb/devices/
  printf 'DEVTYPE=%s\\nDEVNAME=shm/%s\\n' $2 $1 >uevent; touch /dev/shm/$1
  if [ $# -gt 2 ]; then echo $3 >idVendor; echo $4 >idProduct; fi
}
add hub usb_device 1d6b 0002; add apc usb_device 051d 0002; add apc2 usb_device 051d 0003; add cyber usb_device 0764 0501
add hp-keyboard usb_device 03f0 0024; add disk usb_device 0bc2 0002; add interface usb_interface
printf '#!/bin/sh\\ncase $1 in trigger) exec %s "$@" --dry-run --verbose ;; info) exec %s "$@" ;; esac\\n' $(which udevadm udevadm) >/run/udevadm
mount -t tmpfs -o exec tmpfs /run/bin; install /run/udevadm /run/bin
export PATH=/run/bin:$PATH SYSTEMD_DEVICE_VERIFY_SYSFS=0
start() { sh -c "$(sed -n 's/[$][$]/$/g; s/%%/%/g; s/^ExecStartPre=-//p' "$1")" | sed 's|.*/||' | sort | xargs echo $2; }
start "$2" first; start "$2" again; chgrp nut /dev/shm/*; start "$2" applied`

it("udev gets an event only for a device in NUT's rules, and only until the rules have been applied to it", async () => {
  const cases = {
    '': 'apc apc2 cyber',
    "options: { vendorid: '051D' }": 'apc apc2',
    "options: { vendorid: '051d', productid: '0003' }": 'apc2',
    "options: { vendorid: '051.', productid: '0002' }": 'apc',
  }
  for (const [keys, devices] of Object.entries(cases))
    assert.is(await run(keys, listTriggered), `first ${devices}\nagain ${devices}\napplied\n`)
})

it('systemd accepts both units', async () => {
  for (const keys of ['', 'driver: apcsmart, port: /dev/ttyS0'])
    assert.is(
      await run(
        keys,
        'cp "$2" /run/driver.service; systemd-analyze verify --man=no /run/driver.service 2>&1 | grep driver.service || echo accepted',
      ),
      'accepted\n',
    )
})

const useConfig = 'chgrp -R nut "$1/etc/nut"; mount --bind "$1/etc/nut" /etc/nut\n'

it('the driver can open a port of the group dialout, both in its unit and in the shutdown hook', async () => {
  // The port is an ordinary file, so a driver that has opened it fails at the terminal settings.
  const script = `${useConfig}
mount -t tmpfs tmpfs /dev/shm; install -m 660 -g dialout /dev/null /dev/shm/tty
start() { setpriv --reuid "$(sed -n 's/^User=//p' "$1")" --regid nut --groups "$2" $(sed -n 's/^ExecStart=//p' "$1"); }
{ start "$2" nut || true; start "$2" "$(sed -n 's/^SupplementaryGroups=//p' "$2")" || true; upsdrvctl shutdown || true; } 2>&1 |
  grep -oE '^(Unable to open .*|tcgetattr)'`
  const output = await run('driver: blazer_ser, port: /dev/shm/tty', script)
  assert.is(output, 'Unable to open /dev/shm/tty: Permission denied\ntcgetattr\ntcgetattr\n')
})

it("NUT accepts the options of the manual's example, and then looks for the UPS", async () => {
  const script = `${useConfig}mount -t tmpfs tmpfs /sys; [ ! -d /dev/bus ] || mount -t tmpfs tmpfs /dev/bus
grep ondelay /etc/nut/ups.conf; /lib/nut/usbhid-ups -a ups -F 2>&1 | tail -n 1`
  const output = await run("options: { vendorid: '0764', ondelay: 0, onlinedischarge: true }", script)
  assert.match(output, /^ {2}ondelay = "0"\n.*(?:No matching HID UPS found|Failed to init libusb)/)
})

test.run()
