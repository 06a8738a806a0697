/** The real pveproxy gets certificates from pebble, which runs in the node's network namespace. */
import { readdirSync, readlinkSync } from 'node:fs'
import * as assert from 'uvu/assert'
import { startPebble, type Pebble } from '../rehearsal/machines/acme/pebble.ts'
import { bootLab, createScratchFolder, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('web-certificate')
let user: LabUser
let nodes: ProxmoxNodes
let pebble: Pebble
let clusterCertificates = ''

const sh = (script: string) => nodes.sh('pve1', script)
const readClusterCertificates = () => sh('cat /etc/pve/local/pve-ssl.* /etc/pve/pve-root-ca.pem | sha256sum')
const verify = (name: string, root = 'issuer') =>
  nodes.until('pve1', `curl -sS --cacert /root/${root}.pem --resolve ${name}:8006:192.0.2.11 https://${name}:8006/`, 60)
const proxmox = (certificate?: unknown) => ({ 'services/proxmox.yaml': JSON.stringify({ version: 9, certificate }) })

function acme(certificate: object, dns?: object) {
  const authority = { email: 'admin@example.com', agreeToTerms: true, directory: pebble.directory, caFile: 'root.pem' }
  return { 'services/acme.yaml': JSON.stringify({ ...authority, certificates: { web: certificate }, dns }) }
}

async function findNodeNetworkNamespace(): Promise<string> {
  const wanted = await sh('readlink /proc/self/ns/net')
  const paths = readdirSync('/proc').map((pid) => `/proc/${pid}/ns/net`)
  const isWanted = (path: string) => {
    try {
      return readlinkSync(path) === wanted
    } catch {
      return false
    }
  }
  return paths.find(isWanted) ?? ''
}

test('a node with ACME domains of its own is refused', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), ...proxmox() })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  const enter = ['nsenter', `--net=${await findNodeNetworkNamespace()}`]
  const folder = await createScratchFolder('pebble')
  pebble = await startPebble({ folder, address: '127.0.0.2', enter, resolvesTo: '192.0.2.11' })
  await nodes.run('pve1', 'cat >/root/issuer.pem', pebble.issuingRoot)
  await sh(`cd /root; systemctl start pvedaemon pveproxy; pvenode config set --acmedomain0 own.example.com
openssl req -x509 -newkey rsa:2048 -nodes -keyout own.key -out own.pem -subj /CN=own.example.com 2>&1
pvenode cert set own.pem own.key`)
  clusterCertificates = await readClusterCertificates()
  user.commit({ ...proxmox('web'), ...acme({ names: ['pve1.example.com'] }), 'files/root.pem': pebble.directoryRoot })
  await user.quorate('secrets keygen')
  await user.quorate('secrets generate acme.account')
  user.commit()
  const { exit, output } = await user.quorate('deploy --apply', null)
  assert.ok(exit !== 0 && output.includes('orders no certificate'), output)
  assert.is(pebble.counts().orders, 0)
  await sh('pvenode config set --delete acmedomain0')
})

test('without HAProxy, the node answers the HTTP challenge during the order', async () => {
  await user.quorate('deploy --apply')
  await verify('pve1.example.com')
  assert.is(await sh('ss -Hltn sport = :80'), '')
})

test('removing "certificate" restores the certificate that was installed by hand', async () => {
  user.commit(proxmox())
  await user.quorate('deploy --apply')
  await verify('own.example.com', 'own')
  assert.is(await sh('find /etc /var/lib/quorate -maxdepth 3 -name "*pveproxy-cert*" -o -name quorate-pveproxy'), '')
})

test('a wildcard certificate is ordered with the DNS challenge', async () => {
  const script = `#!/bin/sh\n[ "$1" = remove ] || curl -sSf -d "{\\"host\\":\\"$2.\\",\\"value\\":\\"$3\\"}" ${pebble.dnsApi}/set-txt\n`
  const dns = { own: { script: { file: 'dns.sh' }, nameServers: ['127.0.0.2'], waitSeconds: 1 } }
  await sh('pvenode cert delete')
  const files = acme({ names: ['*.example.com'], dns: 'own' }, dns)
  user.commit({ ...proxmox({ pve1: 'web' }), ...files, 'files/dns.sh': script })
  await user.quorate('deploy --apply')
  await verify('any.example.com')
})

test('with HAProxy on port 80, HAProxy answers the HTTP challenge', async () => {
  await sh('mkdir /srv/site; systemd-run -q --unit site python3 -m http.server --directory /srv/site 8080')
  const frontends = { web: { listen: [{ network: 'lan', port: 80 }], backend: 'web' } }
  const backends = { web: { network: 'lan', port: 8080, servers: { pve1: {} } } }
  const haproxy = JSON.stringify({ hosts: ['pve1'], frontends, backends })
  user.commit({ ...acme({ names: ['other.example.com'] }), 'files/dns.sh': null, 'services/haproxy.yaml': haproxy })
  // The image has Debian's haproxy.cfg.
  await user.quorate('deploy --apply --adopt')
  await verify('other.example.com')
  await user.quorate('drift')
})

test('without an earlier certificate, removing "certificate" restores Proxmox VE\'s own, unchanged', async () => {
  user.commit(proxmox())
  await user.quorate('deploy --apply')
  await nodes.until('pve1', 'curl -sS --cacert /etc/pve/pve-root-ca.pem https://127.0.0.1:8006/', 60)
  assert.is(await readClusterCertificates(), clusterCertificates)
})

test.after(async () => {
  pebble.stop()
  await nodes.twin.close()
})

test.run()
