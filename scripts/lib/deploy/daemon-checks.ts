/**
 * Runs each daemon's own configuration checker on the hosts' files. The checkers run on this machine, in namespaces
 * that imitate each host.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import pLimit from 'p-limit'
import {
  warningFinding,
  errorFinding,
  type Finding,
  type Id,
  type Lab,
  type Probe,
} from '../../../renderers/renderer.ts'
import { buildFileBytes, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { PartManifest, LabRendering } from '../bundle/rendering.ts'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { describeProbeFailure, hasTimedOut, type CommandResult } from '../hosts/probe-failure.ts'
import { pregenerateFakeSecrets } from '../secrets/fake-secrets.ts'
import { encodeArgv } from '../hosts/encode-command.ts'
import { nodeBridgeName } from '../../../renderers/shared/network/attachments.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import { listLabAuthoredServices } from '../bundle/lab-authored-services.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import script from './as-host.sh'
import { isDpkgRequirement } from '../../../renderers/shared/model/part.ts'

/** promtool needs about 4 s of processor time for the alert tests, and a busy CI runner gives it only a small share. */
const checkerTimeoutSeconds = 120

interface DaemonCheck {
  readonly host: string
  readonly part: PartManifest
  readonly probe: Probe
}

/**
 * Returns findings for files that a checker rejects and for checkers that are not installed. A missing checker is an
 * error if `required` is set, otherwise a warning. Generates fake secrets unless the caller passes some. Needs root, or
 * a kernel that allows unprivileged user namespaces.
 */
export async function runDaemonCheckers(
  lab: Lab,
  rendering: LabRendering,
  required: boolean,
  fakeSecrets?: SecretValueProvider,
): Promise<readonly Finding[]> {
  const createFinding = required ? errorFinding : warningFinding
  const labServices = await listLabAuthoredServices(rendering)
  const declared = uniqueChecks(lab, rendering)
  const skipped = declared.filter((check) => runsLabCommand(check, rendering, labServices))
  const all = declared.filter((check) => !skipped.includes(check))
  const runnable = all.filter(({ part }) => firstMissingPackage(part) === null)
  const [first] = runnable
  const reason = first === undefined ? null : await namespaceError()
  if (first !== undefined && reason !== null) {
    const message = `the daemons' configuration checks cannot run on this machine: ${reason}`
    const help = 'run "quorate check --daemons" as root on Linux'
    return [createFinding('no-checkers', partLabPath(first.part), message, help)]
  }
  const folder = await mkdtemp(join(tmpdir(), 'quorate-checkers-')).catch(rethrowDiskError)
  try {
    await writeFile(join(folder, 'as-host.sh'), script.text)
    const hosts = unique(runnable.map(({ host }) => host))
    const secrets = fakeSecrets ?? (await pregenerateFakeSecrets(secretsUsedByHosts(hosts, rendering)))
    const slots = pLimit(availableParallelism())
    // Waits for all checks even if one fails, because the others still need the temporary folder.
    const findings = await mapConcurrently(hosts, (host) =>
      slots(async () => {
        const hostChecks = runnable.filter((check) => check.host === host)
        await writeHostFiles(join(folder, host, 'files'), rendering, host, secrets)
        await writeFile(join(folder, host, 'interfaces'), interfaceList(lab, rendering, host))
        return await runHostChecks(folder, host, hostChecks)
      }),
    )
    return [...missingCheckerFindings(all, createFinding), ...skippedCheckerFindings(skipped), ...findings.flat()]
  } catch (error) {
    return rethrowDiskError(error)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** quorate runs these by itself before it changes their files, so an item that declares one adds no command. */
const builtInChecks = ['nft -c -f /etc/nftables.conf', 'sshd -t', 'visudo -c']

/** The lines that a checker would execute: dnsmasq's conf-script, and the Mako templates of ifupdown2. */
const executedLines = new Map([
  ['dnsmasq', { folder: '/etc/dnsmasq', pattern: /^\s*conf-script\s*=/m }],
  ['ifup', { folder: '/etc/network/', pattern: /^\s*%|<%/m }],
])

/** The namespaces hide only some of this machine's files, so the lab's own commands could change the others. */
function runsLabCommand(
  check: DaemonCheck,
  { hosts, contents }: LabRendering,
  labServices: readonly string[],
): boolean {
  const { host, part, probe } = check
  if (labServices.includes(part.service) && !builtInChecks.includes(probe.run.join(' '))) return true

  const [program = ''] = probe.run
  const words = program === 'sh' ? probe.run.join(' ').split(/[^\w.-]+/) : [program]
  const files = hosts[host]!.parts.flatMap((each) => each.files)
  if (files.some(({ path }) => dirname(path).endsWith('bin') && words.includes(basename(path)))) return true

  const executed = executedLines.get(program)
  if (executed === undefined) return false
  const read = files.filter(({ path }) => path.startsWith(executed.folder))
  const lines = read.flatMap(({ content }) => formatWithPlaceholders(contents[content] ?? []).split('\n'))
  const builtInScripts = part.files.filter(({ mode, asFound }) => mode === '0755' && asFound === undefined)
  const builtInLines = builtInScripts.map(({ path }) => `conf-script=${path}`)
  return lines.some((line) => executed.pattern.test(line) && !builtInLines.includes(line))
}

function skippedCheckerFindings(skipped: readonly DaemonCheck[]): readonly Finding[] {
  const parts = new Map(skipped.map(({ part }) => [part.id, part]))
  return [...parts.values()].map((part) => {
    const message = `a check of ${part.id} was skipped, because it would run your own command on this machine`
    const help =
      '"quorate rehearse" runs it on a disposable host, and "quorate deploy --apply" before it changes the files'
    return warningFinding('checker-skipped', partLabPath(part), message, help)
  })
}

/** A local file system error becomes a FailureError, because it is not an error in the lab. */
function rethrowDiskError(error: unknown): never {
  if (!(error instanceof Error) || !('syscall' in error)) throw error
  const what = `cannot write the hosts' files to a temporary directory: ${error.message}`
  throw checkFailure('file-unwritable', what, `check that ${tmpdir()} has free space`, error)
}

function checkFailure(code: FailureCode, what: string, next: string, cause?: Error): FailureError {
  const now = 'the files were rendered, but not all of them were checked'
  return failed(code, 'check --daemons', { what, now, next, cause })
}

function secretsUsedByHosts(hosts: readonly string[], rendering: LabRendering): LabRendering['secrets'] {
  const files = hosts.flatMap((host) => rendering.hosts[host]?.parts.flatMap((part) => part.files) ?? [])
  const ids = new Set(files.flatMap((file) => Object.keys(file.secrets)))
  return filterValues(rendering.secrets, (_, id) => ids.has(id))
}

/** Checks with the same command, file contents and interfaces run only once, on the first host that has them. */
function uniqueChecks(lab: Lab, rendering: LabRendering): readonly DaemonCheck[] {
  const checks = new Map<string, DaemonCheck>()
  for (const [host, { parts }] of Object.entries(rendering.hosts)) {
    const interfaces = interfaceList(lab, rendering, host)
    for (const part of parts)
      for (const probe of part.check) {
        // Such a check needs the host's own files and devices.
        if (probe.complaints !== undefined) continue
        const key = JSON.stringify([probe.run, part.files.map(({ path, content }) => [path, content]), interfaces])
        if (!checks.has(key)) checks.set(key, { host, part, probe })
      }
  }
  return [...checks.values()]
}

async function writeHostFiles(
  root: string,
  { hosts, contents }: LabRendering,
  host: string,
  secrets: SecretValueProvider,
): Promise<void> {
  await mkdir(root, { recursive: true })
  for (const { path, content, mode } of hosts[host]?.parts.flatMap(({ files }) => files) ?? []) {
    const segments = contents[content] ?? []
    const serials: Record<Id, number> = {}
    for (const segment of segments) if (typeof segment === 'object' && 'serial' in segment) serials[segment.serial] = 1
    await mkdir(dirname(join(root, path)), { recursive: true })
    const bytes = buildFileBytes(segments, secrets, serials)
    await writeFile(join(root, path), bytes, { mode: Number.parseInt(mode, 8) })
  }
}

/**
 * The host's interfaces in the format that as-host.sh reads. A guest's own interface names appear only in its service
 * settings.
 */
function interfaceList(lab: Lab, rendering: LabRendering, name: string): string {
  const host = lab.hosts[name]
  const attachments = Object.values(host?.addresses ?? {}).flatMap(({ network, port, addresses }, index) => {
    const net = lab.networks[network]
    const cidrs = addresses.map(({ ip, prefix }) => `${ip}/${prefix}`).join(' ')
    if (host?.kind === 'guest') return [`eth${index} veth ${cidrs}`]
    const device = port ?? net?.interface ?? null
    const bridge = net === undefined ? null : nodeBridgeName(net, port)
    if (bridge === null) return device === null ? [] : [`${device} veth ${cidrs}`]
    return [`${bridge} bridge ${cidrs}`, ...(device === null ? [] : [`${device} veth`])]
  })
  const interfaceNames = host?.kind === 'guest' ? findInterfaceNames(rendering.hosts[name]?.services ?? {}) : []
  const existing = new Set(attachments.map((attachment) => attachment.split(' ')[0]))
  for (const nic of unique(interfaceNames)) if (!existing.has(nic)) attachments.push(`${nic} veth`)
  return attachments.map((line) => `${line}\n`).join('')
}

function findInterfaceNames(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, inner]) =>
    key === 'interface' && typeof inner === 'string' ? [inner] : findInterfaceNames(inner),
  )
}

async function runHostChecks(folder: string, host: string, checks: readonly DaemonCheck[]): Promise<Finding[]> {
  const hostFolder = join(folder, host)
  const lines = checks.map(({ probe }) => `${encodeArgv(probe.run).join('\t')}\n`)
  await writeFile(join(hostFolder, 'commands'), lines.join(''))
  const args = [join(folder, 'as-host.sh'), hostFolder, String(checkerTimeoutSeconds)]
  const stage = await runInNamespaces(args, (checkerTimeoutSeconds + 2) * (lines.length + 1))
  if (stage.exit !== 0) {
    const what = `cannot simulate ${host} on this machine: ${stage.stderr.trim() || `exit ${stage.exit}`}`
    throw checkFailure('sandbox-unavailable', what, 'run "quorate check --daemons" as root on a Debian machine')
  }
  const found = checks.map(async ({ part, probe }, index): Promise<readonly Finding[]> => {
    const read = (what: string) => readFile(join(hostFolder, `${index + 1}.${what}`), 'utf8')
    const result = { exit: Number(await read('exit')), stdout: await read('out'), stderr: await read('err') }
    const failure = describeProbeFailure(probe, result)
    if (failure === null) return []
    const help = hasTimedOut(result)
      ? `the files may be correct, but a check may take only ${checkerTimeoutSeconds} s; run it again when this machine is less busy`
      : `compare the error with the rendered file (quorate render --host ${host})`
    return [errorFinding('checker-refuses', partLabPath(part), `a check failed for ${host}: ${failure}`, help)]
  })
  return (await Promise.all(found)).flat()
}

async function namespaceError(): Promise<string | null> {
  const { exit, stderr } = await runInNamespaces(['-c', 'true'], 10)
  return exit === 0 ? null : (stderr.trim().split('\n').at(-1) ?? `unshare exited with ${exit}`)
}

/** Runs sh with `args` as root in new namespaces. */
function runInNamespaces(args: readonly string[], seconds: number): Promise<CommandResult> {
  const all = ['-rnmp', '--fork', '--mount-proc', '--kill-child', '/bin/sh', ...args]
  const options = {
    timeout: seconds * 1000,
    // unshare ignores all other signals. Killing it also kills its children.
    killSignal: 'SIGKILL',
    env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
  } as const
  return new Promise((resolve) => {
    execFile('unshare', all, options, (error, stdout, stderr) => {
      if (error === null) return resolve({ exit: 0, stdout, stderr })
      const hasExited = typeof error.code === 'number'
      resolve({ exit: hasExited ? Number(error.code) : 124, stdout, stderr: hasExited ? stderr : error.message })
    })
  })
}

/** The first package that the service part needs and this machine lacks, or null if all are installed. */
function firstMissingPackage({ needs, check }: PartManifest): string | null {
  // A workstation rarely has a vendor's program, and the part's checks may not use it.
  const isUsed = (path: string) =>
    needs.hasVendorProgram !== true || check.some(({ run }) => run.join(' ').includes(path.replace(/.*\//, '')))
  return (
    Object.entries(needs.packages).find(
      ([, path]) => isUsed(path) && !isDpkgRequirement(path) && !existsSync(path),
    )?.[0] ?? null
  )
}

function missingCheckerFindings(all: readonly DaemonCheck[], createFinding: typeof warningFinding): readonly Finding[] {
  const labPaths = new Map<string, Finding['at']>()
  for (const { part } of all.toReversed()) {
    const name = firstMissingPackage(part)
    if (name !== null) labPaths.set(name, partLabPath(part))
  }
  return [...labPaths].map(([name, at]) => {
    const message = `${name} is not installed on this machine, so its files were not checked`
    return createFinding('checker-missing', at, message, `apt-get install ${name}`)
  })
}

function partLabPath({ files, service }: PartManifest): Finding['at'] {
  return files[0]?.from[0] ?? { file: `services/${service}.yaml`, path: [] }
}
