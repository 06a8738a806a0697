/** The pages of the manual, and which test runs their commands. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '../conventions/source-tree.ts'

export const readPage = (path: string) => readFileSync(join(repositoryRoot, path), 'utf8')

export const documents = [
  'README.md',
  'SUPPORT.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  ...readdirSync(join(repositoryRoot, 'docs')).map((name) => `docs/${name}`),
].filter((path) => path.endsWith('.md'))

/** commands.test.ts runs these in order. Each page continues with the lab that the previous one left. */
export const typedPages = [
  'getting-started',
  'import',
  'guests',
  'publish',
  'networks',
  'high-availability',
  'pull-requests',
  'updates',
  'secrets',
  'troubleshooting',
  'nodes',
].map((page) => `docs/${page}.md`)

/** Sections that only the tests of first-day.ts run, because the later pages do not build on them. */
export const firstDayTasks = { container: 'Start a container', growth: 'Grow from one node to three' }

/** Commands that other tests cover, because they install packages, need root or Proxmox VE, or are slow. */
export const testedElsewhere: Readonly<Record<string, string>> = {
  'npm ci': 'test/package/package.test.ts',
  'npm install': 'test/package/package.test.ts',
  'npm ci && npm run demo': 'test/demo/demo.test.ts',
  'npm test': 'test/runner/run-suite.test.ts',
  'npx --no-install quorate rehearse': 'test/twin',
  'npx --no-install quorate demo --lab lab': 'test/demo/own-lab.test.ts',
  'npx --no-install quorate restore wiki': 'test/deployment/recovery/restore.test.ts',
  'npx --no-install quorate restore wiki --apply': 'test/proxmox/guest-changes.test.ts',
  'ssh -L 9090:10.1.0.4:9090 root@192.0.2.13': 'test/docs/examples.test.ts',
}
