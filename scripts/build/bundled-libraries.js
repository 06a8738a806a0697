// The libraries whose code is copied into the build. docs/contributing/architecture.md says why.

/** They are in `dependencies` too, so that a lab's `npm audit` reports them. The last two are dependencies of nunjucks. */
export const bundledLibraries = ['commander', 'ip-address', 'nanotar', 'nunjucks', 'yaml', 'a-sync-waterfall', 'asap']

/**
 * Throws unless `dependencies` pins exactly the version of each library in a build. Otherwise `npm audit` would report on other code than what runs.
 * @param {readonly { name: string, version: string }[]} libraries @param {Readonly<Record<string, string>>} dependencies
 */
export function refuseUnpinnedLibraries(libraries, dependencies) {
  const unpinned = libraries.filter(({ name, version }) => dependencies[name] !== version)
  if (unpinned.length === 0) return
  const names = unpinned.map(({ name, version }) => `${name} ${version}`).join(', ')
  throw new Error(
    `the build would bundle ${names}, which "dependencies" in package.json does not list with that version`,
  )
}
