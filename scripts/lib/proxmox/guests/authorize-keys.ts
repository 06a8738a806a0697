/** Gives a restored guest the SSH keys that a new one gets, because its backup may be older than the deployer's key. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { queryOrFail } from '../../hosts/command-runner.ts'
import type { Hosts } from '../../hosts/hosts.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { runInGuest } from '../guests.ts'

/** Argument: the deployer's user. Reads the same files as write_authorized_keys in create-guest.sh. */
const printKeysScript = [
  'home=/root',
  '[ "$1" = root ] || home=$(getent passwd "$1" | cut -d : -f 6)',
  'for each in /root "${home:-/home/$1}"; do grep -hs . "${QUORATE_ROOT-}$each/.ssh/authorized_keys" || :; done',
].join('; ')

/** Arguments: the user, then each key and its line. A key that the file has already keeps its restrictions. */
const addKeysScript = [
  'user=$1 home=/root',
  'shift',
  'umask 077',
  '[ "$user" = root ] || home=$(getent passwd "$user" | cut -d : -f 6)',
  'folder=${QUORATE_ROOT-}${home:?no such user}/.ssh',
  'file=$folder/authorized_keys',
  '[ -d "$folder" ] || { mkdir -p "$folder"; chown "$user" "$folder"; }',
  '[ -e "$file" ] || { touch "$file"; chown "$user" "$file"; }',
  'add() { [ -z "$(tail -c 1 "$file")" ] || echo >>"$file"; printf "%s\\n" "$1" >>"$file"; sync "$file"; }',
  'while [ $# -gt 0 ]; do grep -qF -e "$1" "$file" || add "$2"; shift 2; done',
].join('; ')

/**
 * Adds the keys that the guest's node accepts, and removes none. The guest must be running, and a VM needs its guest
 * agent. Returns why that has failed, or null.
 */
export async function authorizeNodeKeys(
  { session, commands }: Pick<Hosts, 'session' | 'commands'>,
  { hosts }: Pick<LabRendering, 'hosts'>,
  { name, node, tool, vmid }: OrderedGuest,
): Promise<string | null> {
  const userOf = (host: string) => hosts[host]?.way.user ?? 'root'
  const printKeys = ['sh', '-c', printKeysScript, 'sh', userOf(node)]
  const text = await queryOrFail(commands, node, printKeys, `reading the authorized SSH keys of ${node}`)
  const keys = unique(text.split('\n').map((line) => line.trim())).flatMap((line) => {
    const key = /(?:^|\s)(?:ssh|ecdsa|sk)-\S+\s+(AAAA[\w+/=]+)/.exec(line)?.[1]
    return key === undefined || line.startsWith('#') ? [] : [key, line]
  })

  const changing = { query: (host: string, argv: readonly string[]) => runChangingHostCommand(session, host, argv) }
  const addKeys = ['sh', '-ec', addKeysScript, 'sh', userOf(name), ...keys]
  const { exit, stderr } = await runInGuest(changing, { node, type: tool === 'qm' ? 'qemu' : 'lxc', vmid }, addKeys)
  return exit === 0 ? null : truncateOutput(stderr.trim() || `exit ${exit}`, 200)
}
