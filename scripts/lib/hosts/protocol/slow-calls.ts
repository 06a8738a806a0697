/** What happens if a call of the host script takes long. */
import type { hostScriptVerbs } from './verbs.ts'

type Verb = keyof typeof hostScriptVerbs

/** Calls that change nothing, and are repeated after a timeout. For "probe" and "ask", that depends on the command. */
export const readOnlyVerbs: ReadonlySet<Verb> = new Set<Verb>([
  'inspect',
  'look',
  'fencing',
  'show',
  'sockets',
  'pvefirewall',
  'tasked',
  'installing',
  'made',
  'parse',
  'cluster-moved',
])

/** Completes "waiting for pve1 to …". Defaults to the verb's purpose. */
export const awaitedActivities: Readonly<Partial<Record<Verb, string>>> = {
  inspect: 'report its state',
  look: 'report the state of its files',
  fencing: 'report the state of HA',
  probe: 'pass its health checks',
  stage: 'store the new files',
  arm: 'set its rollback timer',
  activate: "install the files and run the step's actions",
  confirm: 'confirm the step',
  revert: 'roll the step back',
  keys: 'generate its keys',
  tasked: 'finish a running command',
  installing: 'install packages',
  made: 'create a guest',
  stop: 'shut a guest down',
  'note-ha': 'prepare to disarm HA',
  'disarm-ha': 'disarm HA',
  'arm-ha': 'rearm HA',
  'drop-ha': 'rearm HA',
  'cluster-moved': 'create or join the cluster',
  'cluster-leave': 'leave the cluster',
}
