// Templates, scripts for hosts and the site's frame are modules: `export default { name, text }`.
import { readFileSync } from 'node:fs'
import { relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

const top = fileURLToPath(new URL('../..', import.meta.url))

/** They are a third of the host script. @param {string} text */
export const withoutComments = (text) => text.replaceAll(/^[ \t]*#(?!!).*\n/gm, '')

/** @param {string} path */
export function textFile(path) {
  const name = relative(top, path).split(sep).join('/')
  const whole = readFileSync(path, 'utf8')
  // What is only sent to a shell needs no comments. What renderers put on a host is for people, too.
  return { name, text: /^scripts\/.*\.sh$/.test(name) ? withoutComments(whole) : whole }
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
