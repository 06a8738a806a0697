/** Checks the storage for a guest's image, ISO or vendor file. */
import { FailureError } from '../../failure.ts'
import type { HostCommandRunner } from '../host/command-runner.ts'
import { listNodeStorages } from '../proxmox/storages.ts'

/** The query also mounts a network storage, so that no file is written below its empty mount point. */
export async function refuseUnsuitableStorage(
  commands: HostCommandRunner,
  host: string,
  node: string,
  { storage, content }: { readonly storage: string; readonly content: string },
): Promise<void> {
  const found = (await listNodeStorages(commands, node)).find(({ id, isActive }) => id === storage && isActive)
  const contents = found?.content ?? []
  if (contents.includes(content)) return
  const [problem, next] =
    found === undefined
      ? ['is not available', `check the storage on ${node} (pvesm status), or use another one, then deploy again`]
      : [
          `does not have the content type ${content}`,
          `run on ${node}, then deploy again: pvesm set ${storage} --content ${[...contents, content].join(',')}`,
        ]
  const what = `${host} needs the storage "${storage}" on ${node}, which ${problem}`
  throw new FailureError({ code: 'guest-create-failed', what, where: host, now: 'nothing was created', next }, 4)
}
