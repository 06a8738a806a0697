/** Chooses the programs' own checks for the files of a step that control access to a host. */
import type { HostAction, Probe } from '../../../../../renderers/renderer.ts'
import {
  isIgnoredBySudo,
  isNftablesPath,
  isSshdPath,
  isSudoersPath,
  nftablesMainPath,
} from '../../../../../renderers/shared/access-paths.ts'
import type { FileChange } from '../../../bundle/compare.ts'
import { defineProbe } from '../../../../../renderers/shared/model/defaults.ts'
import checkNftables from './check-nftables.sh'
import checkSshd from './check-sshd.sh'
import checkSudoers from './check-sudoers.sh'

export interface AccessCheckInput {
  readonly changes: readonly FileChange[]
  readonly actions: readonly HostAction[]
  /** The checks that the step's parts declare. */
  readonly declared: readonly Probe[]
  /** A rehearsal host lacks the files that were written by hand. */
  readonly isRehearsal?: boolean
  /** The user that quorate logs in as. */
  readonly user: string
  /** The changes that later steps of the rollout make on the same host. */
  laterChanges(): readonly FileChange[]
}

interface AccessChecker {
  readonly title: string
  reads(path: string): boolean
  /** The arguments of "sh -c" that come before the paths. */
  script(user: string): readonly string[]
  /** A declared check that makes this one redundant. */
  readonly sameAs: string
  readonly complaints: string
  /** Complaints about a configuration that works. */
  readonly harmless: readonly string[]
  /** Complaints that a change to another file or a command can resolve. */
  readonly dependent: readonly string[]
}

const checkers: readonly AccessChecker[] = [
  {
    title: 'sshd -t accepts the configuration',
    reads: isSshdPath,
    script: (user) => [checkSshd.text, 'sh', user],
    sameAs: 'sshd -t',
    complaints: '^.+$',
    harmless: [],
    dependent: ['Groups would lock out'],
  },
  {
    title: 'visudo -c accepts the configuration',
    reads: (path) => isSudoersPath(path) && !isIgnoredBySudo(path),
    script: () => [checkSudoers.text, 'sh'],
    sameAs: 'visudo -c',
    complaints: String.raw`^(?:visudo|/[^:\s]+):(?! parsed OK).+$`,
    // sudo also reads a file with the default mode, 0644.
    harmless: ['bad permissions', 'wrong owner', 'referenced but not defined', 'unused '],
    dependent: ['already defined'],
  },
  {
    title: 'nft -c accepts the ruleset',
    // The rulesets in /etc/quorate have units and checks of their own.
    reads: (path) => isNftablesPath(path) && !path.startsWith('/etc/quorate/'),
    script: () => [checkNftables.text, 'sh'],
    sameAs: `nft -c -f ${nftablesMainPath}`,
    complaints: String.raw`^\S* ?Error: .*$`,
    // The interface may be created later, and a container may be denied access to nftables.
    harmless: ['Interface does not exist', 'Operation not permitted', 'Protocol not supported'],
    dependent: ['File not found', 'No such file', 'unknown identifier', 'redefinition of symbol'],
  },
]

/** A problem in one of the step's own files fails its check, even if the previous version had it too. */
export function listAccessFileChecks(input: AccessCheckInput): readonly Probe[] {
  const checks: Probe[] = []
  for (const checker of checkers) {
    const isRead = ({ path, stays }: FileChange) => stays !== true && checker.reads(path)
    const paths = input.changes.filter(isRead).map(({ path }) => path)
    if (paths.length === 0 || input.declared.some((check) => check.run.join(' ') === checker.sameAs)) continue
    const mayBeResolved =
      input.isRehearsal === true || input.actions.some((action) => 'run' in action) || input.laterChanges().some(isRead)
    const warnings = [...checker.harmless, ...(mayBeResolved ? checker.dependent : [])].join('|')
    const ownFiles = paths.map((path) => path.replaceAll(/[.+]/g, String.raw`\$&`)).join('|')
    const { title, complaints } = checker
    const run = ['sh', '-c', ...checker.script(input.user), ...paths]
    const alwaysNew = `^(?:${ownFiles})[: ]| would lock out `
    checks.push(defineProbe({ title, run, complaints, alwaysNew, ...(warnings !== '' && { warnings }) }))
  }
  return checks
}
