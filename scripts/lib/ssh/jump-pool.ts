/** Lets the guests behind a node share one connection to it. */

interface Connection {
  isLost(): boolean
  close(): void
}

export interface JumpPool {
  /** Calls `connect` unless the node has a connection. That connection ends when its last user has released it. */
  borrow<C extends Connection>(node: string, connect: () => Promise<C>): Promise<BorrowedConnection<C>>
  /** Makes later logins open new connections. The guests that are connected keep theirs. */
  retireAll(): void
}

export interface BorrowedConnection<C> {
  readonly connection: C
  readonly release: () => void
  /** Whether it was opened for another guest. */
  readonly isReused: boolean
}

interface SharedConnection {
  readonly opened: Promise<Connection>
  users: number
}

export function createJumpPool(): JumpPool {
  const byNode = new Map<string, SharedConnection>()
  return {
    async borrow<C extends Connection>(node: string, connect: () => Promise<C>) {
      const existing = byNode.get(node)
      const shared = existing ?? { opened: connect(), users: 0 }
      byNode.set(node, shared)
      shared.users += 1

      const retire = () => byNode.get(node) === shared && byNode.delete(node)
      shared.opened.catch(retire)
      const connection = (await shared.opened) as C
      let isReleased = false
      const release = () => {
        if (isReleased) return
        isReleased = true
        shared.users -= 1
        if (shared.users === 0 || connection.isLost()) retire()
        if (shared.users === 0) connection.close()
      }
      return { connection, release, isReused: existing !== undefined }
    },
    retireAll: () => byNode.clear(),
  }
}
