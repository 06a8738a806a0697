/** The commands of a history that change and break services, and revert what was deployed. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import * as assert from 'uvu/assert'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { changeService, command, deployPending, editGuest, editLab, weighted, type HistoryCommand } from './commands.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import { formatLabFiles, initialLab } from './lab-model.ts'
import { mistypedNasExport, nasExport, setNasState } from './nas.ts'
import { deployRepair, recover } from './recovery.ts'
import { deployRevert } from './reverts.ts'
import { mistypedPort, offerPackages, setDatabaseState, stopApp, workingSite, type ModelSite } from './site.ts'

type WholeSite = { readonly [Part in keyof ModelSite]-?: NonNullable<ModelSite[Part]> }

const otherPort = ({ app }: WholeSite) => (app.port === 3000 ? 3001 : 3000)
const otherPassword = ({ app }: WholeSite) => (app.password === 'a' ? 'b' : 'a')

const siteChanges = {
  'move the application and its backend': (site) => ({
    app: { ...site.app, port: otherPort(site) },
    backendPort: otherPort(site),
  }),
  'move only the application': (site) => ({ app: { ...site.app, port: otherPort(site) } }),
  "mistype the backend's port": () => ({ backendPort: mistypedPort }),
  'change the password in both items': (site) => ({
    database: { password: otherPassword(site) },
    app: { ...site.app, password: otherPassword(site) },
  }),
  'change the password only in the database': (site) => ({ database: { password: otherPassword(site) } }),
  'change the command': ({ app }) => ({ app: { ...app, option: app.option === 'quiet' ? 'verbose' : 'quiet' } }),
  'mistype the command': ({ app }) => ({ app: { ...app, option: 'wrong' } }),
  'remove only the database': () => ({ database: undefined }),
  'remove only the application': () => ({ app: undefined }),
  'remove the application and its backend': () => ({ app: undefined, backendPort: undefined }),
  'remove everything': () => ({ database: undefined, app: undefined, backendPort: undefined }),
} satisfies Record<string, (site: WholeSite) => ModelSite>

/** Deploys the site first, if a part of it is missing. */
export const changeSite = (change: keyof typeof siteChanges): HistoryCommand =>
  command(
    'changeSite',
    [change],
    () => true,
    async (model, system) => {
      const site = await deploySite(model, system)
      model.lab = { ...model.lab, site: { ...site, ...siteChanges[change](site) } }
    },
  )

function isWhole(site: ModelSite = {}): site is WholeSite {
  return site.database !== undefined && site.app !== undefined && site.backendPort !== undefined
}

async function deploySite(model: HistoryModel, system: HistorySystem): Promise<WholeSite> {
  const { site } = model.lab
  if (site !== undefined && isWhole(site) && isWhole(model.commits[model.deployed]?.site)) return site

  const { bench } = system
  const bundle = renderLabFiles(formatLabFiles({ ...initialLab, site: workingSite })).hosts['pve1']!
  const missing = offerPackages(bench.hosts, bundle)
  if (missing.length > 0) {
    bench.type('pve1', 'apt-get', 'update')
    assert.ok(bench.type('pve1', 'apt-get', 'install', '-y', ...missing), 'HAProxy cannot be installed')
    mkdirSync(join(bench.hosts.folder('pve1'), 'etc/haproxy'))
    stopApp(bench.hosts)
  }

  model.lab = { ...model.lab, site: workingSite }
  await deployPending(model, system)
  return workingSite
}

/** It stays down until a change restarts it. Deploys the site first, if a part of it is missing. */
export const crashApp = (): HistoryCommand =>
  command(
    'crashApp',
    [],
    () => true,
    async (model, system) => {
      await deploySite(model, system)
      await settleAndCheck(model, system)
      stopApp(system.bench.hosts)
    },
  )

const nasChanges = ['add it', 'add it with a mistyped export', 'mistype its export', 'remove it'] as const

/** Deploys the storage first, if the change needs it. */
export const changeNas = (change: (typeof nasChanges)[number]): HistoryCommand =>
  command(
    'changeNas',
    [change],
    () => true,
    async (model, system) => {
      if (!change.startsWith('add')) await deployNas(model, system)
      const path = change.includes('mistype') ? mistypedNasExport : nasExport
      model.lab = { ...model.lab, nasExport: change === 'remove it' ? undefined : path }
    },
  )

async function deployNas(model: HistoryModel, system: HistorySystem): Promise<void> {
  model.lab = { ...model.lab, nasExport }
  await deployPending(model, system)
}

/** Deploys what is pending. Then another item changes on the nodes during an outage, which must not fail that run. */
export const deployDuringOutage = (of: 'the NAS' | 'the database'): HistoryCommand =>
  command(
    'deployDuringOutage',
    [of],
    () => true,
    async (model, system) => {
      if (of === 'the database') await deploySite(model, system)
      await (of === 'the NAS' ? deployNas : deployPending)(model, system)

      const setState = of === 'the NAS' ? setNasState : setDatabaseState
      setState(system.bench.hosts, 'down')
      await changeService('motd on nodes').run(model, system)
      await deployRepair(model, system, {})
      setState(system.bench.hosts, 'up')
    },
  )

/** With 2, no member can be spared. */
export const setPoolMinimum = (poolMinimum: 1 | 2): HistoryCommand =>
  editLab(
    'setPoolMinimum',
    [poolMinimum],
    () => ({ poolMinimum }),
    ({ pool }) => pool !== undefined,
  )

export const removePool = (): HistoryCommand =>
  editLab(
    'removePool',
    [],
    () => ({ pool: undefined }),
    ({ pool }) => pool !== undefined,
  )

/** Proxmox VE cannot change this for a container that exists. */
export const togglePrivileged = (vmid: 110 | 130): HistoryCommand =>
  editGuest('togglePrivileged', [vmid], ({ isPrivileged = false }) => ({ isPrivileged: !isPrivileged }))

/** Deploys what is pending, and then the lab that was deployed before. */
export const deployAndRevert = (): HistoryCommand =>
  command(
    'deployAndRevert',
    [],
    ({ lab }) => lab !== initialLab,
    async (model, system) => {
      await deployPending(model, system)
      model.lab = model.commits[model.deployedBefore]!
      await deployRevert(model, system)
      await recover(model, system, {})
    },
  )

/** For a written history, which must not pass without the failure that it is about. */
export const deployWithExit = (exit: number): HistoryCommand =>
  command(
    'deployWithExit',
    [exit],
    () => true,
    async (model, system) => {
      const { outcome, printed } = await deployAndCheck(model, system, {}, null)
      assert.is(outcome?.exit, exit, `the exit code is not ${exit}. The run printed:\n${printed}`)
      await settleAndCheck(model, system)
    },
  )

export const serviceArbitraries: fc.Arbitrary<HistoryCommand>[] = [
  ...weighted(8, fc.constantFrom(...(Object.keys(siteChanges) as (keyof typeof siteChanges)[])).map(changeSite)),
  ...weighted(2, fc.constantFrom(...nasChanges).map(changeNas)),
  fc.constant(null).map(crashApp),
  fc.constantFrom('the NAS', 'the database').map(deployDuringOutage),
  ...weighted(2, fc.constantFrom(1, 2, 2).map(setPoolMinimum)),
  fc.constant(null).map(removePool),
  fc.constantFrom(110, 130).map(togglePrivileged),
  ...weighted(6, fc.constant(null).map(deployAndRevert)),
]
