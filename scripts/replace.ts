/** `quorate replace`: puts a new server into the place of one that is gone for good. */
import { randomBytes } from 'node:crypto'
import { hostname, userInfo } from 'node:os'
import { resolve } from 'node:path'
import { deploy, type DeployOptions } from './deploy.ts'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { deployTarget } from './lib/bundle/revisions/deploy-target.ts'
import { findWay, makeWay, type Replaced } from './lib/deployment/replace.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import type { Exit } from './lib/failure.ts'
import { deploymentLines } from './lib/review/text/deployment-text.ts'
import { replacementDocument, replacementText } from './lib/review/text/replacement-text.ts'
import { historyOf } from './cli/history.ts'
import { overSsh, type Reach } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'

type Shared =
  'lab' | 'apply' | 'at' | 'without' | 'adopt' | 'acceptOutage' | 'acceptLoss' | 'identity' | 'knownHosts' | 'json'

export interface ReplaceOptions extends Pick<DeployOptions, Shared> {
  /** The old server never starts again with its old disks. */
  readonly offForGood: boolean
  /** The node. */
  readonly words: readonly string[]
}

/** Ends as the deployment does that brings the new server in. Throws a FailureError where it does not come to that. */
export async function replace(options: ReplaceOptions, terminal: Terminal, reach: Reach = overSsh): Promise<Exit> {
  const lab = resolve(options.lab)
  const note = (text: string) => terminal.note(text)
  const { rendering: target, renderers } = await deployTarget({ ...options, lab }, terminal)
  refuseUnknownHosts(target, [...options.words, ...options.without], 'quorate replace')
  const lines = deploymentLines({ now: () => Date.now(), groups: false })
  const request = {
    node: options.words[0] ?? '',
    isOff: options.offForGood,
    apply: options.apply,
    without: options.without,
    target,
    renderers,
    ...(options.at === undefined ? await historyOf(lab) : {}),
    connect: await reach.connect(waysTo(target, {}), { ...options, lab }),
    clock: reach.clock,
    report: (event: Parameters<typeof lines.lines>[0]) => note(lines.lines(event)),
    owner: `${userInfo().username}@${hostname()}`,
    run: 'quorate replace',
    token: randomBytes(8).toString('hex'),
  }
  const found = await findWay(request)
  const told = deploymentFor(options, found)
  const print = (deployment: Exit | null) => {
    const document = replacementDocument(target.lab, found, deployment)
    terminal.out(options.json ? `${JSON.stringify(sortedKeys(document), null, 2)}\n` : replacementText(document))
  }
  // Nobody is taken out of a cluster before it is known that the new server can be deployed to.
  const isAhead = !options.apply || found.vacancy.place === 'taken'
  const first = isAhead ? await deploy({ ...told, apply: false, gone: request.node }, quietly(terminal), reach) : 0
  if (first !== 0) {
    // What a deployment advises is to deploy, and that would only lead back here.
    const at = options.at === undefined ? '; where a commit has to be named: --at COMMIT' : ''
    note(`nothing was changed. Do what is said above, then run quorate replace ${request.node} again${at}\n`)
    return first
  }
  if (!options.apply) {
    print(null)
    return 0
  }
  await makeWay(request, found)
  const exit = await deploy(told, quietly(terminal), reach)
  print(exit)
  return exit
}

/** Standard output is for what becomes of the node. */
function quietly(terminal: Terminal): Terminal {
  return { ...terminal, out: (text) => terminal.note(text) }
}

/** Of the whole lab, as far as it is there. */
function deploymentFor(options: ReplaceOptions, { without, otherKeys }: Replaced): DeployOptions {
  const { words: _node, offForGood: _isOff, ...same } = options
  const whole = { only: [], cells: [], override: [], keep: false, artifacts: [], json: false }
  return { ...same, ...whole, without, acceptKey: otherKeys }
}
