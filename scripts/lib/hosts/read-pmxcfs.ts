import { queryOrFail, type HostCommandRunner } from './command-runner.ts'

/** Prints each file below /etc/pve that exists, after a line with its name. */
const printFilesScript =
  'cd "${QUORATE_ROOT-}/etc/pve" && for file; do [ ! -e "$file" ] || { printf "\\n==> %s\\n" "$file"; cat "$file"; } || exit; done'

/** Reads files below /etc/pve in one call. The result lacks the files that do not exist. */
export async function readPmxcfsFiles(
  commands: Pick<HostCommandRunner, 'query'>,
  node: string,
  paths: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const argv = ['sh', '-c', printFilesScript, 'sh', ...paths]
  const output = await queryOrFail(commands, node, argv, 'reading the configuration in /etc/pve')
  const files = output.split('\n==> ')
  const texts = new Map<string, string>()
  for (const path of paths) {
    const text = files.find((each) => each.startsWith(`${path}\n`))
    if (text !== undefined) texts.set(path, text.slice(path.length + 1))
  }
  return texts
}
