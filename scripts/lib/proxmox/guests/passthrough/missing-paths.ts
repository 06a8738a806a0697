/**
 * Finds the folders and devices that a node cannot give to a container. Follows pve-container 6.1.10, which follows no
 * symbolic link in the source of a bind mount (LXC.pm, __bindmount_prepare), but does so for a device.
 */
import type { GuestNodePath } from '../../../../../renderers/shared/model/optional-hooks.ts'
import { quoteShellWord } from '../../../../../renderers/shared/quote-shell-word.ts'
import type { PveQueryRunner } from '../../pvesh.ts'
import { listNodeStorages } from '../../storages.ts'
import { queryOrFail } from '../../../hosts/command-runner.ts'
import type { PassthroughProblem } from './node-devices.ts'

export type PathProblem = PassthroughProblem & GuestNodePath & { readonly isMissing: boolean }

/** Long enough for an automount, or for disks to spin up. */
const answerSeconds = 60

/**
 * Prints a line for each path: "missing", "file", or "folder" and the path without symbolic links. It ends at a path that
 * "hangs", as on an NFS mount whose server is down, because each further one could take as long.
 */
const script = `R=$(realpath "\${QUORATE_ROOT-}/") && R=\${R%/} || exit
for path; do
  real=$(timeout -k 2 ${answerSeconds} realpath -e "$R$path" 2>/dev/null) || case $? in
  124 | 137) echo hangs; break ;;
  *) echo missing; continue ;;
  esac
  if [ -d "$real" ]; then printf 'folder%s\\n' "\${real#"$R"}"; else echo file; fi
done`

export async function findPathProblems(
  commands: PveQueryRunner,
  node: string,
  paths: readonly GuestNodePath[],
): Promise<readonly PathProblem[]> {
  const query = async () => {
    const argv = ['sh', '-c', script, 'sh', ...paths.map(({ path }) => path)]
    const output = await queryOrFail(commands, node, argv, 'looking for folders and devices')
    const lines = output.split('\n')
    const asked = lines.includes('hangs') ? paths.slice(0, lines.indexOf('hangs') + 1) : paths
    return asked.flatMap((path, index) => {
      const problem = describeProblem(node, path, lines[index] ?? '')
      return problem === null ? [] : [{ ...path, ...problem, isMissing: lines[index] === 'missing' }]
    })
  }
  const problems = paths.length === 0 ? [] : await query()
  if (problems.every(({ storage }) => storage === undefined)) return problems
  // The query mounts a network storage that has just been added.
  await listNodeStorages(commands, node)
  return await query()
}

function describeProblem(node: string, { resource, path }: GuestNodePath, found: string): PassthroughProblem | null {
  if (found === 'hangs') {
    const what = `${path} on ${node} gives no answer within ${answerSeconds} s`
    return { what, next: `check its file system on ${node}, and the server if it is a network mount` }
  }
  if (resource === 'device') {
    if (found === 'file') return null
    const next = `connect the device and load its driver, or use a path that "ls -lR /dev" lists on ${node}`
    if (found === 'missing') return { what: `${node} has no device ${path}`, next }
    return { what: `${path} on ${node} is a folder, not a device`, next }
  }
  if (found === `folder${path}`) return null
  if (found.startsWith('folder')) {
    const what = `${path} on ${node} leads through a symbolic link, which Proxmox VE refuses`
    return { what, next: `write  source: ${JSON.stringify(found.slice('folder'.length))}` }
  }
  if (found !== 'missing') return { what: `${path} on ${node} is not a folder`, next: 'use a folder as "source"' }
  const next = `correct "source", or mount its file system on ${node}; if the folder is new, add it to "directories" in services/custom.yaml as  { path: … }, or create it there: mkdir -p ${quoteShellWord(path)}`
  return { what: `${node} has no folder ${path}`, next }
}
