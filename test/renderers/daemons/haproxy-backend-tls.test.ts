/** Runs a real HAProxy in front of a server that accepts only TLS. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../../settings/state.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildSmallLab } from '../small-lab.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

/** $1: the rendered /etc/haproxy; $2: the certificates; $3: the one that the system trusts. The server replies with the SNI. */
const script = `
set -e
mount -t tmpfs tmpfs /run; mount --bind "$1" /etc/haproxy; mount -t tmpfs tmpfs /etc/ssl/certs
cp "$2/$3.crt" /etc/ssl/certs/ca-certificates.crt
mkdir /run/haproxy
ip link set lo up; ip addr add 10.9.0.1/32 dev lo
cat >/run/server.cfg <<END
frontend server
  mode http
  timeout client 5s
  bind 10.9.0.1:8006 ssl crt $2/own.crt
  http-request return status 200 content-type text/plain lf-string "sni=%[ssl_fc_sni]"
END
haproxy -D -f /run/server.cfg
sed -i -E '/^ +(user|group|chroot|log) /d; /httplog/d' /etc/haproxy/haproxy.cfg
haproxy -dW -D -f /etc/haproxy/haproxy.cfg
for try in $(seq 100); do
  curl -sS --unix-socket /run/haproxy/quorate.sock http://localhost/metrics |
    grep '^haproxy_server_check_status.*state="L.* 1$' && break
  sleep 0.1
done
curl -sS --max-time 10 http://10.9.0.1/
`

const it = testUnlessSkipped(daemonSkipReason('haproxy', 'ip', 'curl', 'openssl'), test)

function createCertificate(folder: string, name: string): string {
  const path = join(folder, `${name}.crt`)
  const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=app.test'.split(' ')
  execFileSync('openssl', [...request, '-out', path, '-keyout', `${path}.key`], { stdio: 'pipe' })
  return `files/${name}.crt: ${JSON.stringify(readFileSync(path, 'utf8'))}`
}

const refused = /L6RSP[^]*503 Service/

for (const [tls, trusted, expected] of [
  ['{ verify: false }', 'other', /L7OK[^]*sni=/],
  ['{ caFile: own.crt }', 'other', /L7OK[^]*sni=/],
  ['{ name: app.test }', 'own', /L7OK[^]*sni=app\.test/],
  ['{ name: app.test }', 'other', refused],
  ['{ caFile: own.crt, name: wrong.test }', 'own', refused],
  ['{ caFile: other.crt }', 'own', refused],
  ['null', 'own', /503 Service/],
] as const) {
  it(`tls: ${tls}, on a host that trusts ${trusted}.crt`, () =>
    withTempFolder(async (folder) => {
      const service = `services/haproxy.yaml:
        hosts: [n1]
        frontends: { www: { backend: app, listen: [{ network: lan, port: 80 }] } }
        backends: { app: { network: lan, port: 8006, servers: { n1: {} }, check: { path: '/a%20b:c,d@e' }, tls: ${tls} } }`
      const { lab } = requireValidLabState(
        buildSmallLab(service, createCertificate(folder, 'own'), createCertificate(folder, 'other')),
      )
      await withFilledFiles(lab, (filled) => {
        const { status, stdout, stderr } = inNamespace(script, join(filled, 'n1/etc/haproxy'), folder, trusted)
        assert.is(status, 0, stderr)
        assert.match(stdout, expected, stdout)
        return Promise.resolve()
      })
    }))
}

test.run()
