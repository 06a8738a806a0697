import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseContainerLogs, readContainerLogs } from '../../scripts/lib/engine/step/container-logs.ts'
import { fakeSession } from '../deployment/raw-calls.ts'
import { containerProbe, scriptProbes } from './scripted-probes.ts'

const probes = [{ host: 'box', probe: containerProbe }]

function clean(lines: readonly string[], secrets: readonly string[] = []): readonly string[] {
  return parseContainerLogs(lines.map((line) => `web | ${line}\n`).join(''), secrets).flatMap((log) => log.lines)
}

test('secrets that the run has not used are masked too', async () => {
  const host = scriptProbes(() => [0, 'web | cannot log in with kestrel-42x\ndb | ready\n'])
  const secrets = { value: () => '', usedValues: () => [], allValues: [{ id: 'other', value: 'kestrel-42x' }] }
  assert.equal(await readContainerLogs({ ...host, secrets }, probes), [
    { host: 'box', application: 'shop', service: 'web', lines: ['cannot log in with ***'] },
    { host: 'box', application: 'shop', service: 'db', lines: ['ready'] },
  ])
})

test('a secret is masked in its encodings, and if a colour code interrupts it', () => {
  const secret = 'a b$"/\\c-heron'
  const forms = [secret, encodeURIComponent(secret), `a b\u001B[31m${secret.slice(3)}`]
  assert.equal(clean(forms, [secret]), ['***', '***', '***'])
})

test('a secret with several lines, and what looks like a secret, are masked', () => {
  assert.equal(clean(['got one', 'two', 'x'], ['one\ntwo\nx']), ['got ***'])
  assert.equal(clean(['postgres://shop:Zr8kq2LmWv41@db/shop']), ['postgres://shop:***@db/shop'])
})

test('a line is shortened only after it is masked', () => {
  const [line = ''] = clean([`${'word '.repeat(79)}red fox jumps ${'word '.repeat(99)}`], ['red fox jumps'])
  assert.ok(line.length < 410)
  assert.not.match(line, 'red')
})

test('only the last lines remain, without control characters', () => {
  const lines = clean(Array.from({ length: 99 }, (_, index) => `\u001B[1;32m${index}\u001B[0m\u0007\u202E\r`))
  assert.equal([lines.length, lines.at(-1)], [16, '98'])
})

test('a host that fails or hangs yields no logs', async () => {
  const gone = scriptProbes(() => null)
  assert.equal(await readContainerLogs(gone, probes), [])

  const session = fakeSession(() => new Promise(() => {}))
  const after = (_ms: number, callback: () => void) => (setImmediate(callback), () => {})
  assert.equal(await readContainerLogs({ session, clock: { ...gone.clock, after } }, probes), [])
})

test.run()
