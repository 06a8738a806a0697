/** Runs sections of the contract table on the real programs or on a test double. */
import setUp from './set-up.sh'
import type { Double, Field, NodeName, Row, Section } from './row.ts'

export interface Answer {
  /** Null after a signal. */
  readonly exit: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface Target {
  readonly name: Double | 'real'
  /** Shell text that sets address1 and address2, and replaces functions of set-up.sh where this target needs other ones. */
  readonly prelude: string
  /** Runs shell text as root, without input. */
  run(node: NodeName, script: string): Promise<Answer>
}

/** What a test double says of a call that it lacks, or the shell of a program that it lacks. */
const notImplemented = /is not implemented by this test double|: not found$/m

/** The differences from the table, one text for each row. */
export async function runSection(target: Target, section: Section): Promise<string[]> {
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

function isImplemented({ name }: Target, { doubles }: Row): boolean {
  return name === 'real' || doubles.includes(name)
}

function run(target: Target, node: NodeName, script: string): Promise<Answer> {
  return target.run(node, `${setUp.text}\n${target.prelude}\n${script}\n`)
}

async function prepare(target: Target, node: NodeName, script: string): Promise<string> {
  const answer = await run(target, node, `set -e\n${script}`)
  if (answer.exit !== 0) throw new Error(`the set-up failed on ${node}: ${script}\n${describe(answer)}`)
  return answer.stdout.trim()
}

async function checkRow(target: Target, row: Row): Promise<string | null> {
  const { on = 'pve1', exit = 0, umask = '022' } = row
  const given = row.given === undefined ? null : await run(target, on, `set -e\n${row.given}`)
  if (given !== null && given.exit !== 0) return `the set-up "${row.given}" failed: ${describe(given)}`
  const answer = await run(target, on, `umask ${umask}\n${row.call}`)
  const expected = [
    (exit === 'nonzero' ? answer.exit === 0 : answer.exit !== exit) && `exit ${exit}`,
    row.stdout?.test(answer.stdout) === false && `stdout ${row.stdout}`,
    row.stderr?.test(answer.stderr) === false && `stderr ${row.stderr}`,
    row.json !== undefined && !hasObject(answer.stdout, row.json) && `fields ${Object.keys(row.json).join(', ')}`,
  ].filter((each) => each !== false)
  if (expected.length > 0) return `expected ${expected.join(' and ')}; got ${describe(answer)}`
  if (row.effect === undefined) return null
  const [command, pattern] = row.effect
  const effect = await run(target, on, command)
  return pattern.test(effect.stdout) ? null : `expected ${pattern} from "${command}"; got ${describe(effect)}`
}

/** A file that a test double never writes cannot mislead a test. */
async function checkNotImplemented(target: Target, row: Row): Promise<string | null> {
  if (row.file !== undefined) return null
  const answer = await run(target, row.on ?? 'pve1', row.call)
  if (answer.exit !== 0 && answer.stdout === '' && notImplemented.test(answer.stderr)) return null
  return `expected "not implemented"; got ${describe(answer)}`
}

function hasObject(text: string, fields: Field): boolean {
  try {
    return [JSON.parse(text) as unknown].flat().some((each) => matches(each, fields))
  } catch {
    return false
  }
}

function matches(value: unknown, field: Field): boolean {
  if (field === Number) return typeof value === 'number'
  if (field instanceof RegExp) return typeof value === 'string' && field.test(value)
  if (typeof field !== 'object') return value === field
  if (typeof value !== 'object' || value === null) return false
  return Object.entries(field).every(([name, each]) => matches((value as Record<string, unknown>)[name], each))
}

function describe({ exit, stdout, stderr }: Answer): string {
  return `exit ${exit}, stdout ${JSON.stringify(stdout.slice(-1500))}, stderr ${JSON.stringify(stderr.slice(-700))}`
}

/** Lets root of pve2 log in to pve1, which "pvecm add --use_ssh" needs. */
async function authorizeJoin(target: Target): Promise<void> {
  const key = await prepare(target, 'pve2', 'cat "$R/root/.ssh/id_rsa.pub"')
  const hostKey = await prepare(target, 'pve1', `echo '${key}' | append "$pve/priv/authorized_keys"; host_key`)
  await prepare(target, 'pve2', `echo "$address1 ${hostKey}" >>"$R/root/.ssh/known_hosts"`)
}

/** Does nothing if the section about pvecm has already done it. */
async function formCluster(target: Target): Promise<void> {
  if ((await run(target, 'pve2', 'in_cluster')).exit === 0) return
  await prepare(target, 'pve1', 'in_cluster || pvecm create contract --link0 "$address1"; wait_for is_writable')
  await authorizeJoin(target)
  await prepare(target, 'pve2', 'pvecm add "$address1" --use_ssh 1 --link0 "$address2"; wait_for is_writable')
}
