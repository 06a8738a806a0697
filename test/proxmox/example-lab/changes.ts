/** Everything that the tests change in lab/ to fit two cores without internet access. Correct mistakes in lab/ itself. */
import type { LabValues } from '../../settings/lab-files.ts'
import { mirrorUrl } from '../harness/package-mirror.ts'

/** "services" is example-lab.test.ts, and "desktop" is example-lab-desktop.test.ts. */
export type ExampleScenario = 'services' | 'desktop'

export interface ExampleLabChange {
  readonly reason: 'images' | 'mirrors' | 'sizes' | 'timeouts' | 'desktop packages' | 'omitted guests'
  readonly only?: ExampleScenario
  /** A merge patch for each file. Null removes a key or the file. */
  readonly files: LabValues
}

const omitGuests = (...names: readonly string[]): LabValues =>
  Object.fromEntries(names.map((name) => [`guests/${name}.yaml`, null]))

const desktopDefaults = (desktops: LabValues): LabValues => ({ 'guest-defaults.yaml': { tags: { desktops } } })

const vmImage = (name: string): LabValues => ({
  'guest-defaults.yaml': { vm: { create: { image: `local:import/${name}` } } },
})

export const exampleLabChanges: readonly ExampleLabChange[] = [
  // The test double for ZFS has no zvols, so the VMs' disk images are files on a shared storage.
  {
    reason: 'images',
    files: {
      'services/proxmox.yaml': { storage: { images: { dir: '/mnt/rehearsal', shared: true, content: ['images'] } } },
      'guest-defaults.yaml': { vm: { create: { storage: 'images' } } },
    },
  },
  { reason: 'images', only: 'desktop', files: vmImage('debian-13-genericcloud-amd64.qcow2') },
  // This image has only a boot sector.
  { reason: 'images', only: 'services', files: vmImage('tiny.raw') },
  { reason: 'images', only: 'services', files: desktopDefaults({ os: 'other' }) },

  // The mirror has Debian's packages, but neither Proxmox's nor ZeroTier's. rehearsal/machines/zerotier runs that.
  {
    reason: 'mirrors',
    files: {
      'services/proxmox.yaml': { repository: null },
      'services/zerotier.yaml': null,
      'services/custom.yaml': { 'zerotier-source': null },
      'files/nodes/etc/apt': null,
    },
  },
  {
    reason: 'mirrors',
    only: 'desktop',
    files: desktopDefaults({
      create: {
        cloudInit: {
          apt: { preserve_sources_list: true },
          bootcmd: [`rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] ${mirrorUrl} ./' >/etc/apt/sources.list`],
        },
      },
    }),
  },

  { reason: 'sizes', files: { 'guest-defaults.yaml': { lxc: { create: { disk: '2GiB' } } } } },
  { reason: 'sizes', files: { 'guest-defaults.yaml': { tags: { monitoring: { create: { disk: '2GiB' } } } } } },
  { reason: 'sizes', files: desktopDefaults({ memory: '1GiB', create: { disk: '4GiB', cores: 1 } }) },
  { reason: 'sizes', only: 'services', files: desktopDefaults({ memory: '128MiB' }) },

  { reason: 'timeouts', files: { 'lab.yaml': { timeoutFactor: 2 } } },
  { reason: 'timeouts', only: 'desktop', files: desktopDefaults({ timeoutFactor: 6 }) },

  { reason: 'desktop packages', files: { 'services/custom.yaml': { desktop: null } } },
  {
    reason: 'desktop packages',
    only: 'services',
    files: { 'services/custom.yaml': { login: null }, 'files/desktops': null },
  },

  {
    reason: 'omitted guests',
    files: {
      ...omitGuests('kube1', 'kube2', 'kube3', 'ldap2', 'monitor2'),
      'guest-defaults.yaml': { tags: { kubernetes: null } },
      'services/k3s.yaml': null,
      'services/haproxy.yaml': {
        frontends: { kubernetes: null },
        backends: { kubernetes: null, prometheus: { servers: { monitor2: null } } },
      },
      'services/proxmox.yaml': { realms: { people: { servers: ['10.0.1.55'] } } },
      'services/slapd.yaml': { hosts: ['ldap1'] },
      // Surviving the failure of any node takes the second servers.
      'requirements.yaml': null,
    },
  },
  {
    reason: 'omitted guests',
    only: 'desktop',
    files: {
      ...omitGuests('dns1', 'dns2', 'front1', 'front2', 'monitor1', 'vdi2'),
      'guest-defaults.yaml': { tags: { monitoring: null } },
      'networks.yaml': { services: { virtual: null } },
      'services/dnsmasq.yaml': null,
      'services/firewall.yaml': { flows: { dashboards: null } },
      'services/haproxy.yaml': null,
      'services/keepalived.yaml': { routers: { ingress: null } },
      'services/prometheus.yaml': null,
      'services/resolver.yaml': { servers: ['198.51.100.53'] },
    },
  },
]
