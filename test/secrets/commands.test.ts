/** Tests `quorate secrets` on the example lab. sops is a test double that writes files in the real format. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { PromptInputStream } from '../../scripts/cli/prompts.ts'
import { runSecretsCheckCommand } from '../../scripts/commands/secrets-check.ts'
import { runSecretsEditCommand } from '../../scripts/commands/secrets-edit.ts'
import { runSecretsRotateCommand } from '../../scripts/commands/secrets-rotate.ts'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { assertContract } from '../contracts/contract.ts'
import { expectFailure, assertFailure } from '../tools/assert-refused.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'
import { ageLines, writeSopsText, type SopsOptions, type SopsEntries } from './sops-writer.ts'
import { installFakeSops } from './fake-sops.ts'

const exampleLab = fileURLToPath(new URL('../../docs/examples/demo', import.meta.url))
const mine = await identityToRecipient(await generateIdentity())
const others = await identityToRecipient(await generateIdentity())
const password = 'keepalived.services.password'
const pem = '-----BEGIN RSA PRIVATE KEY-----\nMIIEhunter2\n-----END RSA PRIVATE KEY-----\n'
const hosts = ['pve1', 'pve2', 'pve3'].map((host) => [host, pem] as const)
const all: SopsEntries = [
  ['keepalived', [['services', [['password', 'hunter2s']]]]],
  [
    'tinc',
    [
      ['cluster', hosts],
      ['services', hosts],
    ],
  ],
]

const test = suite<{ folder: string; lab: string; path: string | undefined }>('the secrets commands')
test.before.each(async (context) => {
  context.folder = createTempFolder()
  context.lab = join(context.folder, 'lab')
  context.path = process.env['PATH']
  await cp(exampleLab, context.lab, { recursive: true })
  await writeFile(join(context.folder, 'package.json'), '{}\n')
  process.env['PATH'] = '/nonexistent'
})
test.after.each(({ path }) => {
  process.env['PATH'] = path
})

async function textFor(
  recipients: readonly string[],
  tree: SopsEntries = all,
  over: SopsOptions = {},
): Promise<string> {
  const key = randomBytes(32)
  return writeSopsText(tree, { key, age: await ageLines(recipients, key), ...over })
}

async function writeSecretsAndConfig(lab: string, text: string, recipients = `${mine}, ${others}`): Promise<void> {
  await writeFile(join(lab, 'secrets.yaml'), text)
  const rule = `creation_rules:\n  - path_regex: ^elsewhere/\n    age: age1x\n  - path_regex: lab/secrets\\.yaml$\n`
  await writeFile(join(lab, '../.sops.yaml'), `${rule}    age: ${recipients}\n`)
}

async function runCheck(lab: string) {
  const { printed, terminal } = recordingTerminal()
  const exit = await runSecretsCheckCommand({ lab, json: true }, terminal)
  const document = JSON.parse(printed.out) as { secrets: { id: string; set: boolean }[]; problems: { rule: string }[] }
  assertContract('secrets', document)
  assert.not.match(printed.out, /hunter2/)
  return { exit, document, rules: document.problems.map(({ rule }) => rule) }
}

function piped(text: string): PromptInputStream {
  return PassThrough.from([text])
}

test('check passes without a key if all secrets are set and the recipients match .sops.yaml', async ({ lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const { exit, rules, document } = await runCheck(lab)
  assert.equal({ exit, rules }, { exit: 0, rules: [] })
  assert.equal(document.secrets.length, 7)
  const { printed, terminal } = recordingTerminal()
  await runSecretsCheckCommand({ lab, json: false }, terminal)
  assert.match(printed.out, `set    ${password}  vrrp-password`)
  assert.match(printed.out, '7 secrets, all set, encrypted for 2 recipients; no problems')
})

test('check counts a backup key that the lab no longer uses', async ({ lab }) => {
  const kept: SopsEntries = [['proxmox', [['storage', [['safe', [['key', 'k'.repeat(190)]]]]]]]]
  await writeSecretsAndConfig(lab, await textFor([mine, others], [...all, ...kept]))
  const { printed, terminal } = recordingTerminal()
  await runSecretsCheckCommand({ lab, json: false }, terminal)
  assert.match(printed.out, '8 secrets, all set')
})

test('check reports every secret as unset if the lab has no secrets file', async ({ lab }) => {
  const { exit, rules, document } = await runCheck(lab)
  assert.equal({ exit, rules }, { exit: 1, rules: ['secrets-missing'] })
  assert.ok(document.secrets.every(({ set: isSet }) => !isSet))
})

const [first, ...rest] = all
const faults: readonly (readonly [rule: string, exit: number, text: () => Promise<string>, recipients?: string])[] = [
  ['secret-unset', 1, async () => await textFor([mine, others], [first!])],
  ['secret-unused', 0, async () => await textFor([mine, others], [...all, ['keepalvied', 'hunter2']])],
  ['secret-in-clear', 1, async () => `${await textFor([mine, others])}more: hunter2\n`],
  [
    'password-too-long',
    1,
    async () =>
      await textFor([mine, others], [['keepalived', [['services', [['password', 'hunter2hunter2']]]]], ...rest]),
  ],
  ['recipient-missing', 1, async () => await textFor([mine])],
  ['recipient-extra', 1, async () => await textFor([mine, others]), mine],
  ['recipients-unsaid', 1, async () => await textFor([mine, others]), '[unclosed'],
  ['recipient-not-age', 0, async () => await textFor([mine, others], all, { metadata: ['pgp:', '    - fp: A1B2'] })],
  ['secrets-not-sops', 1, async () => (await textFor([mine, others])).replace(/ *mac: .*\n/, '')],
  ['secrets-not-sops', 1, async () => (await textFor([mine, others])).replace(/^sops:[^]*/m, '')],
]
for (const [rule, exit, text, recipients] of faults) {
  test(`check finds ${rule}, and shows no value`, async ({ lab }) => {
    await writeSecretsAndConfig(lab, await text(), recipients)
    const found = await runCheck(lab)
    assert.equal({ exit: found.exit, rules: [...new Set(found.rules)] }, { exit, rules: [rule] })
  })
}

test('a key that its host generates is not required, gets a warning if it is stored, and cannot be set', async ({
  lab,
}) => {
  const file = join(lab, 'services/tinc.yaml')
  const text = await readFile(file, 'utf8')
  await writeFile(file, text.replace('port: 655', 'port: 655\n    keys: on-host'))
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const found = await runCheck(lab)
  assert.equal({ exit: found.exit, rules: [...new Set(found.rules)] }, { exit: 0, rules: ['secret-made-on-host'] })
  await writeSecretsAndConfig(lab, await textFor([mine, others], [first!, ['tinc', [['services', hosts]]]]))
  assert.equal((await runCheck(lab)).rules, [])
  const { printed, terminal } = recordingTerminal()
  await runSecretsCheckCommand({ lab, json: false }, terminal)
  assert.match(printed.out, /^host   tinc\.cluster\.pve1 +rsa-key-pair, generated on pve1$/m)
  assert.match(printed.out, '4 secrets, all set')
  const no = await expectFailure(async () =>
    runSecretsSetCommand({ lab, json: false, positionals: ['tinc.cluster.pve1'] }, terminal, piped(pem)),
  )
  assertFailure(no.failure, 'usage', ['"tinc.cluster.pve1"', 'on pve1'])
})

test('check warns if there is no .sops.yaml', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine]))
  await rm(join(folder, '.sops.yaml'))
  assert.equal((await runCheck(lab)).rules, ['recipients-unsaid'])
})

test('set gives the value to sops on standard input, never as an argument', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const sops = await installFakeSops(folder)
  const { printed, terminal } = recordingTerminal()
  assert.is(await runSecretsSetCommand({ lab, json: true, positionals: [password] }, terminal, piped('hunter2s\n')), 0)
  assert.equal(await sops.calls(), [
    ['set', '--value-stdin', join(lab, 'secrets.yaml'), '["keepalived"]["services"]["password"]'],
  ])
  assert.is(await sops.read(), '"hunter2s"')
  assertContract('secrets-change', JSON.parse(printed.out))
  assert.not.match(printed.out + printed.note, /hunter2/)
})

test('set prompts on a terminal, hides the input, and handles backspace', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const sops = await installFakeSops(folder)
  const raw: boolean[] = []
  const keyboard = Object.assign(PassThrough.from(['hun', 'x\u007fter2', 's\r']), {
    isTTY: true,
    setRawMode: (on: boolean) => raw.push(on),
  }) as unknown as PromptInputStream
  const { printed, terminal } = recordingTerminal()
  assert.is(await runSecretsSetCommand({ lab, json: false, positionals: [password] }, terminal, keyboard), 0)
  assert.is(await sops.read(), '"hunter2s"')
  assert.equal(raw, [true, false])
  assert.is(printed.note, `value of ${password} (input is hidden): \n`)
})

test('set keeps the line breaks of a private key', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const sops = await installFakeSops(folder)
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
  assert.is(
    await runSecretsSetCommand(
      { lab, json: false, positionals: ['tinc.cluster.pve1'] },
      recordingTerminal().terminal,
      piped(key),
    ),
    0,
  )
  assert.is(JSON.parse(await sops.read()), key)
})

test('the first secret creates the file, which is never written unencrypted', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, '')
  await rm(join(lab, 'secrets.yaml'))
  const made = await textFor([mine, others], [first!])
  const sops = await installFakeSops(folder, { prints: made })
  assert.is(
    await runSecretsSetCommand(
      { lab, json: false, positionals: [password] },
      recordingTerminal().terminal,
      piped('hunter2s'),
    ),
    0,
  )
  assert.is(await readFile(join(lab, 'secrets.yaml'), 'utf8'), made)
  assert.equal(JSON.parse(await sops.read()), { keepalived: { services: { password: 'hunter2s' } } })
  assert.equal((await sops.calls())[0]?.slice(0, 2), ['encrypt', '--filename-override'])
  await rm(join(lab, 'secrets.yaml'))
  await installFakeSops(folder, { prints: made.replace(/ENC\[.*?\]/, 'hunter2s') })
  const clear = await expectFailure(async () =>
    runSecretsSetCommand({ lab, json: false, positionals: [password] }, recordingTerminal().terminal, piped('x')),
  )
  assertFailure(clear.failure, 'secret-unencrypted', [password, 'plain text'])
  assert.not.ok(existsSync(join(lab, 'secrets.yaml')))
  await rm(join(folder, '.sops.yaml'))
  const unsaid = await expectFailure(async () =>
    runSecretsSetCommand({ lab, json: false, positionals: [password] }, recordingTerminal().terminal, piped('x')),
  )
  assertFailure(unsaid.failure, 'recipients-unusable', ['.sops.yaml'])
})

const wrong: readonly (readonly [
  exit: number,
  says: RegExp,
  id: string,
  value: string,
  metadata: readonly string[],
])[] = [
  [2, /did you mean "tinc\.cluster\.pve1"/, 'tinc.cluster.pve', 'hunter2', []],
  [2, /no value for/, password, '\n', []],
  [1, /has 14 characters.* at most 8/, password, 'hunter2hunter2', []],
  [1, /is not an RSA private key/, 'tinc.cluster.pve1', pem, []],
  [4, /would leave the secret .* in plain text/, password, 'hunter2', ['encrypted_regex: ^tinc$']],
  [4, /cannot tell whether the secret .* would be encrypted/, password, 'hunter2', ['encrypted_comment_regex: x']],
]
for (const [exit, says, id, value, metadata] of wrong) {
  test(`set refuses before sops is called: ${says.source}`, async ({ folder, lab }) => {
    await writeSecretsAndConfig(lab, await textFor([mine, others], all, { metadata }))
    const sops = await installFakeSops(folder)
    const failure = await expectFailure(async () =>
      runSecretsSetCommand({ lab, json: false, positionals: [id] }, recordingTerminal().terminal, piped(value)),
    )
    assert.is(failure.exit, exit)
    assert.match(failure.message, says)
    assert.not.match(failure.message, /hunter2/)
    assert.equal(await sops.calls(), [])
  })
}

test('an error from sops is shown with the value masked', async ({ folder, lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  await installFakeSops(folder, { says: 'cannot do this with', code: 128 })
  const positionals = [password]
  const failure = await expectFailure(async () =>
    runSecretsSetCommand({ lab, json: false, positionals }, recordingTerminal().terminal, piped('hunter2s')),
  )
  assert.is(failure.exit, 4)
  assertFailure(failure.failure, 'sops-failed', ['cannot do this with "***"'])
})

test('without sops, edit and rotate exit with 4 and say how to install it', async ({ lab }) => {
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  for (const change of [
    async () => await runSecretsEditCommand({ lab, json: false }, recordingTerminal().terminal),
    async () => await runSecretsRotateCommand({ lab, json: false }, recordingTerminal().terminal),
  ]) {
    const failure = await expectFailure(change)
    assert.is(failure.exit, 4)
    assert.match(failure.message, /"sops" is not installed .* from https:\/\/github\.com\/getsops\/sops\/releases/)
  }
})

test('edit checks the saved file, and reports an unchanged file or a failure of sops', async ({ folder, lab }) => {
  const path = join(lab, 'secrets.yaml')
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  const sops = await installFakeSops(folder, { writes: { path, text: await textFor([mine, others], [first!]) } })
  const { printed, terminal } = recordingTerminal()
  assert.is(await runSecretsEditCommand({ lab, json: true }, terminal), 1)
  assert.equal(await sops.calls(), [['edit', path]])
  assert.match(printed.note, /the secret "tinc\.cluster\.pve1" has no value/)
  assertContract('secrets-change', JSON.parse(printed.out))
  await writeSecretsAndConfig(lab, await textFor([mine, others]))
  await installFakeSops(folder, { code: 200 })
  const second = recordingTerminal()
  assert.is(await runSecretsEditCommand({ lab, json: false }, second.terminal), 0)
  assert.is(second.printed.out, 'nothing was changed\n')
  await installFakeSops(folder, { code: 128 })
  assert.is(
    (await expectFailure(async () => runSecretsEditCommand({ lab, json: false }, recordingTerminal().terminal))).exit,
    4,
  )
})

test('rotate removes old recipients before it generates a new data key', async ({ folder, lab }) => {
  const path = join(lab, 'secrets.yaml')
  await writeSecretsAndConfig(lab, await textFor([mine, others]), mine)
  const sops = await installFakeSops(folder)
  const { printed, terminal } = recordingTerminal()
  assert.is(await runSecretsRotateCommand({ lab, json: false }, terminal), 0)
  assert.equal(await sops.calls(), [
    ['updatekeys', '--yes', path],
    ['rotate', '--in-place', path],
  ])
  assert.match(printed.out, /a new data key for 1 recipient/)
  await rm(join(folder, '.sops.yaml'))
  await installFakeSops(folder, { code: 1, says: 'no key' })
  assert.match(
    (await expectFailure(async () => runSecretsRotateCommand({ lab, json: false }, recordingTerminal().terminal)))
      .message,
    /no key/,
  )
  await rm(path)
  assert.is(
    (await expectFailure(async () => runSecretsRotateCommand({ lab, json: false }, recordingTerminal().terminal))).exit,
    1,
  )
})

test.run()
