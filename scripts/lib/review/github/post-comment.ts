/**
 * Maintains one comment per lab on a pull request or issue. It is found by its marker and author, and updated in place.
 */
import { asMap } from '../../../../renderers/shared/collections.ts'
import { getNested, type GitHubClient } from './github-api.ts'

/** What was done with the comment, and its URL. */
export interface PostedGitHubComment {
  readonly action: 'created' | 'updated' | 'unchanged'
  readonly url: string | null
  /**
   * For a new comment, the author that GitHub reports. If that differs from the expected author, the comment will not
   * be found again.
   */
  readonly author: string | null
}

interface Comment {
  readonly id: number
  readonly body: string
  readonly author: string
  readonly url: string | null
}

/**
 * Returns the login of the token's owner. A workflow's token is not allowed to look that up, and its login is
 * github-actions[bot].
 */
export async function fetchGitHubTokenUsername(github: GitHubClient): Promise<string> {
  const login = getNested(await github.get('/user', 403), 'login')
  return typeof login === 'string' ? login : 'github-actions[bot]'
}

/**
 * `find` returns the index of the comment to update among the author's own, or -1. `buildBody` gets the previous body.
 * If it returns the same body or null, nothing is sent. Comments by other authors are never touched, even if they have
 * the marker.
 */
export async function upsertComment(
  github: GitHubClient,
  target: {
    readonly repository: string
    readonly number: number
    readonly author: string
    readonly find: (bodies: readonly string[]) => number
  },
  buildBody: (before: string | null) => string | null,
): Promise<PostedGitHubComment> {
  const { repository, number, author, find } = target
  const listing = `/repos/${repository}/issues/${number}/comments`
  const all = (await github.list(`${listing}?per_page=100`)).flatMap((item) => parseComment(item) ?? [])
  const authored = all.filter((comment) => comment.author === author)
  const existing = authored[find(authored.map(({ body }) => body))]
  const body = buildBody(existing?.body ?? null)
  if (body === null) return { action: 'unchanged', url: existing?.url ?? null, author }
  if (existing === undefined) {
    const created = parseComment(await createGitHubComment(github, listing, body, all))
    return { action: 'created', url: created?.url ?? null, author: created?.author ?? null }
  }
  if (body.trimEnd() === existing.body.trimEnd()) return { action: 'unchanged', url: existing.url, author }
  await github.send('PATCH', `/repos/${repository}/issues/comments/${existing.id}`, { body })
  return { action: 'updated', url: existing.url, author }
}

/** `listing` is the path of an issue's comments. `known` existed before, so none of them is the new comment. */
export async function createGitHubComment(
  github: GitHubClient,
  listing: string,
  body: string,
  known: readonly Pick<Comment, 'id'>[] = [],
): Promise<unknown> {
  const isCreated = (comment: Comment | null) =>
    comment?.body.trimEnd() === body.trimEnd() && !known.some(({ id }) => id === comment.id)
  return await github.create(listing, { body }, async () =>
    (await github.list(`${listing}?per_page=100`)).find((item) => isCreated(parseComment(item))),
  )
}

function parseComment(item: unknown): Comment | null {
  const { id, body, html_url: url } = asMap(item)
  const author = getNested(item, 'user', 'login')
  if (!Number.isSafeInteger(id) || typeof body !== 'string' || typeof author !== 'string') return null
  // GitHub may return CRLF line endings, as a browser submits them.
  const text = body.replaceAll('\r\n', '\n')
  return { id: id as number, body: text, author, url: typeof url === 'string' ? url : null }
}
