/** Runs sections of the contract table on the real programs or on a test double. */
import setUp from './set-up.sh'
import type { DoubleName, ExpectedField, NodeName, ContractRow, ContractSection } from './row.ts'

export interface ShellResult {
  /** Null if the script was killed by a signal. */
  readonly exit: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface ContractTarget {
  readonly name: DoubleName | 'real'
  /**
   * Shell code that sets address1 and address2, and overrides the functions of set-up.sh that differ for this target.
   */
  readonly prelude: string
  /** Runs shell code as root, without standard input. */
  run(node: NodeName, script: string): Promise<ShellResult>
}

/** The error of a test double for a call that it lacks, or of the shell for a missing program. */
const notImplemented = /is not implemented by this test double|: not found$/m

/** Returns one message for each row in which the target differs from the table. */
export async function runSection(target: ContractTarget, section: ContractSection): Promise<string[]> {
  const isUsed = section.rows.some((row) => isImplemented(target, row))
  if (isUsed && section.nodes === 'cluster') await formCluster(target)
  if (isUsed && section.nodes === 'separate') await authorizeJoin(target)
  if (isUsed && section.given !== undefined) await prepare(target, 'pve1', section.given)
  const differences: string[] = []
  for (const row of section.rows) {
    if (target.name !== 'real' && row.except?.[target.name] !== undefined) continue
    const found = isImplemented(target, row) ? await checkRow(target, row) : await checkNotImplemented(target, row)
    if (found !== null) differences.push(`${row.title}\n  $ ${row.call.replaceAll(/ +/g, ' ')}\n  ${found}`)
  }
  if (target.name === 'real' && section.cleanUp !== undefined) await prepare(target, 'pve1', section.cleanUp)
  return differences
}

function isImplemented({ name }: ContractTarget, { doubles }: ContractRow): boolean {
  return name === 'real' || doubles.includes(name)
}

function run(target: ContractTarget, node: NodeName, script: string): Promise<ShellResult> {
  return target.run(node, `${setUp.text}\n${target.prelude}\n${script}\n`)
}

async function prepare(target: ContractTarget, node: NodeName, script: string): Promise<string> {
  const result = await run(target, node, `set -e\n${script}`)
  if (result.exit !== 0) throw new Error(`the set-up failed on ${node}: ${script}\n${describeResult(result)}`)
  return result.stdout.trim()
}

async function checkRow(target: ContractTarget, row: ContractRow): Promise<string | null> {
  const { on = 'pve1', exit = 0, umask = '022' } = row
  const given = row.given === undefined ? null : await run(target, on, `set -e\n${row.given}`)
  if (given !== null && given.exit !== 0) return `the set-up "${row.given}" failed: ${describeResult(given)}`
  const result = await run(target, on, `umask ${umask}\n${row.call}`)
  const hasExit = exit === 'any' || (exit === 'nonzero' ? result.exit !== 0 : result.exit === exit)
  const expected = [
    !hasExit && `exit ${exit}`,
    row.stdout?.test(result.stdout) === false && `stdout ${row.stdout}`,
    row.stderr?.test(result.stderr) === false && `stderr ${row.stderr}`,
    row.json !== undefined && !hasObject(result.stdout, row.json) && `fields ${Object.keys(row.json).join(', ')}`,
  ].filter((item) => item !== false)
  if (expected.length > 0) return `expected ${expected.join(' and ')}; got ${describeResult(result)}`
  if (row.effect === undefined) return null
  const [command, pattern] = row.effect
  const effect = await run(target, on, command)
  return pattern.test(effect.stdout) ? null : `expected ${pattern} from "${command}"; got ${describeResult(effect)}`
}

/** Rows about files are skipped, because a file that a test double never writes cannot mislead a test. */
async function checkNotImplemented(target: ContractTarget, row: ContractRow): Promise<string | null> {
  if (row.file !== undefined) return null
  const result = await run(target, row.on ?? 'pve1', row.call)
  if (result.exit !== 0 && result.stdout === '' && notImplemented.test(result.stderr)) return null
  return `expected "not implemented"; got ${describeResult(result)}`
}

function hasObject(text: string, fields: ExpectedField): boolean {
  try {
    return [JSON.parse(text) as unknown].flat().some((item) => matches(item, fields))
  } catch {
    return false
  }
}

function matches(value: unknown, field: ExpectedField): boolean {
  if (field === Number) return typeof value === 'number'
  if (field instanceof RegExp) return typeof value === 'string' && field.test(value)
  if (typeof field !== 'object') return value === field
  if (typeof value !== 'object' || value === null) return false
  return Object.entries(field).every(([name, expected]) => matches((value as Record<string, unknown>)[name], expected))
}

function describeResult({ exit, stdout, stderr }: ShellResult): string {
  return `exit ${exit}, stdout ${JSON.stringify(stdout.slice(-1500))}, stderr ${JSON.stringify(stderr.slice(-700))}`
}

/** Lets root of pve2 log in to pve1, which "pvecm add --use_ssh" needs. */
async function authorizeJoin(target: ContractTarget): Promise<void> {
  const key = await prepare(target, 'pve2', 'cat "$R/root/.ssh/id_rsa.pub"')
  const hostKey = await prepare(target, 'pve1', `echo '${key}' | append "$pve/priv/authorized_keys"; host_key`)
  await prepare(target, 'pve2', `echo "$address1 ${hostKey}" >>"$R/root/.ssh/known_hosts"`)
}

/** Does nothing if the pvecm section has already formed the cluster. */
async function formCluster(target: ContractTarget): Promise<void> {
  if ((await run(target, 'pve2', 'in_cluster')).exit === 0) return
  await prepare(target, 'pve1', 'in_cluster || pvecm create contract --link0 "$address1"; wait_for is_writable')
  await authorizeJoin(target)
  await prepare(target, 'pve2', 'pvecm add "$address1" --use_ssh 1 --link0 "$address2"; wait_for is_writable')
}
