/** Hints for commands and options that quorate does not have. */
import { hasOppositeMeaning } from '../../renderers/shared/did-you-mean.ts'

/** commander would suggest --apply for --no-apply, and has no hook for its suggestions but the finished message. */
export function dropOppositeSuggestions(message: string): string {
  const [, error, typed = '', names = ''] = /^(.* '(.+)')\n\(Did you mean (?:one of )?(.+)\?\)\n$/.exec(message) ?? []
  if (error === undefined) return message

  const kept = names.split(', ').filter((name) => !hasOppositeMeaning(typed, name))
  if (kept.length === 0) return `${error}\n(Use --help to list the valid ones.)\n`
  return `${error}\n(Did you mean ${kept.length > 1 ? 'one of ' : ''}${kept.join(', ')}?)\n`
}

/** For commands that people know from Terraform, Ansible or apt. */
export const commandHints: readonly { readonly words: readonly string[]; readonly hint: string }[] = [
  {
    words: ['update', 'upgrade-hosts', 'dist-upgrade', 'full-upgrade', 'patch'],
    hint: `To update the hosts' packages, run "quorate upkeep --apply".
To update the workflows and lab format, run "quorate upgrade".`,
  },
  {
    words: ['reboot', 'restart'],
    hint: 'To install updates and reboot the hosts that need it, run\n"quorate upkeep --apply".',
  },
  { words: ['validate', 'lint', 'verify', 'syntax-check'], hint: `To validate the lab's files, run "quorate check".` },
  {
    words: ['test'],
    hint: `To validate the lab's files, run "quorate check".\nTo test the rollout, run "quorate rehearse".`,
  },
  { words: ['preview', 'dry-run'], hint: 'To preview a change, run "quorate plan" or "quorate diff".' },
  {
    words: ['apply', 'up', 'sync', 'push', 'provision', 'playbook'],
    hint: 'To deploy the lab, run "quorate deploy --apply". Omit --apply for a dry run.',
  },
  {
    words: ['rollback', 'revert', 'undo'],
    hint: 'To return to an earlier commit, run "quorate deploy --apply --at COMMIT".\nThen revert the change in git too.',
  },
  {
    words: ['backup', 'vzdump'],
    hint: `To back up the guests, set "backups" ("quorate explain proxmox.backups").
A guest can differ from the others ("quorate explain guests.backup").
To back up the nodes, run "quorate keep --to DIR".`,
  },
  {
    words: ['destroy', 'delete', 'remove', 'rm'],
    hint: `To destroy a guest, add "destroy" with its name to its file, and deploy
("quorate explain guests.destroy").
To stop managing a host, run "quorate release HOST --apply".`,
  },
  {
    words: ['migrate', 'move'],
    hint: `To migrate a guest, change "node" in its file and run "quorate deploy --apply".`,
  },
  {
    words: ['create', 'new'],
    hint: `To create a lab, run "quorate init DIR".
To create a guest, see "quorate explain guests.create".`,
  },
  {
    words: ['show', 'state', 'list', 'inventory', 'refresh'],
    hint: `To see what is deployed, run "quorate status".
To find changes made on the hosts, run "quorate drift".`,
  },
  { words: ['vault', 'encrypt'], hint: 'To change secrets, run "quorate secrets set NAME" or "quorate secrets edit".' },
  { words: ['graph'], hint: 'For a diagram, run "quorate diff --format mermaid" or "quorate site --out DIR".' },
  { words: ['doc', 'docs', 'search'], hint: 'To look up a key, run "quorate explain WORD".' },
  { words: ['version'], hint: 'To print the version, run "quorate --version".' },
]
