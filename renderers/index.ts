/** The registry of all renderers, sorted by service name. A service is listed nowhere else. */
import { acme } from './acme/index.ts'
import { apps } from './apps/index.ts'
import { ceph } from './ceph/index.ts'
import { corosync } from './corosync/index.ts'
import { custom } from './custom/index.ts'
import { dnsmasq } from './dnsmasq/index.ts'
import { etcd } from './etcd/index.ts'
import { firewall } from './firewall/index.ts'
import { groups } from './groups/index.ts'
import { haproxy } from './haproxy/index.ts'
import { hosts } from './hosts/index.ts'
import { interfaces } from './interfaces/index.ts'
import { k3s } from './k3s/index.ts'
import { keepalived } from './keepalived/index.ts'
import { notify } from './notify/index.ts'
import { power } from './power/index.ts'
import { prometheus } from './prometheus/index.ts'
import { proxmox } from './proxmox/index.ts'
import type { Renderer } from './renderer.ts'
import { resolver } from './resolver/index.ts'
import { slapd } from './slapd/index.ts'
import { sshd } from './sshd/index.ts'
import { sysctl } from './sysctl/index.ts'
import { time } from './time/index.ts'
import { tinc } from './tinc/index.ts'
import { ups } from './ups/index.ts'
import { wireguard } from './wireguard/index.ts'
import { zerotier } from './zerotier/index.ts'

export const renderers: readonly Renderer[] = [
  acme,
  apps,
  ceph,
  corosync,
  custom,
  dnsmasq,
  etcd,
  firewall,
  groups,
  haproxy,
  hosts,
  interfaces,
  k3s,
  keepalived,
  notify,
  power,
  prometheus,
  proxmox,
  resolver,
  slapd,
  sshd,
  sysctl,
  time,
  tinc,
  ups,
  wireguard,
  zerotier,
]
