/** Orders wildcards with the rendered client, real dehydrated, pebble and BIND. Cloudflare's API is a test double. */
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { dnsHook, dnsHookSettings } from '../../../renderers/acme/dns/index.ts'
import { acmeParts } from '../../../renderers/acme/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { useAndClose } from '../../tools/closing.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { pebblePrograms, startPebble } from '../../rehearsal/machines/acme/pebble.ts'
import { daemonSkipReason } from '../daemons/namespace.ts'
import { startDnsNamespace } from './dns-namespace.ts'
import { cloudflareApi, cloudflareToken, dnsAddresses, tsigSecret, userScript } from './name-servers.ts'

const tests = suite('orders by DNS')
const test = testUnlessSkipped(daemonSkipReason('named', 'nsupdate', 'python3', 'dehydrated', ...pebblePrograms), tests)

const lab = { files: { 'dns.sh': userScript } } as unknown as Lab
const providers = [
  ['Cloudflare', { cloudflare: { api: cloudflareApi } }, cloudflareToken],
  ['RFC 2136', { rfc2136: { server: dnsAddresses.provider, key: 'acme' } }, tsigSecret],
  ['a script', { script: { file: 'dns.sh', secret: true } }, tsigSecret],
] as const
const names = ['*.example.co.uk', 'example.co.uk']
const order = `import json, order
print(order.order_certificate(json.load(open("certificates/all.json"))))`

for (const [title, provider, secret] of providers)
  test(`${title}: a wildcard and its domain are issued, and no record remains`, () =>
    useAndClose(startDnsNamespace(), async (dns) => {
      const authority = { folder: join(dns.folder, 'pebble'), address: '127.0.0.2', resolvesTo: '127.0.0.2' }
      const pebble = await startPebble({ ...authority, enter: dns.enter, dnsServer: `${dnsAddresses.provider}:53` })
      try {
        const main = dnsHookSettings(lab, provider)
        const parts = acmeParts({
          email: 'admin@example.com',
          directory: pebble.directory,
          roots: pebble.directoryRoot,
          minute: 0,
          renewAtPercent: 33,
          certificates: [{ name: 'all', names, provider: 'main', install: [], failuresPerHour: 4 }],
          providers: { main },
        })
        const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
        const accountKey = privateKey.export({ type: 'pkcs1', format: 'pem' })
        for (const { files } of parts) dns.install(files, accountKey)
        dns.install(dnsHook('main', main).files, secret)
        const { status, stdout, stderr } = await dns.run('env', '-C', '/etc/quorate/acme', 'python3', '-c', order)
        assert.is(status, 0, stderr)
        assert.equal(new X509Certificate(stdout).subjectAltName?.replaceAll('DNS:', '').split(', ').toSorted(), names)
        assert.equal(await dns.values('_acme-challenge.example.co.uk'), [])
      } finally {
        pebble.stop()
      }
    }))

tests.run()
