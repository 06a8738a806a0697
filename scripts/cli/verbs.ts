/** Every verb with its options, its example and the module that it is loaded from when it is called. */
import { Argument, type Command, Option } from 'commander'
import type { Exit } from '../lib/failure.ts'
import type { CompletionOptions } from '../completion.ts'
import { faultNames } from '../lib/twin/faults/fault.ts'
import { annotationsOf } from '../lib/review/github/annotations.ts'
import { annotator } from '../lib/review/github/github.ts'
import { reverts } from '../lib/review/github/revert-branch.ts'
import type { Terminal } from './terminal.ts'

/** What a verb's module exports. */
export type Verb<Options> = (options: Options, terminal: Terminal) => Promise<Exit>

/** Adds a verb to the command line: name ("secrets set" is one of a group's), what it does, an example, what loads it. */
export type Add = <Options>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<Verb<Options>>,
) => Command

/** The verbs that need no host. With `isWorkflow`, they show problems on the lines of the pull request besides. */
export function addReviewVerbs(add: Add, isWorkflow: boolean): void {
  const shown = isWorkflow ? annotating : <Options>(verb: Verb<Options>) => verb
  const loadCheck = async () => shown((await import('../check.ts')).check)
  withLab(add('check', "find every problem in the lab's files", 'check --lab lab', loadCheck))
    .option(
      '--daemons',
      "also test the files with the daemons' own checkers, as far as they are installed on this machine",
      false,
    )
    .option('--require-checkers', 'the same, and a checker that is not installed is an error', false)

  const loadRender = async () => shown((await import('../render.ts')).render)
  withLab(add('render', "write every host's files", 'render --out out', loadRender))
    .option('--out <dir>', 'the folder to write to: DIR/<host>/<path on the host>')
    .option('--host <name...>', 'these hosts only', [])

  const loadDiff = async () => shown((await import('../diff.ts')).diff)
  withLab(add('diff', 'show what changes on which host', 'diff --base main', loadDiff))
    .option('--base <rev>', 'the revision to compare with (default: where this branch left the main branch)')
    .addOption(
      new Option('--format <form>', 'how to print it').choices(['text', 'markdown', 'mermaid', 'json']).default('text'),
    )

  const loadPlan = async () => shown((await import('../plan.ts')).plan)
  withLab(add('plan', 'show the steps in which the change would be deployed', 'plan --base main', loadPlan))
    .option('--base <rev>', 'the revision the hosts are at (default: where this branch left the main branch)')
    .addOption(new Option('--format <form>', 'how to print it').choices(['text', 'mermaid', 'json']).default('text'))

  const loadFailures = async () => (await import('../failures.ts')).failures
  withLab(add('failures', 'show what stops working when a host fails, and how to repair it', 'failures', loadFailures))

  const loadSite = async () => shown((await import('../site.ts')).site)
  withHosts(add('site', "write the lab's documentation as web pages", 'site --out quorate-site', loadSite))
    .option('--out <dir>', 'the folder to write to; open its index.html')
    .option(
      '--review <dir>',
      'a folder with the output of "plan --json" as rollout.json and of "rehearse --json" as rehearsal.json, to show that as well',
    )
    .option('--live', 'also ask the hosts what is deployed on them, as "status" does, and show it', false)

  const loadNext = async () => (await import('../next.ts')).next
  withLab(add('next', 'find a free address, VMID, virtual router id or port', 'next address cluster', loadNext))
    .addArgument(new Argument('<what>', 'what to find').choices(['address', 'vmid', 'vrid', 'port']))
    .argument('[of]', 'the network of the address, or the service of the port')

  const loadExplain = async () => (await import('../explain.ts')).explain
  withLab(add('explain', 'explain a file, a service or a key of the lab', 'explain haproxy', loadExplain)).argument(
    '[key...]',
    'for example haproxy or haproxy.backends; without a key, everything that can be explained is listed',
  )

  const loadRehearse = async () => (await import('../rehearse.ts')).rehearse
  withLab(add('rehearse', 'test the rollout on throwaway copies of the hosts', 'rehearse --base main', loadRehearse))
    .option('--base <rev>', 'the revision the hosts are at (default: where this branch left the main branch)')
    .option(
      '--fault <name...>',
      `repeat the rollout for each fault, and cause it on the way: NAME[:HOST][@STEP[.PHASE]], for example node-killed:pve2@3.armed, or line-cut:pve1-pve2; names: ${faultNames.join(', ')}`,
      [],
    )
    .addOption(new Option('--format <form>', 'how to print it').choices(['text', 'markdown', 'json']).default('text'))
    .option('--report <file>', 'also write the report to this file, as JSON')
    .option(
      '--each-node',
      'after the rollout, let every node fail in turn, and not only the one that is the router',
      false,
    )
    .option('--accept-outage <group...>', 'let these groups fall below their minimum, as in deploy', [])
    .option('--keep', 'keep the copies running afterwards, until Ctrl-C', false)
    .option('--shell <host>', 'open a shell on a copy that is kept running')

  add(
    'comment',
    'in a workflow: post or update the comment on the pull request; with --dry-run, anywhere: show it',
    'comment --dry-run',
    async () => (await import('../comment.ts')).comment,
  )
    .option(
      '--review <dir>',
      'the folder with problems.json, changes.json, rollout.json and rehearsal.json, as written with --json; missing ones are skipped (default: review; without that folder, --dry-run reviews the working tree)',
    )
    .option('--lab <dir>', "with --dry-run: the lab's folder (default: lab)")
    .option(
      '--base <rev>',
      'with --dry-run: the revision to compare with (default: the merge base with the main branch)',
    )
    .option('--repository <owner/name>', 'where the pull request is (default: GITHUB_REPOSITORY)')
    .option('--pull-request <number>', 'its number (default: that of the event in GITHUB_EVENT_PATH)')
    .option('--artifact <url>', 'link to the full results (default: the workflow run)')
    .option('--author <login>', 'author of the comment to update (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the comment and send nothing', false)

  addAnnounce(add)

  add('demo', 'show how quorate works, on simulated hosts', 'demo', async () => (await import('../demo.ts')).demo)
    .option('--folder <dir>', 'the folder for the rendered files, the plan and the report (default: quorate-demo)')
    .option('--lab <dir>', 'try your own lab: its first deployment, and a change (default: an example lab)')

  addInit(add)
  const loadUpgrade = async () => (await import('../upgrade.ts')).upgrade
  withLab(
    add(
      'upgrade',
      "update the workflows and the lab's files to the installed version of quorate",
      'upgrade',
      loadUpgrade,
    ),
  )

  const loadBench = async () => (await import('../bench.ts')).bench
  add(
    'bench',
    'measure how fast quorate is on this machine, compared with plain ssh and sftp',
    'bench --hosts 3',
    loadBench,
  )
    .option('--hosts <number>', 'how many OpenSSH servers to start on loopback', '3')
    .option('--runs <number>', 'how often each is measured; the median counts', '5')
    .option('--delay <ms>', 'added to every message, where distant hosts are measured', '80')
    .option('--rollouts', 'only the rollouts of the example lab, with Ansible beside them', false)
}

function addInit(add: Add): void {
  const example = 'init my-lab --node pve1=198.51.100.11/24 --node pve2=203.0.113.12/24 --node pve3=192.0.2.13/24'
  add(
    'init',
    "write a new lab's repository, with its workflows",
    example,
    async () => (await import('../init.ts')).init,
  )
    .argument('<dir>', 'the folder: a new one, or one with nothing in it')
    .option(
      '--node <name=address...>',
      'a node, its address and the prefix, as in pve1=198.51.100.11/24; more addresses follow after commas, and so does the gateway if it is not the first address of the subnet. Without --node you are asked for everything',
      [],
    )
    .option('--name <name>', "the lab's name (default: the folder's)")
    .option('--domain <domain>', "the domain of the lab's own names (default: NAME.internal)")
    .option('--platform <platform>', 'what the nodes run: proxmox or debian (default: proxmox)')
    .option('--port <interface>', 'the network interface of the nodes (default: eno1)')
    .option(
      '--vpn <subnet>',
      'the subnet of a new VPN between the nodes, or "none" (default: a free one, if there are two nodes or more)',
    )
    .option('--carrier <service>', 'what carries that VPN: tinc or wireguard; guests stay on tinc (default: tinc)')
    .option(
      '--guests <subnet>',
      'the subnet of a network for guests that the nodes share and are the router of, or "none" (default: a free one, if there is a new VPN)',
    )
    .option('--recipients <keys>', 'public age keys of the people who may read the secrets, separated by commas')
    .option(
      '--witness <address>',
      'the address of a machine elsewhere that adds one vote to an even number of nodes, or "none" (default: none; two nodes then form no cluster)',
    )
}

function addAnnounce(add: Add): void {
  add(
    'announce',
    'in a workflow: report on GitHub how a deployment ended, or what has drifted',
    'announce --outcome outcome.json --dry-run',
    async () => (await import('../announce.ts')).announce,
  )
    .option(
      '--outcome <file>',
      'the output of "deploy --json"; sets a status and a deployment, and opens an issue if something is wrong',
    )
    .option('--drift <file>', 'the output of "drift --json"; an issue is open for as long as there is drift')
    .option('--upkeep <file>', 'the output of "upkeep --json"; an issue is open for as long as updates are pending')
    .option('--commit <hash>', 'the commit that was to be deployed, if the outcome does not name it')
    .option('--exit <code>', 'the exit code of "deploy", if there is no outcome')
    .addOption(new Option('--revert <state>', 'what happened to the branch that reverts the change').choices(reverts))
    .addOption(
      new Option(
        '--held <state>',
        'whether later commits have to wait until a person has acted, as refs/quorate/unfinished says (default: yes)',
      ).choices(['yes', 'no']),
    )
    .option('--repository <owner/name>', 'the repository to report to (default: GITHUB_REPOSITORY)')
    .option('--author <login>', 'author of earlier reports, which are updated (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the text and send nothing', false)
}

/** The verbs about the encrypted secrets; `check` needs no key, the others have the program sops do it. */
export function addSecretVerbs(add: Add): void {
  const loadCheck = async () => (await import('../secrets/check.ts')).checkSecrets
  withLab(
    add(
      'secrets check',
      'check that all secrets are set, and encrypted for the right people',
      'secrets check',
      loadCheck,
    ),
  )

  const loadSet = async () => (await import('../secrets/set.ts')).set
  withLab(add('secrets set', 'set a secret: type it without seeing it, or pipe it in', setExample, loadSet)).argument(
    '<name>',
    'the secret, as "secrets check" lists it',
  )

  const loadEdit = async () => (await import('../secrets/edit.ts')).edit
  withLab(add('secrets edit', 'open the secrets in an editor', 'secrets edit', loadEdit))

  const loadRotate = async () => (await import('../secrets/rotate.ts')).rotate
  withLab(
    add(
      'secrets rotate',
      'encrypt the secrets with a new data key, for the people in .sops.yaml',
      'secrets rotate',
      loadRotate,
    ),
  )
}

const setExample = 'secrets set keepalived.services.password'

/** The verb that knows all others of the program. */
export function addCompletion(add: Add, program: Command): void {
  const load = async (): Promise<Verb<CompletionOptions>> => {
    const { completion } = await import('../completion.ts')
    return async (options, terminal) => await completion(program, options, terminal)
  }
  add(
    'completion',
    'print a script that lets a shell complete commands and options',
    'completion bash',
    load,
  ).addArgument(new Argument('<shell>', 'the shell that you use').choices(['bash', 'zsh', 'fish']))
}

/** What a rehearsal and a benchmark start by themselves; nobody else calls them. */
export function addParts(
  program: Command,
  run: (of: 'rehearse' | 'bench', part: string, lab: string) => Promise<void>,
): void {
  for (const of of ['rehearse', 'bench'] as const) {
    program
      .command(`${of}-part <part>`, { hidden: true })
      .option('--lab <dir>', "the lab's folder", 'lab')
      .action((part: string, { lab }: { lab: string }) => run(of, part, lab))
  }
}

/** The verbs that go to the hosts. `onDeploy` is called when a deployment begins. */
export function addHostVerbs(add: Add, onDeploy: () => void): void {
  const loadDeploy = async () => {
    const { deploy } = await import('../deploy.ts')
    onDeploy()
    return deploy
  }
  withHosts(
    add(
      'deploy',
      'deploy the lab to its hosts; without --apply, only show what would be done',
      'deploy --apply',
      loadDeploy,
    ),
  )
    .option('--apply', 'make the changes', false)
    .option('--at <rev>', 'deploy this commit; an older one returns the hosts to it')
    .option('--only <host...>', 'these hosts only', [])
    .option(
      '--cells <host...>',
      'change only the cells of these hosts, while other cells may be deployed at the same time; a cell is a group of hosts that does not depend on the others ("plan --json" lists them)',
      [],
    )
    .option('--without <host...>', 'treat these hosts as down, and deploy to the others if that is safe', [])
    .option('--adopt', 'replace files that exist on the hosts already and were not written by quorate', false)
    .option('--override <host:path...>', 'overwrite these files, even though somebody has edited them', [])
    .option(
      '--accept-outage <group...>',
      'let these groups fall below their minimum; with way@HOST, let the SSH access to HOST change in a single step',
      [],
    )
    .option(
      '--accept-key <name...>',
      'accept that these keys, which their hosts make themselves, are not the ones that were deployed',
      [],
    )
    .option('--postpone-restarts', 'restart no guest; what then waits for its next start is listed', false)
    .option('--backup-first', 'back up guests whose disks change, before the first step', false)
    .option('--keep', 'after a failed step, do not take the earlier steps back', false)
    .option('--reviewed <digest>', 'deploy only if the rollout has this digest, which "plan" shows')
    .option(
      '--artifacts <path...>',
      'files and folders that others will see: the run fails if a secret is in them at the end',
      [],
    )

  const loadDrift = async () => (await import('../drift.ts')).drift
  withHosts(add('drift', 'compare the hosts with what was last deployed', 'drift', loadDrift)).option(
    '--host <name...>',
    'these hosts only',
    [],
  )

  const loadImport = async () => (await import('../import.ts')).importHosts
  add('import', 'write a lab from the configuration of running hosts', importExample, loadImport)
    .argument('<host...>', 'each as NAME=ADDRESS, or a name that can be looked up; nodes, and guests behind them')
    .option('--out <dir>', 'the folder for the new lab: empty, or one that does not exist yet', 'lab')
    .option('--user <name>', 'who logs in', 'root')
    .option('--port <number>', 'TCP port of sshd', '22')
    .option('--identity <file>', 'private key for SSH; without it, the keys of the SSH agent')
    .option('--known-hosts <file>', "the hosts' pinned keys (default: known_hosts in the new lab's folder)")

  const loadStatus = async () => (await import('../status.ts')).status
  withHosts(add('status', 'show what is deployed on each host', 'status', loadStatus)).option(
    '--host <name...>',
    'these hosts only',
    [],
  )

  const loadTrust = async () => (await import('../trust.ts')).trust
  withHosts(add('trust', "show the hosts' SSH keys, and pin those that you have compared", trustExample, loadTrust))
    .argument('[host...]', 'HOST shows its key, HOST=SHA256:… pins it; without any, the keys of all hosts are shown')
    .option(
      '--fingerprint <fingerprint>',
      "pins the key of the one host that is named, if it has this fingerprint; read it on the host's own console",
    )
    .option('--confirmed <file>', 'the same for many hosts: a file with a line for each, its name and its fingerprint')
    .option('--from <file>', 'copy the keys that this file already has for the hosts, for example ~/.ssh/known_hosts')
    .option('--replace <host...>', 'remove pinned keys that these hosts no longer have', [])

  const loadRelease = async () => (await import('../release.ts')).release
  withHosts(
    add(
      'release',
      'stop managing hosts, and leave them as they are; without --apply, only show what would be done',
      'release pve3',
      loadRelease,
    ),
  )
    .argument('<host...>', 'the hosts; all their files and units stay as they are')
    .option('--apply', 'make the changes', false)

  addReplace(add, onDeploy)
  addRestoreTest(add)
  addUpkeep(add)

  const loadKeep = async () => (await import('../keep.ts')).keep
  const keepSummary = 'save an encrypted copy of what is needed to rebuild the nodes, outside the lab'
  withHosts(add('keep', keepSummary, 'keep --to /srv/kept', loadKeep))
    .requiredOption('--to <dir>', 'the folder for the copies, on a machine that is not in the lab')
    .option('--now', 'also copy nodes whose newest copy is young enough (lab.yaml, keep:)', false)
}

function addUpkeep(add: Add): void {
  const load = async () => (await import('../upkeep.ts')).keepUp
  const summary = 'update and restart the hosts, one at a time; without --apply, only show what is pending'
  withHosts(add('upkeep', summary, 'upkeep --apply', load))
    .option('--apply', 'make the changes; an update cannot be taken back', false)
    .option('--only <host...>', 'these hosts only; the others keep the same versions for their turn', [])
    .option('--without <host...>', 'treat these hosts as down, and update the others if that is safe', [])
    .option('--accept-outage <group...>', 'let these groups fall below their minimum', [])
    .option('--fresh', 'fetch the newest packages, even if hosts have kept older ones for their turn', false)
    .option('--postpone-restarts', 'restart no host', false)
    .option(
      '--power-switch-tried',
      'boot a new kernel even where a power cycle would not bring the old one back',
      false,
    )
    .option('--backup-first', 'back up each guest that has "backup" in its file, before its turn', false)
    .option('--unattended', 'nobody is watching: keep to what lab.yaml says under "upkeep"', false)
}

function addRestoreTest(add: Add): void {
  const load = async () => (await import('../restore-test.ts')).testRestores
  const summary =
    "restore a guest's newest backup beside it, try it, and remove it; without --apply, only see that there is room"
  withHosts(add('restore-test', summary, 'restore-test wiki --apply', load))
    .argument('[guest...]', 'without any, all that have "backup" in their file')
    .option('--apply', 'restore it', false)
}

function addReplace(add: Add, onDeploy: () => void): void {
  const load = async () => {
    const { replace } = await import('../replace.ts')
    onDeploy()
    return replace
  }
  const summary =
    'put a new server into the place of a node that is gone for good; without --apply, only show what would be done'
  withHosts(add('replace', summary, 'replace pve2 --off-for-good --apply', load))
    .argument('<node>', 'the node; its file in the lab has the address of the new server')
    .option('--off-for-good', 'the old server is off, and never starts again with its old disks', false)
    .option('--apply', 'make the changes', false)
    .option('--at <rev>', 'bring the hosts to this commit, after a deployment that did not end well')
    .option('--without <host...>', 'treat these hosts as down, too', [])
    .option('--adopt', 'replace files that exist on the new server already and were not written by quorate', false)
    .option('--accept-outage <group...>', 'let these groups fall below their minimum', [])
}

const trustExample = 'trust pve1 --fingerprint SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU'
const importExample = 'import pve1=198.51.100.11 pve2=203.0.113.12 pve3=192.0.2.13'

function withLab(verb: Command): Command {
  return verb.option('--lab <dir>', "the lab's folder", 'lab')
}

function withHosts(verb: Command): Command {
  return withLab(verb)
    .option('--identity <file>', 'private key for SSH; without it, the keys of the SSH agent')
    .option('--known-hosts <file>', "the hosts' pinned keys (default: known_hosts in the lab's folder)")
}

/** Annotations are lines on standard output, where a document is promised as the only one. */
function annotating<Options extends { readonly json: boolean; readonly format?: string }>(
  verb: Verb<Options>,
): Verb<Options> {
  return async (options, terminal) => {
    if (options.json || options.format === 'json') return await verb(options, terminal)
    const annotate = await annotator()
    return await verb(options, { ...terminal, show: (problems) => annotate(annotationsOf(problems)) })
  }
}
