import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import { runImportCommand, type ImportCommandOptions } from '../../scripts/commands/import.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { assertContract } from '../contracts/contract.ts'
import { startTestBench } from '../deployment/bench.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { useAndClose } from '../tools/closing.ts'
import { createTempFolder } from '../tools/folders.ts'

const test = suite<{ folder: string; path: string | undefined }>('quorate import')
test.before.each((context) => {
  context.folder = createTempFolder()
  context.path = process.env['PATH']
})
test.after.each(({ path }) => {
  process.env['PATH'] = path
})

test('importing a host over SSH writes a valid lab, with the pinned host key and without any secret', async ({
  folder,
}) => {
  const { rendering } = renderLab(await loadTestLab('example'), renderers, {})
  await useAndClose(startTestBench(rendering, 20, renderers, { configured: true }), async (bench) => {
    const { port } = bench.lab.node('pve1')
    const [, pin] = /^198\.51\.100\.11 (ssh-\S+ \S+)/m.exec(bench.lab.knownHosts) ?? []
    const other = 'gone.example.net ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ8XnXy0x2wWg5Yl2w1f8xW8m4n6b9k1s2d3f4g5h6j7\n'
    writeFileSync(join(folder, 'pins'), `${other}[127.0.0.1]:${port} ${pin}\n`)
    writeFileSync(join(folder, 'key'), bench.lab.privateKey)
    const out = join(folder, 'lab')
    const options: ImportCommandOptions = {
      positionals: ['pve1=127.0.0.1'],
      out,
      user: 'root',
      port: String(port),
      identity: join(folder, 'key'),
      knownHosts: join(folder, 'pins'),
      json: true,
    }
    process.env['PATH'] = '/usr/bin:/bin'
    const { printed, terminal } = recordingTerminal()
    assert.is(await runImportCommand(options, terminal), 0)
    const document = JSON.parse(printed.out) as {
      lab: string | null
      written: string[]
      secrets: { unset: { id: string }[] }
    }
    assertContract('inventory', document)
    assert.is(document.lab, 'example')
    assert.equal(
      document.secrets.unset.map(({ id }) => id),
      ['keepalived.services.password', 'tinc.cluster.pve1', 'tinc.services.pve1'],
    )
    assert.is(readFileSync(join(out, 'known_hosts'), 'utf8'), `[127.0.0.1]:${port} ${pin}\n`)
    assert.is(await runCheckCommand({ lab: out, json: false }, recordingTerminal().terminal), 0)
    for (const path of ['etc/keepalived/keepalived.conf', 'etc/tinc/cluster/hosts/pve1'])
      assert.is(
        readFileSync(join(out, 'as-found/pve1', path), 'utf8'),
        '',
        'without sops, the secret stays on the host only',
      )
    const texts = document.written.map((path) => readFileSync(join(out, path), 'utf8')).join('')
    const key = readFileSync(join(bench.lab.folder('pve1'), 'etc/tinc/cluster/rsa_key.priv'), 'utf8')
    for (const line of key.trim().split('\n').slice(2, -1)) assert.not.match(texts + printed.out, line)
    const conf = readFileSync(join(bench.lab.folder('pve1'), 'etc/keepalived/keepalived.conf'), 'utf8')
    assert.not.match(texts + printed.out, /auth_pass (\S+)/.exec(conf)?.[1] ?? 'no password')
    assert.equal(readdirSync(folder).toSorted(), ['key', 'lab', 'pins'])
    const again = await runImportCommand(options, terminal).catch((error: unknown) => error)
    assert.ok(again instanceof FailureError && again.exit === 2)
    assert.match(again.failure.what, 'it contains "')
  })
})

test('a non-empty folder is refused before any host is contacted', async ({ folder }) => {
  mkdirSync(join(folder, 'lab'))
  writeFileSync(join(folder, 'lab/notes.txt'), 'mine\n')
  const options = { positionals: ['pve1=192.0.2.1'], out: join(folder, 'lab'), user: 'root', port: '22', json: false }
  const refused = await runImportCommand(options, recordingTerminal().terminal).catch((error: unknown) => error)
  assert.ok(refused instanceof FailureError)
  assert.match(refused.failure.what, 'it contains "notes.txt"')
  assert.ok(existsSync(join(folder, 'lab/notes.txt')))
})

test.run()
