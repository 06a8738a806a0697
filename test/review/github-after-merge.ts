/** The issues, statuses and deployments that the fake GitHub server stores. */

export interface AfterMergeState {
  readonly issues: StoredIssue[]
  readonly comments: { readonly id: number; readonly issue: number; body: string; readonly user: { login: string } }[]
  readonly statuses: { readonly sha: string; readonly state: string; readonly context: string; description: string }[]
  readonly deployments: { readonly id: number; readonly ref: string; readonly environment: string; states: string[] }[]
  /** Pull requests, in the form in which GitHub lists them for a commit. */
  readonly merged: {
    readonly number: number
    readonly merged_at: string | null
    readonly merge_commit_sha: string | null
    /** The commits for which the pull request is listed. */
    readonly commits: readonly string[]
  }[]
}

export interface StoredIssue {
  readonly number: number
  title: string
  body: string
  state: 'open' | 'closed'
  readonly user: { readonly login: string }
  readonly pull_request?: object
}

interface ApiResponse {
  readonly status: number
  readonly json: unknown
  readonly isList: boolean
}

/** Comments on these issues get ids from this value up. */
const firstCommentId = 1000

/**
 * Returns null for a request that is handled elsewhere. Issue numbers start at 10. Comments are stored here, except
 * those on number 5.
 */
export function handleAfterMergeRequest(
  request: string,
  body: object,
  login: string,
  store: AfterMergeState,
): ApiResponse | null {
  const respond = (status: number, json: unknown): ApiResponse => ({ status, json, isList: Array.isArray(json) })
  const sent = body as Readonly<Record<string, string>>
  if ((sent['description'] ?? '').length > 140) return respond(422, { message: 'description is too long' })
  const [, method, path = ''] = /^([A-Z]+) \/repos\/o\/r(\/.*)$/.exec(request) ?? []
  const [, first, id = '', last] = /^\/(\w+)(?:\/(\w+))?(?:\/(\w+))?$/.exec(path) ?? []
  const route = `${method} ${first} ${last ?? (id === '' ? '' : 'one')}`.trim()
  switch (route) {
    case 'GET issues':
      return respond(
        200,
        store.issues.filter(({ state }) => state === 'open'),
      )
    case 'POST issues': {
      const created = { title: '', ...sent, body: sent['body'] ?? '', state: 'open' as const, user: { login } }
      store.issues.push({ ...created, number: 10 + store.issues.length })
      return respond(201, store.issues.at(-1))
    }
    case 'PATCH issues one': {
      const issue = store.issues.find(({ number }) => String(number) === id)
      return issue === undefined ? respond(404, { message: 'Not Found' }) : respond(200, Object.assign(issue, sent))
    }
    case 'GET commits pulls':
      return respond(
        200,
        store.merged.filter(({ commits }) => commits.includes(id)),
      )
    case 'GET issues comments':
      return id === '5'
        ? null
        : respond(
            200,
            store.comments.filter(({ issue }) => String(issue) === id),
          )
    case 'POST issues comments': {
      if (id === '5') return null
      const created = {
        id: firstCommentId + store.comments.length,
        issue: Number(id),
        body: sent['body'] ?? '',
        user: { login },
      }
      store.comments.push(created)
      return respond(201, created)
    }
    case 'POST statuses one':
      store.statuses.push({ sha: id, state: '', context: '', description: '', ...sent })
      return respond(201, {})
    case 'GET deployments':
      return respond(200, store.deployments)
    case 'POST deployments': {
      const created = { id: 500 + store.deployments.length, ref: '', environment: '', ...sent, states: [] }
      store.deployments.push(created)
      return respond(201, created)
    }
    case 'POST deployments statuses':
      store.deployments.find((deployment) => String(deployment.id) === id)?.states.push(sent['state'] ?? '')
      return respond(201, {})
    default:
      return updateComment(method, path, sent, store, respond)
  }
}

function updateComment(
  method: string | undefined,
  path: string,
  sent: Readonly<Record<string, string>>,
  { comments }: AfterMergeState,
  respond: (status: number, json: unknown) => ApiResponse,
): ApiResponse | null {
  const comment = comments.find(({ id }) => path === `/issues/comments/${id}`)
  return method === 'PATCH' && comment !== undefined ? respond(200, Object.assign(comment, sent)) : null
}
