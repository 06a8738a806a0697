/** Holds quorate's reading of a project against `docker-compose config`, which needs no daemon. */
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { resolveComposeProject } from '../../../renderers/apps/compose/project.ts'
import type { AppDefinition } from '../../../renderers/apps/definitions.ts'
import { composeSkipReason } from '../../tools/compose-skip.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { invalidProjects, validProjects, type ProjectFiles } from './projects.ts'
import { describeModel, describeRealProject } from './real-compose.ts'

const testWithCompose = testUnlessSkipped(composeSkipReason, test)

function withProject(files: ProjectFiles, use: (app: AppDefinition) => void): Promise<void> {
  return withTempFolder(async (folder) => {
    const path = join(realpathSync(folder), 'shop')
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(path, file)), { recursive: true })
      writeFileSync(join(path, file), text)
    }
    use({ name: 'shop', entry: { hosts: [] }, path, files })
  })
}

for (const [name, files] of Object.entries(validProjects))
  testWithCompose(`a project is read as Compose reads it: ${name}`, () =>
    withProject(files, (app) => {
      assert.equal(describeModel(app), describeRealProject(app.path))
      const { findings } = resolveComposeProject(app)
      assert.equal(
        findings.filter(({ rule }) => rule !== 'app-compose-file-ambiguous'),
        [],
      )
    }),
  )

for (const [name, files] of Object.entries(invalidProjects))
  testWithCompose(`Compose refuses what check refuses: ${name}`, () =>
    withProject(files, (app) => {
      assert.type(describeRealProject(app.path), 'string')
      assert.ok(
        resolveComposeProject(app).findings.some(
          ({ severity, needsAcceptance }) => severity === 'error' || needsAcceptance,
        ),
      )
    }),
  )

test.run()
