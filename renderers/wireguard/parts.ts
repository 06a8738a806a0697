/**
 * One interface has the node's addresses and all peers. An address can belong to only one of them, so detours take one more interface for each peer, which lets the
 * whole subnet through; babeld's routes over these are more specific. Without babeld, packets take the first interface.
 */
import { addressThere } from '../shared/network/address-there.ts'
import {
  hostPlace,
  networkPlace,
  quiet,
  servicePlace,
  template,
  type Effect,
  type File,
  type Part,
  type Probe,
  type SecretHole,
  type Text,
} from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import babeldConf from './babeld.conf.njk'
import babeldService from './babeld.service.njk'
import { away, reload, rereadUnit, unitOf } from './effects.ts'
import { detourName, detourNamesAreFree, takeDown } from './own-interfaces.ts'
import { endpointFor, highestId, type Peer, type Vpn } from './settings.ts'
import sync from './sync.sh'
import dropIn from './unit.njk'
import conf from './wg.conf.njk'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

export function partsOf(vpn: Vpn): readonly Part[] {
  return [tunnel(vpn), ...(vpn.detours ? [routing(vpn)] : [])]
}

/** Its unit says nothing: it stays active without the interface, and a tunnel that was imported may have none. */
export function addressesThere(vpn: Vpn): readonly Probe[] {
  return vpn.self.addresses.map(({ ip }) => addressThere(ip, vpn.interface, 10))
}

function tunnel(vpn: Vpn): Part {
  const { self, peers, port, mtu, interface: name } = vpn
  const [folder, unit, effect] = [`/etc/wireguard/${name}.d`, unitOf(vpn), reload(vpn)]
  const script = `${folder}/sync.sh`
  const file = fileOf(vpn, effect)
  const addresses = self.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
  const lines = (vpn.detours ? peers : []).map((peer) => {
    const far = section(vpn, peer, port + self.id, [...vpn.subnets, 'fe80::/64', 'ff02::1:6/128'])
    const values = {
      port: port + peer.id,
      addresses: [...alone(self), `fe80::${self.id}/64`],
      mtu,
      script: null,
      peers: [far],
    }
    return file(`${folder}/${detourName(name, peer)}.conf`, template(conf, values))
  })
  return {
    id: `wireguard.${vpn.network}`,
    layer: 4,
    reach: 'host',
    files: [
      fileOf(vpn, rereadUnit)(
        `/etc/systemd/system/${unit}.d/quorate.conf`,
        template(dropIn, { script, down: takeDown(vpn) }),
      ),
      file(
        `/etc/wireguard/${name}.conf`,
        template(conf, {
          port,
          addresses,
          mtu,
          script,
          peers: peers.map((peer) => section(vpn, peer, port, alone(peer))),
        }),
      ),
      ...lines,
      file(`${folder}/key`, [keyOf(vpn, self, 'private'), '\n']),
      fileOf(vpn, quiet)(script, [sync.text]),
    ],
    onRemove: {
      ...effect,
      acts: [...unitGone(unit), { run: ['sh', '-c', `systemctl reset-failed ${unit}; ${takeDown(vpn)}`] }],
    },
    needs: {
      packages: { 'iputils-ping': '/usr/bin/ping', openssl: '/usr/bin/openssl', 'wireguard-tools': '/usr/bin/wg' },
      // For rehearsals on a kernel without WireGuard.
      installed: { 'wireguard-go': '/usr/bin/wireguard-go' },
      directories: [],
    },
    check: [noFabric(vpn), noStanza(vpn), ...(vpn.detours ? [detourNamesAreFree(vpn)] : [])],
    probe: addressesThere(vpn),
  }
}

function routing(vpn: Vpn): Part {
  const [unit, path] = ['quorate-babeld.service', `/etc/wireguard/${vpn.interface}.d/babeld`]
  // Meanwhile packets go straight to their peer, also where that line is broken.
  const effect: Effect = { acts: [daemonReload, { unit, do: 'restart' }], interrupts: away(vpn), maxSeconds: 60 }
  const file = fileOf(vpn, effect)
  const interfaces = Array.from({ length: highestId }, (_, index) => detourName(vpn.interface, { id: index + 1 }))
  const { subnets } = vpn
  return {
    id: `wireguard.${vpn.network}.detours`,
    layer: 4,
    reach: 'host',
    files: [
      file(`/etc/systemd/system/${unit}`, template(babeldService, { unit: unitOf(vpn), conf: path, subnets })),
      file(`/etc/systemd/system/${unitOf(vpn)}.d/quorate-detours.conf`, [`[Unit]\nWants=${unit}\n`]),
      file(path, template(babeldConf, { subnets, interfaces })),
    ],
    onRemove: { ...effect, acts: [{ unit, do: 'stop' }, daemonReload] },
    needs: { packages: { babeld: '/usr/sbin/babeld' }, directories: [] },
    check: [],
    probe: [unitActive(unit, 10)],
  }
}

function fileOf({ network, self }: Vpn, onChange: Effect): (path: string, text: Text) => File {
  const from = [
    servicePlace('wireguard', 'networks', network),
    networkPlace(network),
    hostPlace({ name: self.host, kind: 'node' }, 'addresses', network),
  ]
  return (path, text) => ({
    path,
    mode: path.startsWith('/etc/wireguard/') ? '0600' : '0644',
    owner: 'root:root',
    store: 'disk',
    text,
    from,
    onChange,
  })
}

function section(vpn: Vpn, peer: Peer, port: number, allowed: readonly string[]) {
  const ip = endpointFor(vpn.self, peer)
  const endpoint = ip === null ? null : `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
  return { host: peer.host, key: keyOf(vpn, peer, 'public'), endpoint, allowed }
}

function alone({ addresses }: Peer): readonly string[] {
  return addresses.map(({ ip, family }) => `${ip}/${family === 4 ? 32 : 128}`)
}

function keyOf({ network }: Vpn, { host, key }: Peer, half: 'private' | 'public'): SecretHole {
  return {
    secret: `wireguard.${network}.${host}`,
    kind: 'x25519-key-pair',
    half,
    ...(key === undefined ? {} : { madeOn: host }),
  }
}

/** wg-quick would fail, and the way back would remove an interface that is not ours. */
function noStanza({ interface: name }: Vpn): Probe {
  const run = [
    'grep',
    '-qrsE',
    `^[[:space:]]*iface[[:space:]]+${escapeDots(name)}([[:space:]]|$)`,
    '/etc/network/interfaces',
    '/etc/network/interfaces.d',
  ]
  return { title: `ifupdown does not bring ${name} up`, run, exit: [1, 2], withinSeconds: 0 }
}

function noFabric({ interface: name, port }: Vpn): Probe {
  return {
    title: `no SDN fabric of Proxmox VE has the interface ${name} or the port ${port}`,
    run: ['grep', '-sE', `(name=${escapeDots(name)}|listen.port=${port})(,|$)`, '/etc/pve/sdn/fabrics.cfg'],
    exit: [1, 2],
    withinSeconds: 0,
  }
}

/** The dot is the only character of an interface name that is special in a regular expression. */
function escapeDots(name: string): string {
  return name.replaceAll('.', String.raw`\.`)
}
