/** A host that is a folder: the real host side, run by the real sh, without SSH. What it tells systemd is only written down. */
import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import type { Remote } from '../../scripts/lib/deployment/ssh/remote.ts'
import { openSession, type Session } from '../../scripts/lib/deployment/host/session.ts'
import { wallClock } from '../../scripts/lib/deployment/wall-clock.ts'
import { memoryFolder } from '../memory-folder.ts'
import { rawQuery, rawWrite } from './raw-calls.ts'

export interface LocalHost {
  readonly root: string
  readonly session: Session
  write(path: string, content: string, mode?: number): void
  /** Null where there is no such file. */
  read(path: string): string | null
  /** Every unit that was told something, in order: "restart web.service". */
  told(): readonly string[]
  /** From now on the n-th call (1: the next) of a program that changes files kills the whole host side, before it does anything. */
  killAt(call: number): void
  /** Whether that happened. */
  wasKilled(): boolean
  /** Puts another program in the place of one: the body of a shell script. */
  replace(name: string, body: string): void
  close(): void
}

/** The least that a host side's manifest.json may hold and still be the bundle of the host named "host". */
export const manifest = '{"format":1,"host":"host","services":{},"parts":[],"groups":[]}\n'

const simulated = ['systemctl', 'systemd-run']
/** Until one of them is to be the last, the real ones do it: a script before each is another process. */
const tripwired = ['mv', 'cp', 'rm', 'sync', 'chmod', 'mkdir', 'rmdir', 'install', 'perl']

/** Its fence is raised already, to 1 with the token "token". `like`: another one, which it has all files of and was told the same as. */
export async function localHost(like?: LocalHost): Promise<LocalHost> {
  const base = memoryFolder('quorate-host-')
  const root = join(base, 'root')
  if (like !== undefined) {
    const there = dirname(like.root)
    execFileSync('cp', ['-a', like.root, ...(like.told().length > 0 ? [join(there, 'told')] : []), base])
  }
  const bin = join(base, 'bin')
  for (const folder of [root, bin, join(root, 'etc/web'), join(root, 'run'), join(root, 'etc/systemd/system')])
    mkdirSync(folder, { recursive: true })
  for (const name of simulated) program(join(bin, name), wire(base, name))
  const session = openSession(
    () => Promise.resolve(remoteOf(root, bin)),
    { host: { addresses: ['192.0.2.1'], port: 22, user: 'root', via: [] } },
    'token',
    wallClock,
  )
  session.setFence(1)
  if (like === undefined) {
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
    told() {
      const log = join(base, 'told')
      return existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : []
    },
    killAt(call) {
      for (const name of tripwired) {
        if (!existsSync(join(bin, name))) program(join(bin, name), wire(base, name))
      }
      writeFileSync(join(base, 'fuse'), `${call}\n`)
    },
    replace: (name, body) => program(join(bin, name), `#!/bin/sh\n${body}\n`),
    wasKilled: () => existsSync(join(base, 'killed')),
    close: () => rmSync(base, { recursive: true, force: true }),
  }
}

function remoteOf(root: string, bin: string): Remote {
  return {
    entry: { address: 'here', port: 22, user: 'root' },
    exec: (command, stdin, _ms, parts = []) =>
      new Promise((resolve, reject) => {
        // A group of its own, so that a tripwire can end it whole, and nothing else.
        const child = spawn('/bin/sh', ['-c', command], {
          detached: true,
          env: { PATH: `${bin}:/usr/bin:/bin`, QUORATE_ROOT: root },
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

function program(path: string, text: string): void {
  writeFileSync(path, text)
  chmodSync(path, 0o755)
}

/** Counts down; at zero the process group dies as if the power went. */
function wire(base: string, name: string): string {
  const countdown = `if [ -e '${base}/fuse' ]; then
  read -r left <'${base}/fuse'
  left=$((left - 1))
  echo "$left" >'${base}/fuse'
  if [ "$left" -le 0 ]; then /bin/rm -f '${base}/fuse'; : >'${base}/killed'; kill -KILL 0; fi
fi`
  const does = {
    systemctl: `case $1 in is-active | is-enabled) exit 0 ;; esac\necho "$*" >>'${base}/told'`,
    'systemd-run': `exit 0`,
  }[name]
  return `#!/bin/sh\n${countdown}\n${does ?? `exec /usr/bin/${name} "$@"`}\n`
}

export const sha = (content: string) => createHash('sha256').update(content).digest('hex')

/** A verb that writes, with the fence. */
export const call = (host: LocalHost, verb: string, ...args: string[]) =>
  rawWrite(host.session, 'host', verb, args, [], 60_000)

/** From now on `before` is done, in Perl, right before two files are swapped; $place is the one that is replaced. */
export function beforeSwap(host: LocalHost, before: string): void {
  const swap = `my $place = $_[4]; ${before}; CORE::syscall($_[0], @_[1 .. 5])`
  host.write('/swap.pl', `BEGIN { *CORE::GLOBAL::syscall = sub { ${swap} } }`)
  host.replace('perl', 'exec /usr/bin/perl -e "$(cat "$QUORATE_ROOT/swap.pl")" "$@"')
}

/** A suite whose tests each have a host, with these files. */
export function suiteWithHost(title: string, files: Readonly<Record<string, string>> = {}) {
  const test = suite<{ host: LocalHost }>(title)
  test.before.each(async (context) => {
    context.host = await localHost()
    for (const [path, content] of Object.entries(files)) context.host.write(path, content)
  })
  test.after.each(({ host }) => host.close())
  return test
}
