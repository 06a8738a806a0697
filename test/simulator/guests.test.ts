/**
 * Checks the simulated qm and pct (bin/guests.sh) against the behaviour of qemu-server 9.2.6 and pve-container 6.1.10.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { createMemoryFolder } from '../memory-folder.ts'

const bin = join(quoratePackageRoot, 'scripts/lib/simulator/bin')

/** A node called n1 with a VM 201 and a container 110. */
function withNode(does: (tell: (words: string) => string, read: (path: string) => string, runs: () => void) => void) {
  const root = createMemoryFolder('quorate-guests-')
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  write('run/sim/host', 'n1\n')
  write('etc/pve/nodes/n1/qemu-server/201.conf', 'vga: std\ncores: 2\n\n[before]\nvga: std\n')
  write('etc/pve/nodes/n1/lxc/110.conf', 'hostname: dns1\nlock: backup\n')
  /** Runs a command, and returns its exit code followed by its output. */
  const tell = (words: string) => {
    const [program = '', ...more] = words.split(' ')
    const { status, stderr } = spawnSync('/bin/sh', [join(bin, program), ...more], {
      env: { ...process.env, QUORATE_ROOT: root },
      encoding: 'utf8',
    })
    return `${status} ${stderr.trimEnd()}`.trimEnd()
  }
  try {
    does(
      tell,
      (path) => readFileSync(join(root, 'etc/pve/nodes/n1', path), 'utf8'),
      () => write('run/guests/201', ''),
    )
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

test("qm set and pct set refuse invalid calls with Proxmox VE's messages, and change nothing", () => {
  withNode((tell, read) => {
    const before = [read('qemu-server/201.conf'), read('lxc/110.conf')]
    const refused: Readonly<Record<string, string>> = {
      'qm set 202 --vga qxl': "Configuration file 'nodes/n1/qemu-server/202.conf' does not exist",
      'qm set 110 --onboot 1': "Configuration file 'nodes/n1/qemu-server/110.conf' does not exist",
      'qm set 201 --onboot maybe': '400 unable to parse boolean option',
      'qm set 201 --virtio1 local-lvm:1,ssd=1': '400 Parameter verification failed.\nvirtio1: invalid format',
      'qm set 201 --display spice': 'Unknown option: display\n400 unable to parse option',
      'pct set 110 --vga qxl': 'Unknown option: vga\n400 unable to parse option',
      'pct set 110 --onboot 1': 'CT is locked (backup)',
      'qm set 201 --onboot 1 --digest 0123': 'checksum mismatch',
      'pct set 110 --delete memory': 'unable to delete required option',
    }
    for (const [words, why] of Object.entries(refused)) {
      const said = tell(words)
      assert.ok(said.startsWith(`255 ${why}`), `${words}: ${said}`)
    }
    assert.equal([read('qemu-server/201.conf'), read('lxc/110.conf')], before)
  })
})

test('qm set takes a property string with or without the name of its default key', () => {
  withNode((tell) => {
    for (const words of ['--agent enabled=1', '--vga type=qxl,memory=32', '--startup 2', '--usb0 host=spice'])
      assert.is(tell(`qm set 201 ${words}`), '0', words)
  })
})

test('on a running VM, hotpluggable options apply at once, others stay pending, and snapshots are kept', () => {
  withNode((tell, read, runs) => {
    const snapshot = '\n[before]\nvga: std\n'
    assert.is(tell('qm set 201 --vga qxl --delete cores'), '0')
    assert.is(read('qemu-server/201.conf'), `vga: qxl\n${snapshot}`)
    runs()
    assert.is(tell('qm set 201 --usb0 spice --audio0 device=AC97,driver=spice --delete vga'), '0')
    const waits = '[PENDING]\naudio0: device=AC97,driver=spice\ndelete: vga\n'
    assert.is(read('qemu-server/201.conf'), `usb0: spice\nvga: qxl\n\n${waits}${snapshot}`)
    assert.is(tell('qm set 201 --vga qxl --delete audio0'), '0')
    assert.is(read('qemu-server/201.conf'), `usb0: spice\nvga: qxl\n${snapshot}`)
  })
})

test.run()
