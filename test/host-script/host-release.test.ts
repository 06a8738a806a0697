/**
 * Releases a host with the real host script. Checks what is removed, what remains, and what an interrupted release
 * leaves behind.
 */
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles } from '../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { useAndClose } from '../tools/closing.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suite<{ host: LocalHost }>('host script: release')

const guard = '/etc/systemd/system/quorate-guard.service'
const key = '-----BEGIN RSA PRIVATE KEY-----\n'

/** Creates a host with one file deployed over an existing file, and a key that was generated on the host. */
async function deployed(upTo: 'armed' | 'confirmed' = 'confirmed'): Promise<LocalHost> {
  const host = await createLocalHost()
  host.write('/etc/web/web.conf', 'somebody\n')
  const place = { path: '/etc/web/web.conf', mode: '0644', owner: 'root:root', store: 'disk' } as const
  const content = {
    hash: contentSha256('ours\n'),
    renderHash: contentSha256('ours\n'),
    source: Buffer.from('ours\n'),
    serial: null,
  }
  const file = { ...place, op: 'put', expectedHash: contentSha256('somebody\n'), ...content } as const
  const record = { manifest: minimalManifest, deployed: '{"commit":null}\n' }
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files: [file],
    actions: [],
    copyRestoreActions: [],
    record,
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
  if (upTo === 'armed') return host
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'confirm', 'g1')
  host.write('/var/lib/quorate/keys/vpn.host.pem', key, 0o600)
  return host
}

/** Writes the same state directly, which is faster for tests that need it many times. */
async function written(): Promise<LocalHost> {
  const host = await createLocalHost()
  const state = {
    'manifest.json': minimalManifest,
    deployed: '{}\n',
    files: '',
    'host.sh': '',
    'generations/g1/done': '',
  }
  for (const [name, text] of Object.entries(state)) host.write(`/var/lib/quorate/${name}`, text)
  host.write('/var/lib/quorate/adopted/list', 'g1-0\t/etc/web/web.conf\n')
  host.write(adopted, 'somebody\n')
  host.write('/var/lib/quorate/keys/vpn.host.pem', key, 0o600)
  host.write('/etc/web/web.conf', 'ours\n')
  host.write(guard, '')
  return host
}

/** Returns the reason why the host refuses to be released. */
async function refusal(host: LocalHost): Promise<string> {
  const error = await callFencedVerb(host, 'release', 'apply').catch((thrown: unknown) => thrown)
  return error instanceof Error ? error.message : 'it did'
}

const adopted = '/var/lib/quorate/adopted/g1-0'

function assertReleased(host: LocalHost): void {
  assert.is(host.read('/etc/web/web.conf'), 'ours\n')
  assert.is(host.read('/var/lib/quorate/keys/vpn.host.pem'), key)
  assert.is(host.read(adopted), 'somebody\n')
  assert.equal(readdirSync(join(host.root, 'var/lib/quorate')).toSorted(), ['adopted', 'keys'])
  assert.is(host.read(guard), null)
  assert.equal(readdirSync(join(host.root, 'run')), [])
}

test('release removes all state except keys and the originals of adopted files, and touches no service', () =>
  useAndClose(deployed(), async (host) => {
    assert.ok(host.read(guard))
    mkdirSync(join(host.root, 'run/quorate.abc123'))
    const callCount = host.systemctlCalls().length
    const { records } = await callFencedVerb(host, 'release', 'apply')
    assert.equal(records, [
      ['kept', '/var/lib/quorate/keys/vpn.host.pem', '-'],
      ['kept', adopted, '/etc/web/web.conf'],
      ['state'],
      ['released'],
    ])
    assertReleased(host)
    assert.equal(host.systemctlCalls().slice(callCount), [
      'stop quorate-revert-*.timer quorate-arm-*.timer',
      'disable quorate-guard.service',
      'daemon-reload',
    ])
  }))

test('release does not keep the original of an adopted file if the file still has that content', () =>
  useAndClose(deployed(), async (host) => {
    host.write('/etc/web/theirs.conf', 'theirs\n')
    host.write('/var/lib/quorate/adopted/g1-1', 'theirs\n')
    host.write('/var/lib/quorate/adopted/list', 'g1-1\t/etc/web/theirs.conf\ng1-0\t/etc/web/web.conf\n')
    const { records } = await callFencedVerb(host, 'release', 'apply')
    assert.equal(
      records.filter(([kind]) => kind === 'kept').map(([, path]) => path),
      ['/var/lib/quorate/keys/vpn.host.pem', adopted],
    )
    assert.equal(readdirSync(join(host.root, 'var/lib/quorate/adopted')).toSorted(), ['g1-0', 'list'])
    assert.is(host.read('/var/lib/quorate/adopted/list'), 'g1-0\t/etc/web/web.conf\n')
  }))

test('after a kill at any point of a release, the next call completes it', async () => {
  let calls = 0
  let wasKilled = true
  while (wasKilled) {
    calls += 1
    wasKilled = await useAndClose(written(), async (host) => {
      host.killAt(calls)
      await callFencedVerb(host, 'release', 'apply').catch(() => {})
      const isKilled = host.wasKilled()
      if (isKilled) {
        assert.is(host.read('/etc/web/web.conf'), 'ours\n')
        assert.is(host.read('/var/lib/quorate/keys/vpn.host.pem'), key)
        assert.is(host.read(adopted), 'somebody\n')
        await rawQuery(host.session, 'host', 'fence', [], [['raise', '1', 'token']], 10_000)
        await callFencedVerb(host, 'release', 'apply')
      }
      assertReleased(host)
      return isKilled
    })
  }
  assert.ok(calls > 5, `it was over after ${calls} calls`)
})

test('a host with an armed step is not released, and keeps its generation and boot guard', () =>
  useAndClose(deployed('armed'), async (host) => {
    const why = await refusal(host)
    assert.match(why, 'host refuses to release: generation g1 is still armed')
    assert.ok(existsSync(join(host.root, 'var/lib/quorate/generations/g1/armed')))
    assert.ok(host.read(guard))
  }))

test('a host that still has to rearm HA is not released', () =>
  useAndClose(written(), async (host) => {
    host.write('/var/lib/quorate/ha', 'step 1 boot\n')
    const why = await refusal(host)
    assert.match(why, 'HA is disarmed for a step, and this node still has to rearm it')
    assert.ok(host.read('/var/lib/quorate/ha'))
  }))

test('a run that was taken over cannot release a host', () =>
  useAndClose(written(), async (host) => {
    host.session.setFence(0)
    const why = await refusal(host)
    assert.match(why, 'another run has taken over')
    assert.ok(host.read('/var/lib/quorate/manifest.json'))
  }))

test.run()
