/**
 * A host that is a local folder. The real host script runs in the real sh, without SSH. Calls of systemctl are only
 * logged.
 */
import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import type { RemoteHostConnection } from '../../scripts/lib/ssh/remote.ts'
import { openHostSession, type Session } from '../../scripts/lib/hosts/session.ts'
import { wallClock } from '../../scripts/lib/clock.ts'
import { createMemoryFolder } from '../memory-folder.ts'
import { rawQuery, rawWrite } from './raw-calls.ts'

export interface LocalHost {
  readonly root: string
  readonly session: Session
  write(path: string, content: string, mode?: number): void
  /** Returns null if the file does not exist. */
  read(path: string): string | null
  /** The logged unit actions, in order, such as "restart web.service". */
  systemctlCalls(): readonly string[]
  /** Kills the whole host script just before the n-th call (1 is the next) of a program that changes files. */
  killAt(callFencedVerb: number): void
  /** Whether `killAt` has fired. */
  wasKilled(): boolean
  /** Replaces a program with a shell script that has this body. */
  replace(name: string, body: string): void
  close(): void
}

/** The smallest manifest.json that is valid for the host named "host". */
export const minimalManifest = '{"format":1,"host":"host","services":{},"parts":[],"groups":[]}\n'

const fakedPrograms = ['systemctl', 'systemd-run']
/** These are wrapped only once `killAt` is called, because each wrapper costs an extra process. */
const tripwirePrograms = ['mv', 'cp', 'rm', 'sync', 'chmod', 'mkdir', 'rmdir', 'install', 'perl']

/**
 * The host's fence is already raised to 1 with the token "token". If `original` is given, its files and its log of unit
 * actions are copied.
 */
export async function createLocalHost(original?: LocalHost): Promise<LocalHost> {
  const base = createMemoryFolder('quorate-host-')
  const root = join(base, 'root')
  if (original !== undefined) {
    const originalBase = dirname(original.root)
    execFileSync('cp', [
      '-a',
      original.root,
      ...(original.systemctlCalls().length > 0 ? [join(originalBase, 'told')] : []),
      base,
    ])
  }
  const bin = join(base, 'bin')
  for (const folder of [root, bin, join(root, 'etc/web'), join(root, 'run'), join(root, 'etc/systemd/system')])
    mkdirSync(folder, { recursive: true })
  for (const name of fakedPrograms) writeExecutable(join(bin, name), tripwireScript(base, name))
  const session = openLocalSession(connectToFolder(root, `${bin}:/usr/bin:/bin`))
  if (original === undefined) {
    const raised = await rawQuery(session, 'host', 'fence', [], [['raise', '1', 'token']], 10_000)
    if (raised.refused !== null) throw new Error(raised.refused.text)
  }
  const at = (path: string) => join(root, path)
  return {
    root,
    session,
    write(path, content, mode = 0o644) {
      mkdirSync(dirname(at(path)), { recursive: true })
      writeFileSync(at(path), content)
      chmodSync(at(path), mode)
    },
    read: (path) => (existsSync(at(path)) ? readFileSync(at(path), 'utf8') : null),
    systemctlCalls() {
      const log = join(base, 'told')
      return existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : []
    },
    killAt(callFencedVerb) {
      for (const name of tripwirePrograms) {
        if (!existsSync(join(bin, name))) writeExecutable(join(bin, name), tripwireScript(base, name))
      }
      writeFileSync(join(base, 'fuse'), `${callFencedVerb}\n`)
    },
    replace: (name, body) => writeExecutable(join(bin, name), `#!/bin/sh\n${body}\n`),
    wasKilled: () => existsSync(join(base, 'killed')),
    close: () => rmSync(base, { recursive: true, force: true }),
  }
}

/** The host is named "host". The session has the fence 1 and the token "token". */
export function openLocalSession(connection: RemoteHostConnection): Session {
  const routes = { host: { addresses: ['192.0.2.1'], port: 22, user: 'root', via: [] } }
  const session = openHostSession(() => Promise.resolve(connection), routes, 'token', wallClock)
  session.setFence(1)
  return session
}

export function connectToFolder(root: string, searchPath: string): RemoteHostConnection {
  return {
    endpoint: { address: 'here', port: 22, user: 'root' },
    exec: (command, stdin, _ms, parts = []) =>
      new Promise((resolve, reject) => {
        // A separate process group lets a tripwire kill the whole host script and nothing else.
        const child = spawn('/bin/sh', ['-c', command], {
          detached: true,
          env: { PATH: searchPath, QUORATE_ROOT: root },
        })
        const out: Buffer[] = []
        const err: Buffer[] = []
        child.stdout.on('data', (chunk: Buffer) => out.push(chunk))
        child.stderr.on('data', (chunk: Buffer) => err.push(chunk))
        child.stdin.on('error', () => {})
        child.on('error', reject)
        child.on('close', (exit) =>
          resolve({ exit, stdout: Buffer.concat(out).toString(), stderr: Buffer.concat(err).toString() }),
        )
        child.stdin.end(parts.map(({ text }) => text).join('') + stdin)
      }),
    put(files) {
      for (const { path, content } of files) writeFileSync(path, content, { flag: 'wx', mode: 0o600 })
      return Promise.resolve()
    },
    keys: () => Promise.resolve([]),
    close: () => {},
  }
}

function writeExecutable(path: string, text: string): void {
  writeFileSync(path, text)
  chmodSync(path, 0o755)
}

/** Returns a wrapper script that counts down. At zero it kills the process group, to simulate a power failure. */
function tripwireScript(base: string, name: string): string {
  const countdown = `if [ -e '${base}/fuse' ]; then
  read -r left <'${base}/fuse'
  left=$((left - 1))
  echo "$left" >'${base}/fuse'
  if [ "$left" -le 0 ]; then /bin/rm -f '${base}/fuse'; : >'${base}/killed'; kill -KILL 0; fi
fi`
  const body = {
    systemctl: `case $1 in is-active | is-enabled) exit 0 ;; esac\necho "$*" >>'${base}/told'`,
    'systemd-run': `exit 0`,
  }[name]
  return `#!/bin/sh\n${countdown}\n${body ?? `exec /usr/bin/${name} "$@"`}\n`
}

export const contentSha256 = (content: string) => createHash('sha256').update(content).digest('hex')

/** Calls a verb that writes, and passes the fence. */
export const callFencedVerb = (host: LocalHost, verb: string, ...args: string[]) =>
  rawWrite(host.session, 'host', verb, args, [], 60_000)

/** Runs the Perl code `before` just before every later swap of two files. $place is the file being replaced. */
export function injectBeforeSwap(host: LocalHost, before: string): void {
  const swap = `my $place = $_[4]; ${before}; CORE::syscall($_[0], @_[1 .. 5])`
  host.write('/swap.pl', `BEGIN { *CORE::GLOBAL::syscall = sub { ${swap} } }`)
  host.replace('perl', 'exec /usr/bin/perl -e "$(cat "$QUORATE_ROOT/swap.pl")" "$@"')
}

/** Creates a suite in which each test gets a new host with these files. */
export function suiteWithHost(title: string, files: Readonly<Record<string, string>> = {}) {
  const test = suite<{ host: LocalHost }>(title)
  test.before.each(async (context) => {
    context.host = await createLocalHost()
    for (const [path, content] of Object.entries(files)) context.host.write(path, content)
  })
  test.after.each(({ host }) => host.close())
  return test
}
