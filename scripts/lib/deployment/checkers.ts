/** The daemons' own checkers, on every host's files, on this machine: as if it were each of the hosts in turn. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import pLimit from 'p-limit'
import { doubt, mistake, type Finding, type Id, type Lab, type Probe } from '../../../renderers/renderer.ts'
import { fill, type Secrets } from '../bundle/fill.ts'
import type { FileManifest, PartManifest, Rendering } from '../bundle/rendering.ts'
import { FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { allOf } from './all-of.ts'
import script from './as-host.sh'
import { fault, type Answered } from './host/probe-fault.ts'
import { standInSecretsFor } from './secrets/secrets.ts'
import { fieldsOf } from './host/words.ts'

/** Seconds that one checker may take. */
const limit = 30

/**
 * What the checkers do not accept, and which of them are not installed: an error where they are `required`, else a warning. Secrets are made up, where
 * nobody brings some. Needs namespaces: root, or a kernel that gives them to anybody.
 */
export async function runCheckers(
  lab: Lab,
  rendering: Rendering,
  required: boolean,
  madeUp?: Secrets,
): Promise<readonly Finding[]> {
  const not = required ? mistake : doubt
  const all = questions(lab, rendering)
  const asked = all.filter(({ part }) => missingFrom(part) === null)
  const [first] = asked
  const why = first === undefined ? null : await whyNoNamespaces()
  if (first !== undefined && why !== null) {
    const message = `no daemon's checker can run here: ${why}`
    return [not('no-checkers', placeOf(first.part), message, 'run it as root, on Linux')]
  }
  const folder = await mkdtemp(join(tmpdir(), 'quorate-checkers-')).catch(refuseDisk)
  try {
    await writeFile(join(folder, 'as-host.sh'), script.text)
    const hosts = [...new Set(asked.map(({ host }) => host))]
    const secrets = madeUp ?? (await standInSecretsFor(secretsOn(hosts, rendering)))
    const slots = pLimit(availableParallelism())
    // Also where one of them fails, the folder stays until the others have ended.
    const refused = await allOf(hosts, (host) =>
      slots(async () => {
        const own = asked.filter((question) => question.host === host)
        await furnish(join(folder, host), lab, rendering, host, secrets)
        return await refusals(folder, host, own)
      }),
    )
    return [...missing(all, not), ...refused.flat()]
  } catch (error) {
    return refuseDisk(error)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** What the system said of a file here is no mistake of the lab's. Throws everything else as it is. */
function refuseDisk(error: unknown): never {
  if (!(error instanceof Error) || !('syscall' in error)) throw error
  throw unchecked(
    'file-unwritable',
    `the hosts' files cannot be laid out here: ${error.message}`,
    `see that ${tmpdir()} has room`,
    error,
  )
}

function unchecked(code: FailureCode, what: string, next: string, cause?: Error): FailureError {
  const now = 'the files were rendered, and no checker has looked at all of them'
  return new FailureError({ code, what, where: 'check --daemons', now, next }, 4, { cause })
}

function secretsOn(hosts: readonly string[], rendering: Rendering): Rendering['secrets'] {
  const files = hosts.flatMap((host) => rendering.hosts[host]?.parts.flatMap((part) => part.files) ?? [])
  const ids = new Set(files.flatMap((file) => Object.keys(file.secrets)))
  return Object.fromEntries(Object.entries(rendering.secrets).filter(([id]) => ids.has(id)))
}

interface Question {
  readonly host: string
  readonly part: PartManifest
  readonly probe: Probe
}

/** Once for the same command on the same bytes with the same interfaces: on the first host that has them. */
function questions(lab: Lab, rendering: Rendering): readonly Question[] {
  const seen = new Set<string>()
  return Object.entries(rendering.hosts).flatMap(([host, { parts }]) => {
    const interfaces = interfacesOf(lab, rendering, host)
    return parts.flatMap((part) =>
      part.check.flatMap((probe) => {
        const key = JSON.stringify([probe.run, part.files.map(({ path, content }) => [path, content]), interfaces])
        if (seen.has(key)) return []
        seen.add(key)
        return [{ host, part, probe }]
      }),
    )
  })
}

async function furnish(folder: string, lab: Lab, rendering: Rendering, host: string, secrets: Secrets): Promise<void> {
  await mkdir(join(folder, 'files'), { recursive: true })
  for (const file of rendering.hosts[host]?.parts.flatMap(({ files }) => files) ?? []) {
    const path = join(folder, 'files', file.path)
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, textOf(file, rendering, secrets), { mode: Number.parseInt(file.mode, 8) })
  }
  await writeFile(join(folder, 'interfaces'), interfacesOf(lab, rendering, host))
}

function textOf({ content }: FileManifest, { contents }: Rendering, secrets: Secrets): string {
  const text = contents[content] ?? []
  const serials = text.flatMap((segment): readonly (readonly [Id, number])[] =>
    typeof segment === 'object' && 'serial' in segment ? [[segment.serial, 1]] : [],
  )
  return fill(text, secrets, Object.fromEntries(serials))
}

/** As as-host.sh reads them. What a guest calls its own is known to its services only. */
function interfacesOf(lab: Lab, rendering: Rendering, name: string): string {
  const host = lab.hosts[name]
  const attachments = Object.values(host?.addresses ?? {}).flatMap(({ network, port, addresses }, index) => {
    const net = lab.networks[network]
    const own = addresses.map(({ ip, prefix }) => `${ip}/${prefix}`).join(' ')
    if (host?.kind === 'guest') return [`eth${index} veth ${own}`]
    const carried = port ?? net?.interface ?? null
    const bridge = net?.bridge ?? null
    if (bridge === null) return carried === null ? [] : [`${carried} veth ${own}`]
    return [`${bridge} bridge ${own}`, ...(carried === null ? [] : [`${carried} veth`])]
  })
  const named = host?.kind === 'guest' ? interfacesNamedIn(rendering.hosts[name]?.services ?? {}) : []
  const there = new Set(attachments.map((attachment) => attachment.split(' ')[0]))
  const others = [...new Set(named)].filter((each) => !there.has(each)).map((each) => `${each} veth`)
  return [...attachments, ...others].map((line) => `${line}\n`).join('')
}

function interfacesNamedIn(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, inner]) =>
    key === 'interface' && typeof inner === 'string' ? [inner] : interfacesNamedIn(inner),
  )
}

async function refusals(folder: string, host: string, questionsHere: readonly Question[]): Promise<readonly Finding[]> {
  const own = join(folder, host)
  const lines = questionsHere.map(({ probe }) => `${fieldsOf(probe.run).join('\t')}\n`)
  await writeFile(join(own, 'commands'), lines.join(''))
  const stage = await enclosed([join(folder, 'as-host.sh'), own, String(limit)], (limit + 2) * (lines.length + 1))
  if (stage.exit !== 0) {
    const what = `this machine cannot be made to look like ${host}: ${stage.stderr.trim() || `exit ${stage.exit}`}`
    throw unchecked('sandbox-unavailable', what, 'run "quorate check --daemons" on a machine with Debian, as root')
  }
  const found = questionsHere.map(async ({ part, probe }, index): Promise<readonly Finding[]> => {
    const read = (what: string) => readFile(join(own, `${index + 1}.${what}`), 'utf8')
    const answered = { exit: Number(await read('exit')), stdout: await read('out'), stderr: await read('err') }
    const wrong = fault(probe, answered)
    if (wrong === null) return []
    const help = `look at the file (quorate render --host ${host}) and at what is said here`
    return [mistake('checker-refuses', placeOf(part), `on ${host}, not so: ${wrong}`, help)]
  })
  return (await Promise.all(found)).flat()
}

async function whyNoNamespaces(): Promise<string | null> {
  const { exit, stderr } = await enclosed(['-c', 'true'], 10)
  return exit === 0 ? null : (stderr.trim().split('\n').at(-1) ?? `unshare ended with ${exit}`)
}

/** Runs sh with these words in namespaces, as their root. */
function enclosed(words: readonly string[], seconds: number): Promise<Answered> {
  const all = ['-rnmp', '--fork', '--mount-proc', '--kill-child', '/bin/sh', ...words]
  const options = {
    timeout: seconds * 1000,
    // unshare takes no notice of any other signal; with it goes all that was started.
    killSignal: 'SIGKILL',
    env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
  } as const
  return new Promise((resolve) => {
    execFile('unshare', all, options, (error, stdout, stderr) => {
      if (error === null) return resolve({ exit: 0, stdout, stderr })
      const isEnded = typeof error.code === 'number'
      resolve({ exit: isEnded ? Number(error.code) : 124, stdout, stderr: isEnded ? stderr : error.message })
    })
  })
}

/** The first package that the part needs and this machine has not got; null where all are there. */
function missingFrom({ needs }: PartManifest): string | null {
  return Object.entries(needs.packages).find(([, path]) => !existsSync(path))?.[0] ?? null
}

function missing(all: readonly Question[], not: typeof doubt): readonly Finding[] {
  const places = new Map(
    all.toReversed().flatMap(({ part }) => {
      const name = missingFrom(part)
      return name === null ? [] : [[name, placeOf(part)] as const]
    }),
  )
  return [...places].map(([name, at]) => {
    const message = `${name} is not installed here, so nobody checked the files for it`
    return not('checker-missing', at, message, `apt-get install ${name}`)
  })
}

function placeOf({ files, service }: PartManifest): Finding['at'] {
  return files[0]?.from[0] ?? { file: `services/${service}.yaml`, path: [] }
}
