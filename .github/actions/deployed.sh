#!/usr/bin/env bash
# Manages two refs, which a clone does not fetch. refs/quorate/deployed is the last commit that was deployed to all hosts.
# refs/quorate/unfinished is a commit whose deployment started but did not finish. While it exists, no other commit is deployed automatically.
#
#   deployed.sh fetch               fetches the refs, if they exist
#   deployed.sh begin COMMIT        marks a commit as unfinished at the origin and prints "made", unless a commit is already marked
#   deployed.sh move NAME FROM TO   moves a ref at the origin if it is still at FROM (empty FROM: if it does not exist; empty TO: deletes it)
#   deployed.sh revert COMMIT       pushes a branch that reverts COMMIT to the deployed files, and prints the result:
#                                   made, conflicts (with later merges), refused, or none (there is nothing to revert)
#
# GitHub refuses a workflow's token any ref to a commit with a workflow file that no branch has, such as a commit from before an upgrade. The ref then
# points to a marker: a child of that commit with the main branch's .github folder. This script and quorate read a marker as its parent.
#
# GH_TOKEN authenticates to the origin. It stays in the environment and never appears in a file or an argument.
set -euo pipefail

deployed=refs/quorate/deployed
unfinished=refs/quorate/unfinished

# The variable is expanded by the credential helper's shell, not here.
# shellcheck disable=SC2016
helper='!printf "username=x-access-token\npassword=%s\n" "$GH_TOKEN"; :'
git=(git -c credential.helper= -c "credential.helper=$helper" -c core.hooksPath=/dev/null)

# hash TEXT...: exits unless every argument is a full commit hash or empty
hash() {
  local each
  for each; do
    if [[ ! $each =~ ^([0-9a-f]{40,64})?$ ]]; then
      printf 'not a commit hash: %q\n' "$each" >&2
      exit 2
    fi
  done
}

# remote ARGUMENT...: runs git, and retries after a server error or a dropped connection. Repeating a push that succeeded changes nothing.
# Returns 3 if GitHub refuses a push because of its workflow files.
remote() {
  local pause errors
  local transient='(error:|HTTP) 5[0-9][0-9]|Internal Server Error|Connection reset|Empty reply|Failed to connect|timed out|unexpected disconnect|early EOF'
  for pause in 1 5 15 ''; do
    { errors=$(LC_ALL=C "${git[@]}" "$@" 2>&1 >&3); } 3>&1 && return
    printf '%s\n' "$errors" >&2
    [[ $errors != *workflows*@(permission|scope)* ]] || return 3
    [[ -n $pause && $errors =~ $transient ]] || return 1
    sleep "$pause"
  done
}

# at REF: prints the commit that REF points to at the origin, or nothing if REF does not exist
at() {
  remote ls-remote origin "$1" | cut -f 1
}

# push REF OLD NEW: moves REF at the origin if it is still at OLD. The push is forced, because a rollback moves a ref backwards.
push() {
  remote push --quiet --force-with-lease="$1:$2" origin "$3:$1" >&2
}

# Prints the current head of the main branch, which may have moved since the checkout.
main_head() {
  remote fetch --quiet --no-tags origin refs/heads/main || remote fetch --quiet --no-tags origin HEAD || return
  git rev-parse FETCH_HEAD
}

# replace_github_folder COMMIT SOURCE: prints a tree with the files of COMMIT and the .github folder of SOURCE
replace_github_folder() {
  { git ls-tree --full-tree "$1" | sed $'/\t\\.github$/d' && git ls-tree --full-tree "$2" .github; } | git mktree
}

# create_commit TREE PARENT MESSAGE: prints a new commit, without running any code from the repository. Repeating it gives the same commit.
create_commit() (
  day="$(git show -s --format=%ct "$2") +0000"
  export GIT_AUTHOR_NAME='github-actions[bot]' GIT_AUTHOR_EMAIL='41898282+github-actions[bot]@users.noreply.github.com'
  export GIT_COMMITTER_NAME=$GIT_AUTHOR_NAME GIT_COMMITTER_EMAIL=$GIT_AUTHOR_EMAIL
  GIT_AUTHOR_DATE=$day GIT_COMMITTER_DATE=$day git commit-tree "$1" -p "$2" -m "$3"
)

# resolve_marker COMMIT: prints the parent of a marker, and any other commit itself
resolve_marker() {
  local parent
  parent=$(git show -s --format=%P "$1")
  if [ "$(git show -s --format=%s "$1")" = "quorate marker for $parent" ]; then echo "$parent"; else echo "$1"; fi
}

# point REF OLD COMMIT: like push, but uses a marker if GitHub refuses the commit. The second marker is for an upgrade that was merged meanwhile.
point() {
  local status=0 main tree marker
  push "$@" || status=$?
  for _ in 1 2; do
    [ "$status" = 3 ] || break
    echo "pointing $1 to a marker for $3 instead" >&2
    main=$(main_head)
    tree=$(replace_github_folder "$3" "$main")
    marker=$(create_commit "$tree" "$3" "quorate marker for $3")
    status=0
    push "$1" "$2" "$marker" || status=$?
  done
  return "$status"
}

move() {
  local ref=refs/quorate/$1 there current
  [ "$2" != "$3" ] || return 0
  there=$(at "$ref")
  current=$there
  if [ -n "$there" ] && [ "$there" != "$2" ]; then
    remote fetch --quiet --no-tags origin "$ref"
    current=$(resolve_marker "$there")
  fi
  [ "$current" != "$3" ] || return 0
  if [ "$current" != "$2" ]; then
    echo "$ref was not moved, because someone else has moved it to ${current:-nothing}; check \"quorate status\" and deploy again" >&2
    return 1
  fi
  point "$ref" "$there" "$3"
}

# Commits the deployed files on top of the given commit. The main branch's .github folder is kept, because a workflow may not change workflows.
revert() {
  local from branch main tree made there
  from=$(git rev-parse --verify --quiet "$deployed" || true)
  if [ -z "$from" ] || [ "$from" = "$1" ] || ! git merge-base --is-ancestor "$from" "$1"; then
    echo none
    return
  fi
  branch=refs/heads/quorate/revert-${1:0:12}
  main=$(main_head)
  tree=$(replace_github_folder "$from" "$main")
  made=$(create_commit "$tree" "$1" "Revert to ${from:0:7}: the deployment of ${1:0:7} did not reach all hosts

All files outside .github are exactly those of $from.")
  there=$(at "$branch")
  # An existing branch with another commit is someone's work.
  if [ "$there" != "$made" ] && { [ -n "$there" ] || ! push "$branch" '' "$made"; }; then
    echo refused
  elif git merge-tree --write-tree "$main" "$made" >&2; then
    echo made
  else
    echo conflicts
  fi
}

case ${1-} in
fetch)
  remote fetch --quiet --no-tags origin "+refs/quorate/*:refs/quorate/*"
  for ref in "$deployed" "$unfinished"; do
    there=$(git for-each-ref --format='%(objectname)' "$ref")
    [ -z "$there" ] || "${git[@]}" update-ref "$ref" "$(resolve_marker "$there")"
  done
  ;;
begin)
  hash "$2"
  there=$(at "$unfinished")
  if [ -z "$there" ]; then
    point "$unfinished" '' "$2"
    echo made
  fi
  ;;
move)
  hash "$3" "$4"
  move "$2" "$3" "$4"
  ;;
revert)
  hash "$2"
  revert "$2"
  ;;
*)
  echo "usage: deployed.sh fetch | begin COMMIT | move NAME FROM TO | revert COMMIT" >&2
  exit 2
  ;;
esac
