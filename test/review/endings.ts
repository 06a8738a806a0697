/** Sample results of finished deployments, as input for their announcements. */
import type { HostDeployOutcome, DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { ReportContext } from '../../scripts/lib/review/github/announce-deployment.ts'
import type { DeploymentExit } from '../../scripts/lib/review/text/deployment-status.ts'
import { hostileTexts } from './reviews.ts'

export const deployedCommit = 'a1b2c3d'.padEnd(40, '0')
export const commit = '9e8d7c6'.padEnd(40, '0')
const later = '5f6a7b8'.padEnd(40, '0')

export const sampleSurroundings: ReportContext = {
  run: 'https://github.example/o/r/actions/runs/7',
  repository: 'https://github.example/o/r',
  revert: 'made',
}

const upToDate: HostDeployOutcome = { outcome: 'unchanged', detail: 'up to date' }

const applied: DeployOutcome = {
  format: 1,
  lab: 'example',
  rollout: '3f9c2ab1'.padEnd(64, '0'),
  commit,
  exit: 0,
  hosts: {
    pve1: { outcome: 'applied', detail: 'step 1 confirmed' },
    pve2: { outcome: 'applied', detail: 'steps 2, 3 confirmed' },
    pve3: upToDate,
  },
  steps: [1, 2, 3].map((id) => ({ id, outcome: 'confirmed', detail: 'confirmed' })),
  failure: null,
}

const reverted: DeployOutcome = {
  ...applied,
  exit: 3,
  hosts: {
    pve1: { outcome: 'reverted', detail: 'step 1 rolled back' },
    pve2: { outcome: 'reverted', detail: 'step 2 rolled back, step 3 not begun', notBegun: [3] },
    pve3: { outcome: 'unchanged', detail: 'step 4 not begun', notBegun: [4] },
  },
  steps: [
    { id: 1, outcome: 'reverted', detail: 'confirmed, then rolled back' },
    {
      id: 2,
      outcome: 'reverted',
      detail: 'keepalived.service is not active',
      faults: ['pve2: keepalived.service is failed', 'router/51: nobody has the address'],
    },
    { id: 3, outcome: 'not-started', detail: 'not begun' },
    { id: 4, outcome: 'not-started', detail: 'not begun' },
  ],
  failure: {
    code: 'group-unhealthy',
    what: 'keepalived.service is not active',
    where: 'pve2',
    now: 'step 2 was rolled back by quorate, and step 1 after it',
    next: 'see what the unit said, fix the lab, and deploy again',
  },
  logs: ['pve2: journalctl -u keepalived --since "2026-01-01 10:00:00"'],
}

const needsOperator: DeployOutcome = {
  ...reverted,
  exit: 4,
  hosts: {
    pve1: { outcome: 'applied', detail: 'step 1 confirmed, step 4 not begun', notBegun: [4] },
    pve2: { outcome: 'unknown', detail: 'step 2: no answer since it was activated' },
    pve3: { outcome: 'applied', detail: 'step 3 confirmed' },
  },
  steps: [
    { id: 1, outcome: 'confirmed', detail: 'confirmed' },
    { id: 2, outcome: 'unknown', detail: 'no answer', ha: 'disarmed' },
    { id: 3, outcome: 'confirmed', detail: 'confirmed' },
    { id: 4, outcome: 'not-started', detail: 'not begun' },
  ],
  failure: {
    code: 'host-unreachable',
    what: 'pve2 does not answer',
    where: 'pve2',
    now: 'pve1 and pve3 hold the new settings',
    next: 'look at pve2 on its console',
  },
  edits: [
    {
      host: 'pve2',
      path: '/etc/motd',
      kind: 'edited',
      from: 'deployed',
      hunks: '@@ -1 +1 @@\n-one\n+two\n',
      why: null,
    },
  ],
}

const carries = [
  { commit: later, subject: 'another port' },
  { commit, subject: 'a password' },
]

function hostileOutcome(): DeployOutcome {
  const joined = hostileTexts.join(' ')
  return {
    ...needsOperator,
    lab: hostileTexts.join(''),
    hosts: Object.fromEntries(hostileTexts.map((text) => [text, { outcome: 'unknown', detail: joined } as const])),
    steps: hostileTexts.map((text, index) => ({
      id: index + 1,
      outcome: 'unknown',
      detail: text,
      faults: [joined, text],
    })),
    failure: {
      code: 'group-unhealthy',
      what: hostileTexts.join('  '),
      where: hostileTexts.join(''),
      now: joined,
      next: joined,
    },
    logs: hostileTexts,
    containerLogs: hostileTexts.map((text) => ({ host: text, application: text, service: text, lines: hostileTexts })),
    applicationData: hostileTexts.map((text) => ({
      host: text,
      application: text,
      state: 'restored',
      lines: hostileTexts,
    })),
    failedFiles: hostileTexts,
    edits: hostileTexts.map((text) => ({
      host: text,
      path: `/${joined}`,
      kind: 'foreign',
      from: 'wanted',
      hunks: `${joined}\n`,
      why: null,
    })),
    held: {
      unfinished: commit,
      deployed: deployedCommit,
      carries: hostileTexts.map((text) => ({ commit: later, subject: text })),
    },
  }
}

const toEnding = (outcome: DeployOutcome): DeploymentExit => ({
  outcome,
  commit: outcome.commit,
  exit: String(outcome.exit),
})
const unchanged = { ...applied, hosts: { pve1: upToDate, pve2: upToDate, pve3: upToDate }, steps: [] }

/** Keyed by scenario. */
export const sampleEndings: Readonly<Record<string, DeploymentExit>> = {
  applied: toEnding(applied),
  nothing: toEnding(unchanged),
  reverted: toEnding({ ...reverted, failedFiles: ['pve2:/etc/keepalived/keepalived.conf'] }),
  person: toEnding(needsOperator),
  held: toEnding({
    format: 1,
    lab: 'example',
    rollout: null,
    commit: later,
    exit: 4,
    hosts: {},
    steps: [],
    failure: {
      code: 'deployment-held',
      what: 'the deployment of 9e8d7c6 failed, and this commit would repeat its failed step unchanged (pve2:/etc/keepalived/keepalived.conf)',
      where: 'pve2:/etc/keepalived/keepalived.conf',
      now: 'nothing was changed on any host',
      next: 'correct or revert that change, commit, and deploy again; if the cause was elsewhere and is fixed, run "quorate deploy --apply --at 5f6a7b8"',
    },
    held: { unfinished: commit, deployed: deployedCommit, carries },
  }),
  'broke-off': { outcome: null, commit, exit: null },
  untouched: { outcome: null, commit, exit: 'skipped' },
  hostile: toEnding(hostileOutcome()),
}
