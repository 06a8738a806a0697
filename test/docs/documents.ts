/** Lists of many pages. They are not in manual.ts, because a saved result depends on every page that its test names. */
import { readSourceTree } from '../conventions/source-tree.ts'
import { firstLabPage, pullRequestPage, repairPage } from './manual.ts'

export const documents = [
  'README.md',
  'SUPPORT.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  ...readSourceTree('docs', /\.md$/).map(({ path }) => path),
]

/** commands.test.ts runs these in order. Each page continues with the LAN lab that the previous one left. */
export const typedPages = [
  firstLabPage,
  pullRequestPage,
  'docs/guides/guests.md',
  'docs/guides/high-availability.md',
  'docs/guides/secrets-and-users.md',
  'docs/operate/updates.md',
  repairPage,
  'docs/operate/nodes.md',
]
