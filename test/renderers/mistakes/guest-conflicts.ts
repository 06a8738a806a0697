/** The settings of a guest that cannot work together. */
import { patchWebGuest as file } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'
import { create, labKeys, removeKey } from './patches.ts'

type Patch = (keys: string) => string

const options: Patch = (keys) => create(`options: { ${keys} }`)
const disk: Patch = (keys) => create(`diskOptions: { ${keys} }`)
const nic: Patch = (keys) => file(`addresses: { lan: { address: 10.9.0.20, options: { ${keys} } } }`)
const gateway = 'networks.yaml: { lan: { gateway: 10.9.0.254 } }'
const vmFrom = (source: string) => [gateway, file('type: vm'), create(source)]
const vm = vmFrom('image: local:import/base.qcow2')
const installer = [...vmFrom('iso: local:iso/setup.iso'), file('os: other')]
const pluggable = [...vm, options('hotplug: memory, numa: true')]
const numa = (keys: string) => [...vm, options(`numa: true, ${keys}`)]
const igd = (keys = '', address = "address: '00:02'") =>
  create(`pci: [{ ${address}, options: { legacy-igd: true }, ${keys} }]`)
const headless = [...vm, options('vga: none')]
const usb = (count: number) =>
  create(`usb: [${Array.from({ length: count }, (_, port) => `{ port: 1-${port + 1} }`).join()}]`)
const download = (url: string) => vmFrom(`image: { url: '${url}', sha256: ${'c'.repeat(64)} }`)

const conflict = 'error settings-conflict'
const advice = 'warning settings-conflict'

/** The help has `line`, and the first fix writes it. */
function write(problem: Mistake[0], lab: readonly string[], patch: Patch, line: string, ...others: string[]): Mistake {
  return [problem, lab, `  ${line}`, patch(line), ...others]
}

export const guestConflictMistakes: readonly Mistake[] = [
  write(conflict, [...vm, options("hotplug: 'memory,cpu'")], options, 'numa: true'),
  write(conflict, [...vmFrom('clone: 900'), options('hugepages: 2, numa: off')], options, 'numa: true'),
  write(advice, [...vmFrom('clone: 900'), options('hotplug: memory')], options, 'numa: true'),
  write(advice, [...vmFrom('existing: true'), options('hotplug: memory, numa: 0')], options, 'numa: true'),
  write(conflict, [...pluggable, file('memory: 768MiB')], file, 'memory: 1024MiB', options('hotplug: disk')),
  write(conflict, [...pluggable, file('memory: 3000MiB')], file, 'memory: 3072MiB'),
  write(conflict, [...pluggable, file('memory: 17920MiB')], file, 'memory: 18432MiB'),
  write(conflict, [...pluggable, options('hugepages: 1024, sockets: 4')], file, 'memory: 4096MiB'),
  removeKey(conflict, pluggable, options, "numa0: 'cpus=0,memory=2048'", 'remove "numa0"'),
  write(conflict, [...numa('hugepages: 1024, sockets: 2'), file('memory: 3GiB')], file, 'memory: 4096MiB'),
  write(conflict, numa("numa0: 'cpus=0,memory=1024'"), file, 'memory: 1024MiB'),
  [conflict, numa('numa0: cpus=0'), 'add memory=SIZE', options("numa0: 'cpus=0,memory=2048'")],
  [
    conflict,
    numa("numa0: 'cpus=0,memory=2048,hostnodes=1'"),
    'add policy=bind',
    options("numa0: 'cpus=0,memory=2048,hostnodes=1,policy=bind'"),
  ],
  [
    conflict,
    numa("hugepages: 2, numa0: 'cpus=0,memory=2048'"),
    'add hostnodes=0,policy=bind',
    options("numa0: 'cpus=0,memory=2048,hostnodes=0,policy=bind'"),
  ],
  write(conflict, [...vm, options('vcpus: 5, sockets: 2')], create, 'cores: 3', options('vcpus: 2')),
  write(conflict, [...vm, create('cpu: host'), options('kvm: no')], options, 'kvm: true', create('cpu: max')),
  write(conflict, [...vm, options('amd-sev: std')], create, 'firmware: uefi', create('options: null')),
  write(conflict, [...vm, create("machine: 'pc,viommu=intel'")], create, "machine: 'q35,viommu=intel'"),
  write(conflict, [...headless, igd(), create('machine: q35')], create, 'machine: pc'),
  write(conflict, [...headless, igd('', "address: '00:03'")], (line) => igd('', line), 'address: 0000:00:02.0'),
  write(conflict, [...vm, create('cpu: kvm32, firmware: uefi')], create, 'cpu: x86-64-v2-AES'),
  [
    conflict,
    [...vm, create("machine: 'q35,aw-bits=39'")],
    'add viommu=virtio',
    create("machine: 'q35,aw-bits=39,viommu=virtio'"),
  ],
  removeKey(conflict, [gateway, disk('acl: true')], disk, 'quota: true', 'remove "quota"', create('privileged: true')),
  [
    conflict,
    [gateway, create(''), nic('host-managed: true, ip6: auto')],
    'ip6: dhcp  under "options" in addresses.lan',
    nic('ip6: dhcp'),
  ],
  write(conflict, [...vm, igd()], options, 'vga: none'),
  [conflict, [...headless, igd('romBar: false')], 'remove "romBar"', igd()],
  [conflict, [...headless, igd('primaryGpu: true')], 'remove "primaryGpu"', igd()],
  [conflict, [...headless, igd('mdev: i915-GVTg_V5_4')], 'remove one of the two', igd()],
  [conflict, [...installer, options('ostype: other'), usb(6)], 'remove a device', usb(5), options('ostype: l26')],
  [
    conflict,
    [...vm, disk('aio: native, cache: writeback')],
    'write  aio: threads  under create.diskOptions, or  cache: none',
    disk('aio: threads'),
    disk('cache: none'),
  ],
  [
    conflict,
    [...vm, create('disks: { scsi1: { disk: 1GiB, options: { iops_max: 900 } } }')],
    'write  iops: 900  under create.disks.scsi1.options',
    create('disks: { scsi1: { options: { iops: 900 } } }'),
  ],
  removeKey(conflict, [...vm, disk('mbps: 100')], disk, 'mbps_wr: 50', 'remove one of the two'),
  write(conflict, [...vm, disk('iops_rd_max: 900')], disk, 'iops_rd: 900'),
  write(conflict, [...vm, disk('mbps: 200, mbps_max: 100')], disk, 'mbps: 100'),
  removeKey(conflict, [...vm, disk('mbps: 50')], disk, 'bps_max_length: 10', 'add "mbps_max"', disk('mbps_max: 90')),
  [conflict, [...vm, options("vga: 'serial0,clipboard=vnc'")], 'remove clipboard=vnc', options('vga: serial0')],
  write(advice, [...installer, options('vga: serial0')], options, 'serial0: socket'),
  [
    conflict,
    [...installer, options('boot: order=scsi0;ide2;sata1;net0')],
    'remove sata1',
    options('boot: order=scsi0;ide2;net0'),
    create('disks: { sata1: { disk: 1GiB } }'),
  ],
  [
    advice,
    [gateway, create('features: [nesting, mount=ext4;cifs]')],
    '"bindMounts"',
    create('features: [nesting], bindMounts: { /srv: { source: /mnt/share } }'),
  ],
  [
    conflict,
    [...vm, options('vcpus: 2')],
    '{ rule: settings-conflict, subject: web,',
    labKeys('acceptWarnings: [{ rule: settings-conflict, subject: web, reason: It has more cores }]'),
  ],

  write('error os-mismatch', [gateway, create('template: rockylinux-9-default')], file, 'os: other'),
  write(
    'error os-mismatch',
    [gateway, file('os: ubuntu'), create('template: local:vztmpl/Devuan5.tar.gz')],
    file,
    'os: other',
  ),
  write('error os-mismatch', download('https://mirror.internal/debian/Fedora-Cloud-43.qcow2'), file, 'os: other'),
  write('error os-mismatch', download('https://factory.talos.dev/image/1/nocloud-amd64.raw.xz'), file, 'os: other'),
  write('error os-mismatch', vmFrom('image: local:import/haos_ova-16.2.qcow2'), file, 'os: other'),
  write('error os-mismatch', [gateway, create('template: archlinux-base')], file, 'os: other'),
  write('warning os-mismatch', vmFrom('image: local:import/windows-share.qcow2'), file, 'os: other'),
  write('warning os-mismatch', vmFrom('image: local:import/alpine-3.22-builder-on-ubuntu.qcow2'), file, 'os: other'),
  [
    'warning os-mismatch',
    [gateway, create('template: local:vztmpl/alpine-linux-builder-on-debian13.tar.zst')],
    'accept this warning',
    labKeys('acceptWarnings: [{ rule: os-mismatch, subject: web, reason: It is Debian }]'),
  ],
  write(
    'warning os-mismatch',
    [gateway, create('template: debian-12-standard')],
    file,
    'debian: 12',
    create('template: debian-13-standard'),
  ),
  write('warning os-mismatch', download('https://truenas.lan/images/golden.qcow2'), file, 'os: other'),
  write('error os-mismatch', [...vmFrom('clone: 900'), options('ostype: win11')], file, 'os: other'),
  removeKey('error os-mismatch', [gateway, options('tty: 1')], options, 'ostype: unmanaged', 'remove "ostype"'),
  write(
    'warning os-mismatch',
    vmFrom('image: local:import/my-alpine.qcow2'),
    file,
    'os: other',
    create('image: local:import/debian-for-alpine.qcow2'),
  ),
  write('warning os-mismatch', vmFrom('image: local:import/noble-server-cloudimg-amd64.img'), file, 'os: ubuntu'),
  write(
    'warning os-mismatch',
    [gateway, file('os: ubuntu'), create('template: debian-13-standard')],
    file,
    'os: debian',
  ),
]
