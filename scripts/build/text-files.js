// Lets TypeScript import templates, host scripts and the site's HTML as modules: `export default { name, text }`.
import { readFileSync } from 'node:fs'
import { relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Removes comment lines, which make up a third of the host script. @param {string} text */
export const withoutComments = (text) => text.replaceAll(/^[ \t]*#(?!!).*\n/gm, '')

/** @param {string} path */
export function textFile(path) {
  const name = relative(root, path).split(sep).join('/')
  const source = readFileSync(path, 'utf8')
  // Scripts that renderers install on a host keep their comments, because people read them there.
  return { name, text: /^scripts\/.*\.sh$/.test(name) ? withoutComments(source) : source }
}

/** @type {import('esbuild').Plugin} */
export const textFiles = {
  name: 'text-files',
  setup({ onLoad }) {
    onLoad({ filter: /\.(njk|sh|py|html)$/ }, ({ path }) => ({
      contents: `export default ${JSON.stringify(textFile(path))}`,
    }))
  },
}
