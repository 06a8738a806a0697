// Keeps the number of files that a command loads small.
//
// esbuild writes one chunk for each combination of commands that share some code, which would be about 150 files for `deploy`. Node.js is slow to
// load that many. So each command also imports the modules of a few layers, and all code of a layer ends up in the same chunk.
import { relative, resolve, sep } from 'node:path'

/** Each layer includes the earlier ones, except that drift's does not include the planner. */
const layers = [
  'scripts/quorate.ts',
  'scripts/commands/check.ts',
  'scripts/commands/plan.ts',
  'scripts/commands/drift.ts',
  'scripts/commands/deploy.ts',
]

/** The last layer of each command that does not need all of them. @type {Readonly<Record<string, string>>} */
const lastLayers = {
  'scripts/commands/completion.ts': 'scripts/quorate.ts',
  'scripts/commands/check.ts': 'scripts/commands/check.ts',
  'scripts/commands/explain.ts': 'scripts/commands/check.ts',
  'scripts/commands/next.ts': 'scripts/commands/check.ts',
  'scripts/commands/render.ts': 'scripts/commands/check.ts',
  'scripts/commands/diff.ts': 'scripts/commands/plan.ts',
  'scripts/commands/plan.ts': 'scripts/commands/plan.ts',
  'scripts/commands/failures.ts': 'scripts/commands/plan.ts',
  'scripts/commands/site.ts': 'scripts/commands/plan.ts',
  'scripts/commands/comment.ts': 'scripts/commands/plan.ts',
  'scripts/commands/announce.ts': 'scripts/commands/plan.ts',
  'scripts/commands/init.ts': 'scripts/commands/plan.ts',
  'scripts/commands/upgrade.ts': 'scripts/commands/plan.ts',
  'scripts/commands/drift.ts': 'scripts/commands/drift.ts',
  'scripts/commands/status.ts': 'scripts/commands/drift.ts',
  'scripts/commands/trust.ts': 'scripts/commands/drift.ts',
  // `site --live` loads this later. It uses so much of that layer that it would otherwise split its chunks.
  'scripts/cli/query-status.ts': 'scripts/commands/drift.ts',
  // The same holds for these, which are loaded in a lab with applications.
  'scripts/lib/procedures/status/copies.ts': 'scripts/commands/drift.ts',
  'scripts/lib/engine/update-reports.ts': 'scripts/commands/deploy.ts',
  'scripts/lib/deploy/apps/operations.ts': 'scripts/commands/deploy.ts',
}

/**
 * @param {string} root the repository
 * @param {readonly string[]} entryPoints are left as they are
 * @returns {import('esbuild').Plugin}
 */
export function shareChunks(root, entryPoints) {
  const toName = (/** @type {string} */ path) => relative(root, path).split(sep).join('/')
  const toSpecifier = (/** @type {string} */ name) => JSON.stringify(`./${name}`)
  return {
    name: 'share-chunks',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, importer, resolveDir }) => {
        const name = kind === 'dynamic-import' ? toName(resolve(resolveDir, path)) : null
        if (name === null || entryPoints.includes(name)) return undefined
        return { path: name, namespace: 'layered', pluginData: findLastLayer(name, toName(importer)) }
      })
      onLoad({ filter: /./, namespace: 'layered' }, ({ path, pluginData: lastLayer }) => {
        const imports = layers
          .slice(0, layers.indexOf(lastLayer) + 1)
          .filter((layer) => lastLayer !== 'scripts/commands/drift.ts' || layer !== 'scripts/commands/plan.ts')
          .map((layer) => `import ${toSpecifier(layer)}\n`)
        return { contents: `${imports.join('')}export * from ${toSpecifier(path)}`, resolveDir: root }
      })
    },
  }
}

/** A module that a command loads later finds the lab already loaded. @param {string} name @param {string} importer */
function findLastLayer(name, importer) {
  const isCommand = importer.startsWith('scripts/cli/command')
  return lastLayers[name] ?? (isCommand ? layers.at(-1) : 'scripts/commands/check.ts')
}
