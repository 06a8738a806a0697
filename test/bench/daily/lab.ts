/** A lab on one LAN with DNS, DHCP, monitoring, a firewall and backups, and any number of guests and applications. */
import { stringify } from 'yaml'
import type { Files } from '../../workflows/act/harness/github-lab.ts'

export interface LabSize {
  /** At least 4, because DNS, monitoring and Docker have their own. */
  readonly guests: number
  /** How many of them run Debian, and are monitored. The rest have `os: other`, so quorate does not log in to them. */
  readonly managed: number
  /** At least 1. They all run in the container "docker". */
  readonly applications: number
}

export const subnet = '10.20.0.0/22'
export const applicationHost = 'docker'

const gateway = '10.20.0.1'
const nodes = [1, 2, 3]
const alpine = { os: 'other', create: { template: 'local:vztmpl/alpine-3.22-default_20250617_amd64.tar.xz' } }

export function generateLab({ guests, managed, applications }: LabSize): Files {
  const names = listApplications(applications)
  const others = Array.from({ length: guests - 4 }, (_, index) => index + 4)
  const published = names.map((_, index) => firstPort + index)

  return toFiles({
    'lab.yaml': {
      name: 'daily',
      domain: 'daily.internal',
      platform: 'proxmox',
      debian: 13,
      packages: 'install',
      management: { network: 'lan' },
    },
    'networks.yaml': { lan: { carrier: 'physical', bridge: 'vmbr0', subnets: [subnet], gateway } },
    'guest-defaults.yaml': { lxc: { memory: '512MiB', backup: 'daily', create: { storage: 'local-lvm' } } },
    ...Object.fromEntries(nodes.map((id) => [`nodes/pve${id}.yaml`, describeNode(id)])),

    'guests/dns1.yaml': describeContainer(0),
    'guests/dns2.yaml': describeContainer(1),
    'guests/monitor.yaml': describeContainer(2),
    [`guests/${applicationHost}.yaml`]: {
      ...describeContainer(3),
      memory: '16GiB',
      create: { disk: '200GiB', features: ['nesting', 'keyctl'] },
    },
    ...Object.fromEntries(others.map((index) => describeOtherGuest(index, index < managed ? {} : alpine))),

    'services/corosync.yaml': { cluster: 'daily', links: ['lan'] },
    'services/proxmox.yaml': {
      version: 9,
      storage: {
        'local-lvm': { existing: 'lvmthin', content: ['images', 'rootdir'] },
        nas: { nfs: { server: '10.20.0.5', export: '/backups' }, content: ['backup'] },
      },
      backups: { storage: 'nas' },
    },
    'services/dnsmasq.yaml': {
      network: 'lan',
      upstream: [gateway],
      servers: { dns1: { ranges: ['10.20.3.10-10.20.3.99'] }, dns2: { ranges: ['10.20.3.100-10.20.3.199'] } },
    },
    'services/prometheus.yaml': {
      network: 'lan',
      servers: ['monitor'],
      exporters: ['all'],
      quorum: ['nodes'],
      alertmanager: { webhook: { url: 'https://alerts.daily.internal/lab' } },
    },
    'services/firewall.yaml': {
      hosts: ['nodes', 'dns1', 'dns2', 'monitor', applicationHost],
      docker: true,
      flows: {
        'web-interface': { from: ['lan'], to: ['nodes'], tcp: [8006] },
        applications: { from: ['lan'], to: [applicationHost], tcp: published },
      },
    },
    'services/apps.yaml': Object.fromEntries(names.map((name) => [name, { hosts: [applicationHost] }])),
    ...Object.fromEntries(names.flatMap((name, index) => describeProject(name, index, 0))),
  })
}

/** One more container than the lab has with `guests`. */
export function addContainer(guests: number): Files {
  return toFiles(Object.fromEntries([describeOtherGuest(guests)]))
}

/** Gives one container of the first application another tag. */
export function updateApplication(patch: number): Files {
  return toFiles(Object.fromEntries(describeProject(listApplications(1)[0]!, 0, patch)))
}

export function listApplications(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `app${index + 1}`)
}

function describeNode(id: number): object {
  return { id, addresses: { lan: { port: 'eno1', address: `10.20.0.${10 + id}/22`, gateway } } }
}

function describeContainer(index: number): object {
  const address = `10.20.${1 + Math.floor(index / 250)}.${1 + (index % 250)}`
  const node = `pve${(index % nodes.length) + 1}`
  return { type: 'lxc', vmid: 100 + index, node, addresses: { lan: address }, create: {} }
}

function describeOtherGuest(index: number, keys: object = {}): readonly [string, object] {
  return [`guests/guest${index + 1}.yaml`, { ...describeContainer(index), ...keys }]
}

const firstPort = 8001

/** Each container has a health check, because one without would be watched for a minute after an update. */
function describeProject(name: string, index: number, patch: number): readonly (readonly [string, object])[] {
  const common = { restart: 'unless-stopped', healthcheck: { test: ['CMD', 'true'] } }
  const web = {
    ...common,
    image: `registry.daily.internal/${name}:1.4.${patch}`,
    ports: [`${firstPort + index}:80`],
    volumes: ['uploads:/srv/uploads', './settings.yaml:/etc/settings.yaml:ro'],
    depends_on: ['db', 'cache'],
  }
  const db = { ...common, image: 'postgres:17.6', volumes: ['data:/var/lib/postgresql/data'] }
  const cache = { ...common, image: 'valkey/valkey:8.1.3' }

  return [
    [`apps/${name}/compose.yaml`, { services: { web, db, cache }, volumes: { data: {}, uploads: {} } }],
    [`apps/${name}/settings.yaml`, { title: name }],
  ]
}

function toFiles(values: Readonly<Record<string, object>>): Files {
  const format = (value: object) => stringify(value, { aliasDuplicateObjects: false })
  return Object.fromEntries(Object.entries(values).map(([path, value]) => [`lab/${path}`, format(value)]))
}
