/** The DNS hooks, with real BIND, dig and nsupdate. Cloudflare's API is a test double. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { dnsHook, dnsHookSettings, type DnsProvider } from '../../../renderers/acme/dns/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { daemonSkipReason } from '../daemons/namespace.ts'
import { startDnsNamespace, type DnsNamespace } from './dns-namespace.ts'
import { cloudflareApi, cloudflareToken, dnsAddresses, tsigSecret, userScript } from './name-servers.ts'

const tests = suite('DNS hooks')
const skipReason = daemonSkipReason('named', 'nsupdate', 'dig', 'python3', 'nsenter', 'ip', 'ss')
const test = testUnlessSkipped(skipReason, tests)
let dns: DnsNamespace
if (skipReason === null) {
  tests.before(async () => void (dns = await startDnsNamespace()))
  tests.after(() => dns.close())
}

const files = {
  'dns.sh': userScript,
  'fails.sh': '#!/bin/sh\necho "401: the key $ACME_DNS_SECRET has expired"\nexit 3\n',
  'no-interpreter.sh': '#!/usr/bin/missing\n',
}
const rfc2136 = { server: dnsAddresses.provider, key: 'acme' }
const cloudflare = { api: cloudflareApi }
const script = { file: 'dns.sh', secret: true }

/** Installs a provider, and returns functions that call its hook for the challenge of a domain. */
function install(provider: DnsProvider, secret: string) {
  const hook = dnsHook('main', dnsHookSettings({ files } as unknown as Lab, { waitSeconds: 60, ...provider }))
  dns.install(hook.files, secret)
  const call = (action: string, domain: string, value: string) =>
    dns.run(...hook.command, action, `_acme-challenge.${domain}`, value)
  return {
    call,
    async succeeds(action: string, domain: string, value: string) {
      assert.equal(await call(action, domain, value), { status: 0, stdout: '', stderr: '' })
    },
    async fails(domain: string, message: RegExp, value = 'value') {
      const { status, stdout, stderr } = await call('add', domain, value)
      assert.equal([status, stdout], [1, ''], stderr)
      assert.match(stderr, /^DNS provider main: .*\n$/)
      assert.match(stderr, message)
      assert.not.match(stderr, secret)
    },
  }
}

const providers = [
  ['Cloudflare', { cloudflare }, cloudflareToken],
  ['RFC 2136', { rfc2136 }, tsigSecret],
  ['a script', { script }, tsigSecret],
] as const

for (const [title, provider, secret] of providers) {
  test(`${title}: concurrently added values are all published before the hook returns, and can be removed singly`, async () => {
    const hook = install(provider, secret)
    await Promise.all(['-first', '_second'].map((value) => hook.succeeds('add', 'example.co.uk', value)))
    assert.equal(await dns.values('_acme-challenge.example.co.uk'), ['-first', '_second'])
    await hook.succeeds('add', 'example.co.uk', '-first')
    await hook.succeeds('remove', 'example.co.uk', '_second')
    await hook.succeeds('remove', 'example.co.uk', '_second')
    assert.equal(await dns.values('_acme-challenge.example.co.uk'), ['-first'])
    await hook.succeeds('remove', 'example.co.uk', '-first')
  })

  test(`${title}: the record goes to the closest zone, and follows a CNAME unless it comes from a wildcard`, async () => {
    const hook = install(provider, secret)
    const targets = {
      'a.b.lab.example.co.uk': '_acme-challenge.a.b.lab.example.co.uk',
      'moved.example.co.uk': 'moved.lab.example.co.uk',
      'www.manual.net': 'manual.lab.example.co.uk',
      'wiki.apps.example.co.uk': '_acme-challenge.wiki.apps.example.co.uk',
    }
    const tryDomain = async ([domain, target]: readonly [string, string]) => {
      await hook.succeeds('add', domain, 'value')
      assert.equal(await dns.values(target), ['value'], domain)
      await hook.succeeds('remove', domain, 'value')
      assert.equal(await dns.values(target), [], domain)
    }
    await Promise.all(Object.entries(targets).map(tryDomain))
  })
}

test('the hook fails if a name server does not get the record', () =>
  install({ rfc2136, waitSeconds: 1 }, tsigSecret).fails('stale.net', /ns2.stale.net did not have it after 1 s/))

test('nameServers replaces the name servers of the zone', () =>
  install({ rfc2136, nameServers: ['::1'] }, tsigSecret).succeeds('add', 'a.stale.net', 'value'))

test('a name server that cannot be queried is reported, and does not fail the hook', async () => {
  const hook = install({ rfc2136: { ...rfc2136, server: '::1' }, waitSeconds: 1 }, tsigSecret)
  const { status, stderr } = await hook.call('add', 'partial.net', 'value')
  assert.is(stderr, '_acme-challenge.partial.net could not be verified at ns2.partial.net; continuing\n')
  assert.is(status, 0)
})

test('a loop of CNAME records and a value that is not a challenge are refused', async () => {
  const hook = install({ rfc2136 }, tsigSecret)
  await hook.fails('loop.example.co.uk', /form a loop/)
  await hook.fails('example.co.uk', /is not an ACME challenge/, 'two\nlines')
})

test("Cloudflare's error messages are reported, without the token", async () => {
  const domain = 'example.co.uk'
  await install({ cloudflare }, 'wrong-token').fails(domain, /HTTP 403: Invalid access token \(code 9109\)/)
  await install({ cloudflare }, 'Bearer token').fails(domain, /acme.dns.main must be only the API token/)
  await install({ cloudflare }, cloudflareToken).fails('manual.net', /sees no zone that contains/)
  await install({ cloudflare: { api: 'http://127.0.0.1:1' } }, cloudflareToken).fails(domain, /Connection refused/)
})

test("an RFC 2136 server's error messages are reported, without the key", async () => {
  const domain = 'example.co.uk'
  await install({ rfc2136 }, btoa('wrong key')).fails(domain, /refused the key acme: NOTAUTH/)
  await install({ rfc2136 }, 'not base64').fails(domain, /acme.dns.main must be only the TSIG key's value/)
  await install({ rfc2136: { ...rfc2136, port: 54 } }, tsigSecret).fails(domain, /port 54 does not answer/)
  const readOnly = install({ rfc2136: { ...rfc2136, server: dnsAddresses.manual } }, tsigSecret)
  await readOnly.fails('manual.net', /in the zone manual.net: update failed: REFUSED/)
})

test("a script's error messages are reported, without the secret", async () => {
  const failing = install({ script: { file: 'fails.sh', secret: true } }, 'the-secret')
  await failing.fails('example.co.uk', /fails.sh add \S+ exited with 3: 401: the key \[secret\] has expired/)
  await install({ script: { file: 'no-interpreter.sh' } }, 'none').fails('example.co.uk', /could not be started/)
})

tests.run()
