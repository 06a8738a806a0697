/**
 * Deploys every built-in service that can run in a guest, and whose daemon Debian has, to one guest. The same tests run
 * on the cloud image and on the container template.
 */
import * as assert from 'uvu/assert'
import type { SequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { execute } from './harness/execute.ts'
import { guestAddress, outsideName, virtualAddress, type OutsideServers } from './outside-servers.ts'
import type { LabFiles } from './workstation.ts'

/** A deployed lab with the node pve1 and the guest web, which has no services yet. */
export interface GuestBed {
  readonly type: 'vm' | 'lxc'
  readonly outside: OutsideServers
  /** Runs a script as root in the guest. It must succeed. */
  readonly sh: (script: string) => Promise<string>
  /** The command must exit with 0. Returns its output. */
  readonly quorate: (line: string) => Promise<string>
  readonly commit: (files: LabFiles) => unknown
  readonly setSecret: (name: string, value: string) => unknown
  /** Resolves when `sh` works again. */
  readonly reboot: () => Promise<void>
}

export const guestNetworks = `lan:
  { carrier: physical, subnets: [192.0.2.0/24], gateway: 192.0.2.1, bridge: vmbr0, virtual: { site: ${virtualAddress} } }
`

interface Stage {
  readonly title: string
  readonly services: (outside: OutsideServers) => Readonly<Record<string, object>>
  readonly setSecrets?: (bed: GuestBed) => Promise<unknown>
  /** Scripts that succeed in the guest if the services work. */
  readonly checks: (bed: GuestBed) => readonly string[]
}

const hosts = ['web']
const network = 'lan'

/** A name that no cache has. */
const newOutsideName = `$(date +%N).${outsideName.domain}`
const forwards = `dig +short @${guestAddress} ${newOutsideName} | grep -Fx ${outsideName.address}`

const stages: readonly Stage[] = [
  {
    title: 'dnsmasq without "upstream"',
    services: () => ({ dnsmasq: { network, servers: { web: { ranges: ['192.0.2.100-192.0.2.119'] } } } }),
    checks: () => [
      `dig +short @${guestAddress} pve1.bed.internal | grep -Fx 192.0.2.11`,
      forwards,
      'ss -lun | grep :67',
    ],
  },
  {
    title: 'the basic settings',
    services: ({ address }) => ({
      hosts: { hosts, network },
      resolver: { hosts, servers: [guestAddress, address] },
      sshd: { hosts, listen: [network], users: ['root'] },
      sysctl: { values: { web: { 'net.ipv4.tcp_fin_timeout': 41 } } },
      time: { hosts: ['guests'], servers: [address] },
      firewall: { hosts, docker: false, flows: { site: { from: ['anywhere'], to: hosts, tcp: [80] } } },
    }),
    checks: ({ type, outside }) => [
      'grep "^192.0.2.11.*pve1" /etc/hosts',
      `getent ahostsv4 ${newOutsideName} | grep -F ${outsideName.address}`,
      `${type === 'vm' ? 'resolvectl dns' : 'cat /etc/resolv.conf'} | grep -F ${guestAddress}`,
      forwards,
      'sshd -T | grep -x "allowusers root"',
      `ss -Hltn sport = 22 | grep -F ${guestAddress}:22 && ! ss -Hltn sport = 22 | grep -E '(0.0.0.0|[*]|::]):22'`,
      'grep -x 41 /proc/sys/net/ipv4/tcp_fin_timeout',
      'nft list chain inet quorate_filter input | grep -w drop',
      ...(type === 'vm' ? [`chronyc -n sources | grep -F ${outside.address}`, '! pidof systemd-timesyncd'] : []),
    ],
  },
  {
    title: 'etcd, slapd and Prometheus',
    services: ({ address }) => ({
      etcd: { cluster: 'bed', hosts, network, clients: 'members' },
      slapd: { hosts, network, base: 'dc=bed,dc=internal' },
      prometheus: {
        network,
        servers: hosts,
        exporters: hosts,
        alertmanager: { webhook: { url: `http://${address}/` } },
      },
    }),
    setSecrets: async ({ setSecret }) => {
      const create = 'openssl req -x509 -newkey rsa:2048 -nodes -keyout - -days 365 -subj /CN=web'
      const [key, certificate] = (await execute(create.split(' '))).split(/(?=-----BEGIN CERT)/)
      await setSecret('slapd.certificate', `${certificate}${key}`)
    },
    checks: () => [
      `etcdctl --endpoints ${guestAddress}:2379 put greeting hello`,
      `LDAPTLS_REQCERT=never ldapsearch -x -H ldaps://${guestAddress} -s base -b '' namingContexts | grep dc=bed,dc=internal`,
      `promtool query instant http://${guestAddress}:9090 node_load1 | grep node_load1`,
      `amtool --alertmanager.url http://${guestAddress}:9093 config show`,
    ],
  },
  {
    title: 'HAProxy with keepalived and a certificate',
    services: ({ pebble: { directory } }) => {
      const site = { network, address: 'site' }
      const listen = [
        { ...site, port: 80 },
        { ...site, port: 443, certificate: 'site' },
      ]
      const backends = { exporter: { network, port: 9100, servers: { web: {} } } }
      const certificates = { site: { names: ['site.example.com'] } }
      return {
        keepalived: { routers: { site: { ...site, id: 7, priorities: { web: 200 } } } },
        haproxy: { hosts, frontends: { site: { listen, backend: 'exporter' } }, backends },
        acme: { email: 'admin@example.com', agreeToTerms: true, directory, caFile: 'root.pem', certificates },
      }
    },
    setSecrets: ({ quorate }) => quorate('secrets generate'),
    checks: ({ outside }) => [
      `echo '${outside.pebble.issuingRoot}' >/tmp/issuer.pem &&
        curl -sSf --cacert /tmp/issuer.pem --resolve site.example.com:443:${virtualAddress} https://site.example.com/`,
      'systemctl is-active quorate-acme.timer',
    ],
  },
]

export function addGuestServiceTests(test: SequentialSuite, getBed: () => GuestBed): void {
  for (const stage of stages)
    test(`a deployment installs and sets up ${stage.title}`, async () => {
      await deployStage(getBed(), stage)
      await assertStageWorks(getBed(), stage)
    })

  test('after a reboot, every service works, nothing has drifted, and a deployment has nothing to do', async () => {
    const bed = getBed()
    await bed.reboot()
    await bed.sh('systemctl is-system-running --wait || true')

    for (const stage of stages) await assertStageWorks(bed, stage)
    // A timer's job can time out while an emulated guest starts all its daemons. Its next run must succeed.
    await bed.sh('for try in $(seq 40); do systemctl is-system-running && exit; sleep 3; done; true')
    assert.is(await bed.sh('systemctl --failed --no-legend'), '')
    assert.not.match(await bed.sh('journalctl --boot _PID=1'), 'ordering cycle')
    await bed.quorate('drift')
    assert.match(await bed.quorate('deploy --apply'), 'nothing to do, so nothing was written')
  })
}

async function deployStage(bed: GuestBed, stage: Stage): Promise<void> {
  const { outside, commit, quorate } = bed
  const services = stage.services(outside)
  const files: Record<string, string> = 'acme' in services ? { 'files/root.pem': outside.pebble.directoryRoot } : {}
  for (const [name, keys] of Object.entries(services)) files[`services/${name}.yaml`] = JSON.stringify(keys)
  await commit(files)

  if (stage.setSecrets !== undefined) {
    await stage.setSecrets(bed)
    await commit({})
  }

  // The guest's installation has written /etc/hosts.
  await quorate(`deploy --apply${'hosts' in services ? ' --adopt' : ''}`)
}

async function assertStageWorks(bed: GuestBed, { checks }: Stage): Promise<void> {
  for (const check of checks(bed)) await bed.sh(`for try in $(seq 40); do ${check} && exit; sleep 3; done; exit 1`)
}
