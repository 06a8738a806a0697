/** etcd: members that start as one cluster, each with its own copy of the data. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import {
  hostPlace,
  quiet,
  servicePlace,
  type Effect,
  type File,
  type Part,
  type Probe,
  type Renderer,
  type Template,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { daemonReload, unitDropIn } from '../shared/units/unit-drop-in.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import environment from './etcd.njk'
import firstStart from './first-start.njk'
import { flows } from './flows.ts'
import { groups } from './groups.ts'
import { clientUrl, dataFolder, memberId, metricsUrl, peerUrl, ports } from './member.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type ClusterMember, type EtcdSettings } from './settings.ts'
import { transition } from './transition.ts'
import { listens } from '../shared/network/listens.ts'

export const etcd: Renderer<EtcdSettings> = {
  service: 'etcd',
  hasNamedMembers: true,
  version: 1,
  schema,
  problems,
  settings,
  parts,
  groups,
  flows,
  transition,
  rollback: ({ before }) => ({ irreversible: before === null ? ['the data directory of a new etcd member'] : [] }),
  reader: leftAsItIs('/etc/default/etcd'),
}

const unit = 'etcd.service'
const firstStartFile = '/etc/default/etcd-first-start'

function parts(host: string, mine: EtcdSettings): readonly Part[] {
  const { cluster } = mine
  const self = cluster.members.find(({ name }) => name === host)
  if (self === undefined) return []
  const from = [servicePlace('etcd'), hostPlace({ name: host, kind: mine.kind }, 'addresses', mine.network)] as const
  const values = {
    ...cluster,
    name: host,
    cluster: cluster.name,
    folder: dataFolder(cluster),
    peerUrl: peerUrl(self),
    clientUrl: clientUrl(self),
    metricsUrl: metricsUrl(self),
    members: cluster.members.map((member) => `${member.name}=${peerUrl(member)}`),
  }
  const file = (path: string, source: Template, onChange: Effect): File => {
    return { path, mode: '0644', owner: 'root:root', store: 'disk', text: template(source, values), from, onChange }
  }
  const waiting = {
    unit,
    after: ['networking.service'],
    interfaces: mine.interface === null ? [] : [mine.interface],
    startPost: null,
    stopPost: null,
    // Debian's unit counts as started once there is a quorum (Type=notify), which the first member would wait for in vain, and be stopped.
    service: ['Type=exec', `EnvironmentFile=${firstStartFile}`],
  }
  return [
    {
      id: 'etcd',
      // Clients may be lost with it, and it is lost with the network that carries it: a user of the VPNs (layer 4) like the virtual routers.
      layer: 3,
      reach: 'host',
      files: [
        file('/etc/default/etcd', environment, {
          // Restarted, not started: Debian's own may run already.
          acts: [daemonReload, { unit, do: 'enable' }, { unit, do: 'restart' }],
          interrupts: [memberId(host)],
          maxSeconds: 10 + Math.ceil((2 * cluster.election) / 1000),
        }),
        file(firstStartFile, firstStart, quiet),
        unitDropIn(waiting, from, { acts: [daemonReload], interrupts: [], maxSeconds: 0 }),
      ],
      onRemove: { acts: unitGone(unit), interrupts: [memberId(host)], maxSeconds: 10 },
      needs: {
        packages: { 'etcd-server': '/usr/bin/etcd', 'etcd-client': '/usr/bin/etcdctl' },
        directories: ['/var/lib/etcd'],
      },
      // etcd has no checker of its settings; a wrong one ends it, which the probes find.
      check: [],
      probe: [unitActive(unit, 10), listensToPeers(self)],
    },
  ]
}

/** Also before there is a quorum. Debian's own, which runs since its package was installed, listens on localhost: it is no member of ours. */
function listensToPeers(self: ClusterMember): Probe {
  const at = `${self.address}:${ports.peer}`
  return listens(`etcd listens at ${at}`, at)
}
