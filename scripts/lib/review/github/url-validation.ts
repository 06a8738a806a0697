/** Validates values that become part of a URL. */

/** Matches "owner/name". */
export function isValidGitHubRepositoryName(name: string): boolean {
  return /^[\w-][\w.-]*\/[\w-][\w.-]*$/.test(name)
}

/** True for an https URL that cannot break out of a Markdown link. */
export function isSafeLinkUrl(url: string): boolean {
  return /^https:\/\/[\w.:-]+\/[\w./?=&%#~-]*$/.test(url) && url.length <= 400
}
