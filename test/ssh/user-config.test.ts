/** ~/.ssh/config, with the real ssh, sshd and ssh-agent and a home folder of the test's own. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { createHostAccess } from '../../scripts/lib/ssh/login-keys.ts'
import { createSshHostKeyScanner } from '../../scripts/lib/ssh/key-scan.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { findLabJumpHosts } from '../../scripts/lib/ssh/proxy-jump.ts'
import { dialTcp } from '../../scripts/lib/ssh/login.ts'
import type { SshConnectOptions } from '../../scripts/lib/ssh/remote.ts'
import { openUserSshConfig } from '../../scripts/lib/ssh/user-config.ts'
import { createConnectorFromOptions } from '../../scripts/lib/ssh/trust/access.ts'
import { assertRefused } from '../tools/assert-refused.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { openSshSkipReason, createSshSandbox, type LoopbackSshd } from './loopback-sshd.ts'

const real = testUnlessSkipped(openSshSkipReason, test)
// test:guards runs the hooks once for each planted fault, so every run needs its own sandbox.
let box: ReturnType<typeof createSshSandbox>
test.before(() => void (box = createSshSandbox()))
const key: typeof box.key = (...args) => box.key(...args)
let node: LoopbackSshd
let jump: LoopbackSshd
if (openSshSkipReason === null)
  test.before(async () => {
    node = await box.sshd(key('lab'), 'Subsystem sftp internal-sftp')
    jump = await box.sshd(key('jump'))
  })
test.after(() => box.close())

const routeTo = (port: number, via: readonly string[] = []) => ({
  addresses: ['127.0.0.1'],
  port,
  user: userInfo().username,
  via,
  carriers: [],
})

interface Setup {
  readonly agent?: string
  /** The user's own known_hosts. */
  readonly known?: string
  /** The node cannot be reached directly. */
  readonly isHidden?: boolean
  readonly path?: string
  readonly more?: Partial<SshConnectOptions>
}

function setUp(config: string | null, { agent = '', known = '', isHidden = false, path, more }: Setup = {}) {
  const home = mkdtempSync(join(box.folder, 'home-'))
  mkdirSync(join(home, '.ssh'))
  if (config !== null) writeFileSync(join(home, '.ssh/config'), `${config}\n`)
  writeFileSync(join(home, '.ssh/known_hosts'), known)
  const warnings: string[] = []
  const dialled: number[] = []
  const routes = { n1: routeTo(node.port), guest: routeTo(node.port, ['n1']) }
  const options: SshConnectOptions = {
    routes,
    knownHosts: parseKnownHosts(node.pin),
    identity: { agent },
    userConfig: openUserSshConfig({ HOME: home, PATH: path ?? process.env['PATH'] }, (text) => warnings.push(text)),
    dial: (address, port) => {
      dialled.push(port)
      return isHidden && port === node.port ? Promise.reject(new Error('no route')) : dialTcp(address, port)
    },
    ...more,
  }
  const connect = createSshConnector(options)
  const logIn = async (host: keyof typeof routes = 'n1') => {
    const connection = await connect(host, routes[host])
    const { stdout } = await connection.exec('echo in', '', 30_000).finally(() => connection.close())
    assert.is(stdout, 'in\n')
  }
  return { home, warnings, dialled, routes, options, connect, logIn }
}

const jumpBlock = (name: string, { port }: LoopbackSshd) =>
  `Host ${name}\nHostName 127.0.0.1\nPort ${port}\nIdentityFile ${key('jump')}\n`
const throughJump = (server = jump) => `${jumpBlock('gate', server)}Host n1\nProxyJump gate\nIdentityFile ${key('lab')}`

real('IdentityFile is found by name or address, and the endpoint still comes from the lab', async () => {
  const ignored = 'HostName 127.0.0.9\nPort 1\nUser nobody'
  for (const block of ['Host n1', 'Host 127.0.0.*', 'Match originalhost n?'])
    await setUp(
      `${block}\n${ignored}\nIdentityFile /missing\nIdentityFile ${key('jump')}\nIdentityFile ${key('lab')}`,
    ).logIn()
  await assertRefused(setUp(`Host n2\nIdentityFile ${key('lab')}`).logIn(), 'ssh-key-missing', ['n1'])
})

real('"~", tokens and Include work, and the default keys work without a configuration file', async () => {
  const included = join(box.folder, 'included')
  writeFileSync(included, 'Host n1\nIdentityFile "~/.ssh/key of %h"\n')
  for (const [config, name] of [
    [`Include ${included}`, 'key of n1'],
    [null, 'id_ed25519'],
  ] as const) {
    const { home, logIn } = setUp(config)
    copyFileSync(key('lab'), join(home, '.ssh', name))
    await logIn()
  }
})

real('a public or encrypted IdentityFile selects its key among many in the IdentityAgent', async () => {
  const agent = await box.agent(...['1', '2', '3', '4', '5', '6', '7'].map((name) => key(name)), key('lab'))
  await assertRefused(setUp(`IdentityAgent ${agent}`).logIn(), 'ssh-too-many-keys')
  const locked = join(box.folder, 'lab-locked')
  copyFileSync(key('lab'), locked)
  execFileSync('ssh-keygen', ['-q', '-p', '-a', '1', '-P', '', '-N', 'hunter2', '-f', locked])
  for (const file of [`${key('lab')}.pub`, locked])
    await setUp(`IdentityAgent ${agent}\nIdentitiesOnly yes\nIdentityFile ${file}`).logIn()
  await assertRefused(setUp(`IdentityFile ${locked}`).logIn(), 'ssh-key-encrypted', [locked])
})

for (const type of ['ed25519', 'ecdsa', 'rsa'])
  real(`uploads work with an ${type} key from a file or an agent, also through a jump host and a node`, async () => {
    const file = join(box.folder, `upload-${type}`)
    execFileSync('ssh-keygen', ['-q', '-t', type, '-N', '', '-f', file])
    const server = await box.sshd(file, 'Subsystem sftp internal-sftp')
    const routes = { n1: routeTo(server.port), guest: routeTo(server.port, ['n1']) }
    const more = { routes, knownHosts: parseKnownHosts(server.pin) }
    const agent = await box.agent(file)
    for (const { connect, home } of [
      setUp(`IdentityFile ${file}`, { more }),
      setUp(null, { agent, more }),
      setUp(`${jumpBlock('gate', jump)}Host n1\nProxyJump gate`, { agent, known: jump.pin, more }),
    ])
      for (const [host, route] of Object.entries(routes)) {
        const connection = await connect(host, route)
        const path = join(home, host)
        await connection.put([{ path, content: Buffer.from(type) }], 30_000).finally(() => connection.close())
        assert.is(readFileSync(path, 'utf8'), type)
      }
  })

real('a refused login names the keys that could not be offered', async () => {
  const owner = key('certified')
  execFileSync('ssh-keygen', ['-q', '-s', key('authority'), '-I', 'test', `${owner}.pub`])
  await assertRefused(setUp(`IdentityFile ${owner}`).logIn(), 'ssh-login-refused', [
    `${owner}-cert.pub`,
    'not supported',
  ])
  const agent = await box.agent(owner)
  await assertRefused(setUp(null, { agent }).logIn(), 'ssh-login-refused', ['ssh-agent', 'certificate'])
})

real('certificates and hardware keys are named as unsupported', async () => {
  // Generating a hardware key needs a device, so this file has only the public part of OpenSSH's format.
  const field = (data: Buffer | string) => Buffer.concat([Buffer.from([0, 0, 0, data.length]), Buffer.from(data)])
  const publicKey = Buffer.concat(['sk-ssh-ed25519@openssh.com', 'k'.repeat(32), 'ssh:'].map(field))
  const header = [Buffer.from('openssh-key-v1\0'), ...['none', 'none', ''].map(field), Buffer.from([0, 0, 0, 1])]
  const body = Buffer.concat([...header, field(publicKey)]).toString('base64')
  const hardware = join(box.folder, 'hardware')
  writeFileSync(hardware, ['BEGIN', 'END'].map((word) => `-----${word} OPENSSH PRIVATE KEY-----\n`).join(`${body}\n`))
  await assertRefused(setUp(`IdentityFile ${hardware}`).logIn(), 'ssh-key-unsupported', [hardware, 'hardware key'])
  execFileSync('ssh-keygen', ['-q', '-s', key('authority'), '-I', 'test', `${key('signed')}.pub`])
  for (const identity of [hardware, `${key('signed')}-cert.pub`]) {
    const options = { lab: box.folder, knownHosts: '/dev/null', identity }
    await assertRefused(createConnectorFromOptions({}, options, undefined), 'ssh-key-unsupported', [], 2)
  }
})

real('logins, uploads, guests and key scans go through the jump host', async () => {
  const known = `not a valid line\n${jump.pin}`
  const { logIn, connect, routes, options, dialled, home } = setUp(throughJump(), { known, isHidden: true })
  await logIn('guest')
  const connection = await connect('n1', routes.n1)
  await connection
    .put([{ path: join(home, 'sent'), content: Buffer.from('x') }], 30_000)
    .finally(() => connection.close())
  assert.is(readFileSync(join(home, 'sent'), 'utf8'), 'x')
  const [scan] = await createSshHostKeyScanner(options)('n1', routes.n1)
  assert.is(scan?.keys[0]?.toString('base64'), node.pin.split(' ')[2])
  assert.equal([...new Set(dialled)], [jump.port])
})

real('several jump hosts work as a list and as a chain, also with --identity', async () => {
  const inner = await box.sshd(key('jump'), `PermitOpen 127.0.0.1:${node.port}`)
  const outer = await box.sshd(key('jump'), `PermitOpen 127.0.0.1:${inner.port}`)
  const blocks = jumpBlock('outer', outer) + jumpBlock('inner', inner)
  const identity = { privateKey: readFileSync(key('lab'), 'utf8') }
  const more = { identity, knownHosts: parseKnownHosts(node.pin + inner.pin) }
  for (const rest of [
    'Host 127.0.0.1\nProxyJump outer,inner',
    'ProxyJump outer\nHost n1\nProxyJump inner',
    `Host n1\nProxyJump outer,ssh://${userInfo().username}@inner:${inner.port}`,
  ]) {
    const { logIn, dialled } = setUp(blocks + rest, { known: outer.pin, isHidden: true, more })
    await logIn()
    assert.equal(dialled, [outer.port])
  }
})

real("a jump host's key is verified, and the user's known_hosts does not count for a node", async () => {
  await assertRefused(setUp(throughJump(), { isHidden: true }).logIn(), 'host-key-unpinned', ['jump host', 'gate'])
  const known = node.pin.replace(String(node.port), String(jump.port))
  await assertRefused(setUp(throughJump(), { known }).logIn(), 'host-key-changed', ['jump host', 'gate'])
  const unpinned = setUp(throughJump(), { known: jump.pin + node.pin, more: { knownHosts: parseKnownHosts('') } })
  await assertRefused(unpinned.logIn(), 'host-key-unpinned', ['n1'])
})

real('a host that was reached through a jump host is not dialled directly if the jump host fails', async () => {
  const gate = await box.sshd(key('jump'))
  const { logIn, dialled } = setUp(throughJump(gate), { known: gate.pin })
  await logIn()
  await gate.stop()
  await assertRefused(logIn(), 'ssh-jump-failed', ['gate'])
  assert.not.ok(dialled.includes(node.port))
})

real('a lab node that serves as a jump host uses its address and pinned key from the lab', async () => {
  const first = await box.sshd(key('lab'))
  const routes = { n0: routeTo(first.port), n1: routeTo(node.port) }
  const more = { routes, knownHosts: parseKnownHosts(first.pin + node.pin) }
  for (const jumps of [
    'Host n1\nProxyJump n0',
    'Host * !n0\nProxyJump n0',
    `${jumpBlock('gate', first)}Host n1\nProxyJump gate`,
  ]) {
    const { logIn, dialled, options } = setUp(`IdentityFile ${key('lab')}\n${jumps}`, { isHidden: true, more })
    await logIn()
    assert.equal(dialled, [first.port], jumps)
    assert.equal(await findLabJumpHosts(routes, options.userConfig ?? null), ['n0'], jumps)
  }
  assert.equal(await findLabJumpHosts(routes, setUp(throughJump()).options.userConfig ?? null), [])
})

real('jump hosts that form a loop are refused', async () => {
  const { logIn } = setUp('Host n1 a\nProxyJump b\nHost b\nProxyJump a', { isHidden: true })
  await assertRefused(logIn(), 'ssh-jump-failed', ['loop'])
})

real('a configuration that cannot be used does not stop a login that works without it', async () => {
  const agent = await box.agent(key('lab'))
  const closed = await box.sshd(key('jump'), 'AllowTcpForwarding no')
  for (const [config, warning, path] of [
    [`IdentitiesOnly yes\nIdentityFile ${key('jump')}`, ''],
    ['IdentityAgent /missing', ''],
    ['IdentityFile x\nNoSuchOption yes', 'nosuchoption'],
    ['IdentityFile x', 'ssh is not installed', '/missing'],
    ['ProxyCommand false', 'ProxyCommand'],
    ['Host n1\nProxyJump 127.0.0.1:1', 'connects directly'],
    [throughJump(closed), 'connects directly'],
  ] as const) {
    const { logIn, warnings } = setUp(config, { agent, known: closed.pin, ...(path && { path }) })
    await logIn()
    await logIn()
    assert.is(warnings.length, warning === '' ? 0 : 1, config)
    assert.ok(warnings.join('').includes(warning), warnings.join(''))
  }
})

real(
  'thousands of hosts need only a few runs of ssh, and none if the configuration has no relevant setting',
  async () => {
    const path = mkdtempSync(join(box.folder, 'bin-'))
    const ssh = execFileSync('sh', ['-c', 'command -v ssh'], { encoding: 'utf8' }).trim()
    writeFileSync(join(path, 'ssh'), `#!/bin/sh\nprintf x >>"$HOME/runs"\nexec ${ssh} "$@"\n`, { mode: 0o755 })
    const hosts = Array.from({ length: 2000 }, (_, index) => `g${index}`)
    const routes = Object.fromEntries(
      hosts.map((host, at) => [host, { ...routeTo(22), addresses: [`2001:db8::${at}`] }]),
    )
    for (const [config, runs, special] of [
      [null, 0, 0],
      ['Host *\nServerAliveInterval 5', 0, 0],
      ['Host g7 g19??\nIdentityFile /special', 4, 101],
    ] as const) {
      const { options, home } = setUp(config, { path, more: { routes } })
      writeFileSync(join(home, 'runs'), '')
      const settings = await Promise.all(hosts.map(createHostAccess(options).hostSettings))
      assert.is(settings.filter((each) => each?.identityFiles.includes('/special')).length, special)
      assert.is(readFileSync(join(home, 'runs'), 'utf8').length, runs)
    }
  },
)

test("tests do not read the developer's ~/.ssh", () => assert.is(openUserSshConfig(), null))

test.run()
