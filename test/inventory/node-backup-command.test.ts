/**
 * Node backups stored outside the lab are complete, are encrypted for the lab's administrators, and can be extracted
 * with age and tar.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { collectInitAnswers } from '../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../scripts/lib/repository/lab-files.ts'
import { runKeepCommand, type KeepCommandOptions } from '../../scripts/commands/keep.ts'
import { assertContract } from '../contracts/contract.ts'
import { startTestBench } from '../deployment/bench.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { useAndClose } from '../tools/closing.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = createTempFolder()

/** Writes the relevant part of what `quorate init` generates. */
async function writeLab(recipient: string): Promise<string> {
  const node = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24']
  const files = generateNewLabYamlFiles(
    await collectInitAnswers({ node, guests: 'none' }, 'lab', renderers, null),
    renderers,
  )
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  for (const [path, text] of Object.entries(files)) write(`lab/${path}`, text)
  write('.sops.yaml', `creation_rules:\n  - path_regex: lab/secrets\\.yaml$\n    age: ${recipient}\n`)
  return join(folder, 'lab')
}

test('keep saves a backup of each node that a recipient can decrypt, and repeats it when it is due', async () => {
  const identity = await generateIdentity()
  const lab = await writeLab(await identityToRecipient(identity))
  const quiet = { note: () => {}, colour: false, warnings: false }
  const rendering = await renderLabOrThrow(lab, folder, renderers, quiet)
  await useAndClose(startTestBench(rendering, 20, renderers), async (bench) => {
    const printed: string[] = []
    const { terminal } = recordingTerminal({ out: (text) => void printed.push(text) })
    const options: KeepCommandOptions = { lab, to: join(folder, 'kept'), now: false, json: true }
    let ahead = 0
    const clock = { ...bench.lab.clock, now: () => bench.lab.clock.now() + ahead }
    const kept = () => runKeepCommand(options, terminal, { connect: () => Promise.resolve(bench.connect), clock })
    writeFileSync(join(bench.lab.folder('pve1'), 'etc/pve/storage.cfg'), 'dir: local\n\tpath /var/lib/vz\n')
    assert.is(await kept(), 0)
    assertContract('keep', JSON.parse(printed[0] ?? ''))
    const files = readdirSync(options.to).toSorted()
    assert.is(files.length, 2)

    const decrypter = new Decrypter()
    decrypter.addIdentity(identity)
    const sealed = readFileSync(join(options.to, files[0] ?? ''))
    // Searches for longer strings, because two letters would appear by chance in this many random bytes.
    assert.ok(sealed.toString('latin1').startsWith('age-encryption.org/v1\n'), 'it is encrypted')
    assert.not.ok(sealed.includes('/var/lib/vz'), 'the file contains no plaintext')
    const opened = join(folder, 'pve1')
    mkdirSync(opened)
    execFileSync('tar', ['-xz', '-C', opened], { input: await decrypter.decrypt(sealed) })
    assert.match(readFileSync(join(opened, 'pve/storage.cfg'), 'utf8'), 'dir: local')
    assert.ok(existsSync(join(opened, 'config.db')))
    assert.ok(existsSync(join(opened, 'etc/ssh/ssh_host_ed25519_key')))

    assert.is(await kept(), 0)
    assert.equal(readdirSync(options.to).toSorted(), files, 'no backup is due yet')
    ahead = 25 * 3_600_000
    await bench.lab.node('pve2').kill()
    const error = await kept().catch((thrown: unknown) => thrown)
    assert.instance(error, FailureError)
    assert.is(readdirSync(options.to).length, 3, 'an offline node does not block the other backups')
  })
})

test('without a usable age recipient, keep fails before it connects to a host', async () => {
  const lab = await writeLab('ssh-ed25519-of-somebody')
  const { terminal } = recordingTerminal()
  const reach = { connect: () => Promise.reject(new Error('a host is asked')), clock: { now: () => 0 } as never }
  const error = await runKeepCommand({ lab, to: join(folder, 'none'), now: true, json: false }, terminal, reach).catch(
    (thrown: unknown) => thrown,
  )
  assertFailure((error as FailureError).failure, 'recipients-unusable', ['ssh-ed25519-of-somebody'])
  assert.not.ok(existsSync(join(folder, 'none')))
})

test.run()
