/**
 * Searches everything that a deployment writes for secrets. None may be found, and a planted leak must be detected at
 * once.
 */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import {
  appendFileSync,
  existsSync,
  fstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import type { RedactingTerminal } from '../../../scripts/cli/redacting-terminal.ts'
import { runCliCommandWithErrorHandling } from '../../../scripts/quorate.ts'
import type { TerminalOutput } from '../../../scripts/cli/terminal.ts'
import { ageLines, writeSopsText } from '../../secrets/sops-writer.ts'
import { plainDeployOptions, startGitLab, type GitLab, type GitLabFiles } from '../labs/git-lab.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'

/** Eight characters, as in VRRP. They are chosen to look different in base64, JSON and URL encoding. */
const password = 'P0i%>~9z'
const keys = Object.fromEntries(
  ['n1', 'n2', 'n3'].map((host) => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    return [host, privateKey.export({ type: 'pkcs1', format: 'pem' })]
  }),
)
const identity = await generateIdentity()

/**
 * The password and every private key line that is not shared with the public key, in the encodings that a person would
 * search for.
 */
const poison = [password, ...Object.values(keys).flatMap((pem) => pem.split('\n').slice(8, -2))].flatMap((line) => [
  line,
  encodeURIComponent(line),
  ...[0, 1, 2].map((shift) => {
    const encoded = Buffer.from(`${'x'.repeat(shift)}${line}`).toString('base64')
    return encoded.slice(shift === 0 ? 0 : shift + 1, Math.floor(((shift + line.length) * 8) / 6))
  }),
])

function node(id: number): string {
  return `title: n${id}\nid: ${id}\naddresses:\n  public: { port: eno1, address: 192.0.2.1${id}/24, gateway: 192.0.2.1 }\n  mesh: 10.9.0.1${id}\n`
}

async function labWith(interval: number): Promise<GitLabFiles> {
  const key = randomBytes(32)
  const age = await ageLines([await identityToRecipient(identity)], key)
  return {
    'lab.yaml': 'name: small\nplatform: debian\nmanagement: { user: root, port: 22, network: public }\n',
    'networks.yaml':
      'public:\n  title: Public\n  carrier: physical\n  subnets: [192.0.2.0/24]\n' +
      'mesh:\n  title: Mesh\n  carrier: tinc\n  subnets: [10.9.0.0/24]\n  bridge: vmbr1\n  router: 10.9.0.1\n',
    'nodes/n1.yaml': node(1),
    'nodes/n2.yaml': node(2),
    'nodes/n3.yaml': node(3),
    'services/interfaces.yaml': 'hosts: [nodes]\n',
    'services/tinc.yaml': 'over: public\nnetworks:\n  mesh:\n    port: 655\n',
    'services/keepalived.yaml': `routers:\n  mesh:\n    network: mesh\n    id: 10\n    interval: ${interval}\n    password: true\n    priorities: { n1: 250, n2: 230, n3: 210 }\n`,
    'secrets.yaml': writeSopsText(
      [
        ['keepalived', [['mesh', [['password', password]]]]],
        ['tinc', [['mesh', Object.entries(keys)]]],
      ],
      { key, age },
    ),
  }
}

const test = suite<{ lab: GitLab; artifacts: string }>('poison')
test.before(async (context) => {
  process.env['SOPS_AGE_KEY'] = identity
  context.lab = await startGitLab(await labWith(1))
  context.artifacts = join(context.lab.repository.folder, 'node_modules/artifacts')
})
test.before.each(({ artifacts }) => {
  rmSync(artifacts, { recursive: true, force: true })
  mkdirSync(artifacts)
})
test.after(async ({ lab }) => {
  delete process.env['SOPS_AGE_KEY']
  await lab.close()
})

interface Ran {
  readonly exit: number
  readonly out: string
  readonly note: string
  readonly leaks: number
}

/**
 * Runs the command as `quorate deploy --debug` does, and saves its output as an artifact too. `then` is called last.
 */
async function runAndCapture(
  { lab, artifacts }: { lab: GitLab; artifacts: string },
  options: Partial<DeployCommandOptions> = {},
  reach: HostTransport = lab.reach,
  then: (quiet: RedactingTerminal, raw: TerminalOutput) => void = () => {},
): Promise<Ran> {
  const printed = { out: '', note: '', leaks: 0 }
  const raw: TerminalOutput = {
    out: (text) => void (printed.out += text),
    note: (text) => void (printed.note += text),
    colour: false,
    columns: 120,
    live: false,
  }
  const verb = async (quiet: RedactingTerminal) => {
    const asked = { ...plainDeployOptions, lab: lab.lab, apply: true, artifacts: [artifacts], ...options }
    const exit = await runDeployCommand(asked, quiet, reach)
    writeFileSync(join(artifacts, 'outcome.json'), printed.out)
    then(quiet, raw)
    return exit
  }
  const readOutput = () =>
    Promise.resolve([
      { name: 'standard output', text: printed.out },
      { name: 'standard error', text: printed.note },
    ])
  const exit = await runCliCommandWithErrorHandling(
    verb,
    raw,
    { readOutput, onLeak: () => void (printed.leaks += 1) },
    true,
  )
  return { exit, ...printed }
}

/**
 * The contents of the deployer's repository after the run, except for the simulated hosts' folders and the secrets'
 * source file.
 */
function leftBehind(folder: string): string {
  const texts = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => !path.includes('node_modules/hosts'))
    .map((path) => readFileSync(path, 'latin1'))
  return texts.join('\n')
}

function assertClean({ out, note }: Ran, folder: string): void {
  const all = `${out}\n${note}\n${leftBehind(folder)}`
  for (const [index, form] of poison.entries()) assert.not.ok(all.includes(form), `poison ${index} in:\n${out}${note}`)
}

test('a successful deployment writes secrets only to the hosts', async (context) => {
  const { lab } = context
  await lab.commit(await labWith(1))
  const done = await runAndCapture(context, { json: true })
  assert.is(done.exit, 0, done.note)
  assert.match(lab.read('n1', 'etc/keepalived/keepalived.conf') ?? '', `auth_pass ${password}`)
  assert.is(lab.read('n1', 'etc/tinc/mesh/rsa_key.priv')?.trim(), keys['n1']?.trim())
  assertClean(done, lab.repository.folder)
})

test('a failed deployment with --debug masks a secret that a daemon prints in three encodings', async (context) => {
  const { lab } = context
  const program = join(dirname(lab.hosts.folder('n1')), '.lab/bin/keepalived')
  const before = readFileSync(program, 'utf8')
  const tells = [
    'line=$(grep auth_pass "$path")',
    'coded=$(echo "$line" | base64 -w 0)',
    'url=$(echo "$line" | sed "s/%/%25/;s/>/%3E/")',
    'cat "$path"',
    'echo "error near $line, $coded and $url" >&2',
    'exit 5',
  ].join('\n')
  writeFileSync(
    program,
    before.replace(/^on_host "\$file"$/m, (found) => `${found}\n${tells}`),
  )
  await lab.commit(await labWith(2))
  const failed = await runAndCapture(context, { json: true })
  assert.is(failed.exit, 3, failed.note)
  assert.match(failed.out, /error near +auth_pass \*\*\*, \w+\*\*\*\w* and +auth_pass \*\*\*/)
  assertClean(failed, lab.repository.folder)
  assert.is(failed.leaks, 0)
  writeFileSync(program, before)
})

test('an unexpected error leaks no secret in its message, stack or cause', async (context) => {
  const { lab } = context
  const cause = new Error(`and ${Buffer.from(`x${password}x`).toString('base64')}`)
  const connect = async () => {
    throw new TypeError(`cannot send ${password} and ${JSON.stringify(keys)}`, { cause })
  }
  const broken = await runAndCapture(context, {}, { ...lab.reach, connect: () => Promise.resolve(connect) })
  assert.not.equal(broken.exit, 0)
  assertClean(broken, lab.repository.folder)
})

const plants: readonly (readonly [
  where: string,
  plant: (quiet: RedactingTerminal, raw: TerminalOutput, artifacts: string) => void,
])[] = [
  ['standard output', (_, raw) => raw.out(`{"auth_pass":${JSON.stringify(password)}}\n`)],
  ['standard error', (_, raw) => raw.note(`${keys['n2']!.split('\n')[9]}\n`)],
  [
    'log.txt',
    (_, __, artifacts) => appendFileSync(join(artifacts, 'log.txt'), `one\ntwo ${encodeURIComponent(password)}`),
  ],
  [
    join('deep', 'summary.md'),
    (_, __, artifacts) => {
      mkdirSync(join(artifacts, 'deep'))
      writeFileSync(join(artifacts, 'deep/summary.md'), Buffer.from(`ab ${keys['n3']}`).toString('base64'))
    },
  ],
]
for (const [where, plant] of plants) {
  test(`a secret that leaks into ${where} is detected, and fails the run`, async (context) => {
    const { lab, artifacts } = context
    await lab.commit(await labWith(1))
    const leaky = await runAndCapture(context, { apply: false }, lab.reach, (quiet, raw) =>
      plant(quiet, raw, artifacts),
    )
    assert.is(leaky.exit, 4)
    assert.is(leaky.leaks, 1)
    const said = leaky.note.slice(leaky.note.indexOf('error: the secret'))
    const id =
      where === 'standard error' ? 'tinc.mesh.n2' : where.endsWith('.md') ? 'tinc.mesh.n3' : 'keepalived.mesh.password'
    assert.match(said, `error: the secret "${id}" appears in the output`)
    assert.match(said, new RegExp(`where .*${where.replaceAll(/[./]/g, '.')}:\\d+ \\("${id}"\\)`))
    assert.not.ok(poison.some((form) => said.includes(form)))
    assert.ok(existsSync(artifacts))
  })
}

test("text that is printed to the run's terminal outside the deploy command is masked too", async (context) => {
  await context.lab.commit(await labWith(1))
  const masked = await runAndCapture(context, { apply: false }, context.lab.reach, (quiet) =>
    quiet.note(`it is ${password}\n`),
  )
  assert.is(masked.exit, 0, masked.note)
  assert.match(masked.note, 'it is ***')
})

test('GitHub Actions gets add-mask for every encoding of a secret, unless standard output is JSON or a file', async (context) => {
  const { lab } = context
  await lab.commit(await labWith(1))
  const before = process.env['GITHUB_ACTIONS']
  const write = process.stdout.write.bind(process.stdout)
  let printed = ''
  process.env['GITHUB_ACTIONS'] = 'true'
  process.stdout.write = (chunk: string | Uint8Array) => (printed += String(chunk)) !== ''
  try {
    await runAndCapture(context, { apply: false, json: true })
    assert.is(printed, '')
    await runAndCapture(context, { apply: false })
  } finally {
    process.stdout.write = write
    if (before === undefined) delete process.env['GITHUB_ACTIONS']
    else process.env['GITHUB_ACTIONS'] = before
  }
  const given = new Set(printed.split('\n').map((line) => line.replace('::add-mask::', '').replaceAll('%25', '%')))
  const expected = fstatSync(1).isFile() ? [] : poison
  assert.equal(
    expected.filter((form) => !given.has(form) && !given.has(form.replaceAll('%25', '%'))),
    [],
  )
  if (expected.length === 0) assert.is(printed, '')
})

test('a tampered secrets file is refused before any host is contacted, also in a dry run', async (context) => {
  const { lab } = context
  const files = await labWith(1)
  await lab.commit({ ...files, 'secrets.yaml': files['secrets.yaml']!.replace('2026-01-02', '2026-01-03') })
  for (const apply of [false, true]) {
    const connect = async () => assert.unreachable('a host was asked') as never
    const refused = await runAndCapture(context, { apply }, { ...lab.reach, connect: () => Promise.resolve(connect) })
    assert.is(refused.exit, 4)
    assert.match(refused.note, 'error: the MAC of the secrets file cannot be decrypted')
    assert.match(refused.note, /where \S+\/lab\/secrets\.yaml:\d+\n/)
  }
})

test.run()
