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

# at REF: prints the commit that REF points to at the origin, or nothing if REF does not exist
at() {
  "${git[@]}" ls-remote origin "$1" | cut -f 1
}

# Commits the deployed files on top of the given commit, without running any code from the repository. Repeating it gives the same commit.
revert() {
  local from branch made there day
  from=$(git rev-parse --verify --quiet "$deployed" || true)
  if [ -z "$from" ] || [ "$from" = "$1" ] || ! git merge-base --is-ancestor "$from" "$1"; then
    echo none
    return
  fi
  branch=refs/heads/quorate/revert-${1:0:12}
  day="$(git show -s --format=%ct "$1") +0000"
  made=$(
    export GIT_AUTHOR_NAME='github-actions[bot]' GIT_AUTHOR_EMAIL='41898282+github-actions[bot]@users.noreply.github.com'
    export GIT_COMMITTER_NAME=$GIT_AUTHOR_NAME GIT_COMMITTER_EMAIL=$GIT_AUTHOR_EMAIL
    GIT_AUTHOR_DATE=$day GIT_COMMITTER_DATE=$day git commit-tree "$from^{tree}" -p "$1" \
      -m "Back to ${from:0:7}: the deployment of ${1:0:7} has not brought all hosts there" \
      -m "The files are exactly those of $from."
  )
  there=$(at "$branch")
  if [ -z "$there" ]; then
    # GitHub rejects a push from a workflow if the push changes a workflow file.
    if ! "${git[@]}" push --quiet --force-with-lease="$branch:" origin "$made:$branch" >&2; then
      echo refused
      return
    fi
  elif [ "$there" != "$made" ]; then
    # Someone has changed the branch.
    echo refused
    return
  fi
  if git rev-parse --verify --quiet refs/remotes/origin/main >&2 &&
    ! git merge-tree --write-tree refs/remotes/origin/main "$made" >&2; then
    echo conflicts
    return
  fi
  echo made
}

case ${1-} in
fetch)
  "${git[@]}" fetch --quiet --no-tags origin "+refs/quorate/*:refs/quorate/*"
  ;;
begin)
  hash "$2"
  there=$(at "$unfinished")
  if [ -z "$there" ]; then
    "${git[@]}" push --quiet --force-with-lease="$unfinished:" origin "$2:$unfinished"
    echo made
  fi
  ;;
move)
  hash "$3" "$4"
  ref=refs/quorate/$2
  # A rollback moves the ref backwards, which needs a forced push with the expected old value.
  [ "$3" = "$4" ] || "${git[@]}" push --quiet --force-with-lease="$ref:$3" origin "$4:$ref"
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
