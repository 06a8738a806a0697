/** What the ACME client must do, by the title of its test. Each scenario gets a new host and a new authority. */
import { X509Certificate, createPrivateKey } from 'node:crypto'
import { readFileSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import * as assert from 'uvu/assert'
import type { PebbleOptions } from '../../rehearsal/machines/acme/pebble.ts'
import { hostAddress, httpGet, type ClientHost } from './client-host.ts'

interface ClientScenario {
  readonly pebble?: Partial<PebbleOptions>
  run(host: ClientHost): void | Promise<void>
}

/** An address of the namespace on which nothing listens. */
const deadAddress = '127.0.0.9'

export const clientScenarios: Readonly<Record<string, ClientScenario>> = {
  'HAProxy answers challenges for its own names only, over IPv4 and IPv6': {
    run() {
      const path = '/.well-known/acme-challenge/to_ken-1'
      for (const address of [hostAddress, '[2001:db8::11]'])
        assert.match(httpGet('WIKI.example.com:80', path, address), /^to_ken-1\.[\w-]{43} 200$/)
      assert.not.match(httpGet('other.example.com', path), 'to_ken')
      assert.not.match(httpGet('wiki.example.com', `${path}<b>`), 'to_ken')
    },
  },

  'an order replaces the placeholder certificate despite rejected nonces, and is not repeated': {
    pebble: { rejectedNonces: 3 },
    run({ client, state, pebble, reloads }) {
      assert.equal([client('status', 'wiki').exit, state('fullchain.pem')], [1, null])
      assert.is(client('renew-due').exit, 0)
      assert.is(pebble.counts().orders, 0, 'the timer leaves the first order to the deployment')
      const { exit, out } = client('order', 'wiki')
      assert.is(exit, 0, out)
      const certificate = new X509Certificate(state('fullchain.pem') ?? '')
      assert.is(certificate.subjectAltName, 'DNS:wiki.example.com, DNS:www.example.com')
      assert.ok(certificate.checkPrivateKey(createPrivateKey(state('privkey.pem') ?? '')))
      assert.is(state('server.pem'), `${state('fullchain.pem')}${state('privkey.pem')}`)
      assert.is(statSync('/var/lib/quorate/acme/wiki/privkey.pem').mode & 0o777, 0o600)
      const counts = pebble.counts()
      for (const verb of ['status', 'order', 'retry', 'renew-due'])
        assert.equal(client(verb, 'wiki'), { exit: 0, out: '' })
      assert.equal([pebble.counts(), reloads()], [counts, 1])
    },
  },

  'new names or a new directory cause an order, but returning to the old ones does not': {
    run({ client, state, pebble, configure }) {
      configure({ names: ['wiki.example.com'] })
      client('order', 'wiki')
      const first = state('server.pem')
      configure({ names: [`${'a'.repeat(63)}.example.com`], directory: pebble.directory })
      assert.match(client('order', 'wiki').out, 'the authority says')
      configure({ names: ['www.example.com'] })
      assert.is(client('order', 'wiki').exit, 0)
      configure({ directory: `${pebble.directory}?other` })
      assert.is(client('order', 'wiki').exit, 0)
      assert.is.not(state('server.pem'), first)
      configure({ names: ['wiki.example.com'], directory: pebble.directory })
      assert.is(client('order', 'wiki').exit, 0)
      assert.equal([state('server.pem'), pebble.counts().certificates], [first, 3])
    },
  },

  "a failed validation reports the CA's message, and retries stop at the host's share of the rate limit": {
    pebble: { resolvesTo: deadAddress },
    run({ client, state, pebble, configure }) {
      configure({ names: ['wiki.example.com'], failuresPerHour: 2 })
      const placeholder = state('server.pem')
      const exits = [1, 2, 3].map(() => client('order', 'wiki').exit)
      assert.equal([exits, pebble.counts().orders], [[3, 3, 75], 2])
      assert.match(state('error') ?? '', /^the authority says: .*wiki\.example\.com.*connection refused\n$/)
      assert.match(client('status', 'wiki').out, 'connection refused')
      assert.is(state('server.pem'), placeholder)
      pebble.resolve('wiki.example.com', hostAddress)
      ageFailures(3600)
      assert.is(client('order', 'wiki').exit, 0)
      assert.is(state('error'), null)
    },
  },

  'an unreachable or untrusted CA does not count as a failed validation': {
    run({ client, pebble, configure }) {
      configure({ failuresPerHour: 1, directory: `https://${deadAddress}:14000/dir` })
      assert.match(client('order', 'wiki').out, /curl: \(7\)/)
      configure({ directory: pebble.directory, hasPrivateRoots: false })
      const { exit, out } = client('order', 'wiki')
      assert.is(exit, 1)
      assert.match(out, /curl: \(60\)/)
      configure({ hasPrivateRoots: true })
      assert.is(client('order', 'wiki').exit, 0)
    },
  },

  'a failed reload is retried without a new order': {
    run({ client, pebble, reloads }) {
      writeFileSync('/run/broken', '')
      assert.is(client('order', 'wiki').exit, 1)
      assert.match(client('status', 'wiki').out, /is issued, but not in use: systemctl .* failed: broken/)
      rmSync('/run/broken')
      assert.is(client('renew-due').exit, 0)
      assert.equal([client('status', 'wiki'), pebble.counts().orders, reloads()], [{ exit: 0, out: '' }, 1, 2])
    },
  },

  'the timer renews once the remaining lifetime falls below renewAtPercent, and backs off after a failure': {
    run({ client, state, pebble, configure }) {
      configure({ names: ['wiki.example.com'] })
      client('order', 'wiki')
      const first = state('fullchain.pem') ?? ''
      ageIssuedFiles(2 * 86_400)
      pebble.resolve('wiki.example.com', deadAddress)
      // Nearly the whole lifetime is left, so only a share of 100 % makes the renewal due.
      configure({ renewAtPercent: 99 })
      assert.equal([client('renew-due').exit, pebble.counts().orders], [0, 1])
      configure({ renewAtPercent: 100 })
      assert.is.not(client('renew-due').exit, 0)
      assert.match(client('status', 'wiki').out, 'connection refused')
      pebble.resolve('wiki.example.com', hostAddress)
      client('renew-due')
      assert.equal([state('fullchain.pem'), pebble.counts().orders], [first, 2])
      ageFailures(3601)
      assert.is(client('renew-due').exit, 0)
      assert.is.not(state('fullchain.pem'), first)
      assert.is(state('error'), null)
    },
  },
}

function ageFailures(seconds: number): void {
  const file = '/var/lib/quorate/acme/_failures.json'
  const failures = JSON.parse(readFileSync(file, 'utf8')) as readonly { readonly time: number }[]
  writeFileSync(file, JSON.stringify(failures.map((failure) => ({ ...failure, time: failure.time - seconds }))))
}

function ageIssuedFiles(seconds: number): void {
  const folder = '/var/lib/quorate/acme/_issued'
  const time = Date.now() / 1000 - seconds
  for (const name of readdirSync(folder)) utimesSync(`${folder}/${name}`, time, time)
}
